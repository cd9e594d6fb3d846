import { createClient } from "@connectrpc/connect";
import { AlertService, AlertState, HostState } from "@mon/proto";
import { expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { AlertInbox } from "./support/alert-inbox.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";

const timeout = 300_000;
const isFull = process.env.MON_TEST === "full";
const hostIds = Array.from({ length: 12 }, (_, i) => `web-${i + 10}`);

/** Reports for all hosts at an interval, until it is disposed of. */
function startReports({ monitor }: BrokerProcess, intervalMs = 500): Disposable {
  return setInterval(() => {
    const report = { timestampMs: BigInt(Date.now()), samples: [{ name: "node_load1", value: 1 }] };
    // A refused report is not repeated, because the next one follows.
    monitor.push({ reports: hostIds.map((hostId) => ({ hostId, ...report })) }).catch(() => {});
  }, intervalMs);
}

async function allAre({ hosts }: BrokerProcess, state: HostState): Promise<void> {
  const keys = async () => (await hosts.findHosts({ states: [state] })).hosts.map(({ key }) => key);
  await expect.poll(keys, waiting).toEqual(hostIds);
}

/** Returns the summaries of a rule's firing alerts. */
async function summariesOf({ transport }: BrokerProcess, name: string): Promise<unknown[]> {
  const { groups } = await createClient(AlertService, transport).listRuleGroups({});
  return groups
    .flatMap(({ rules }) => rules.flatMap(({ alerts }) => alerts))
    .filter(({ labels, state }) => labels.alertname === name && state === AlertState.FIRING)
    .map(({ annotations }) => annotations.summary);
}

async function findingsOf({ admin }: BrokerProcess): Promise<string[]> {
  return (await admin.status({})).findings.map(({ kind }) => kind);
}

it("ManyHostsSilent, HostDown and ManyHostsDown fire when all hosts stop, cause one early message and one with the names, and end when they return (P10, P12)", {
  timeout,
}, async () => {
  await using inbox = await AlertInbox.start();
  await using broker = await BrokerProcess.start({ args: [...inbox.args, "--node-id", "a"] });
  const firing = (name: string) => expect.poll(() => summariesOf(broker, name), waiting);
  {
    using _reports = startReports(broker);
    await allAre(broker, HostState.HEALTHY);
  }
  await allAre(broker, HostState.SUSPECT);
  await firing("ManyHostsSilent").toEqual(["12 hosts of broker a stopped reporting"]);
  await expect.poll(() => findingsOf(broker), waiting).toContain("hosts_suspect");
  await inbox.fires("ManyHostsSilent");

  await broker.hosts.forceDown({});
  await firing("ManyHostsDown").toEqual(["12 hosts are down"]);
  await firing("ManyHostsSilent").toEqual([]);
  await inbox.fires("HostDown");
  await vi.waitFor(async () => {
    const { deliveries } = await createClient(AlertService, broker.transport).listDeliveries({});
    const sent = deliveries.filter(
      ({ receiver, summary }) => receiver === "webhook" && /Host.*firing/.test(summary),
    );
    expect(sent.map(({ summary }) => summary).sort()).toEqual([
      "HostDown: 12 firing",
      "ManyHostsSilent: 1 firing",
    ]);
  }, waiting);

  using _reports = startReports(broker);
  await inbox.ends("HostDown");
  await firing("ManyHostsDown").toEqual([]);
});

it.runIf(isFull)(
  "a cluster whose hosts all stop notifies without waiting for a doubt to end (P12)",
  async () => {
    await using inbox = await AlertInbox.start();
    // One of two members watches at least the five hosts that make a mass failure.
    const ids = ["a", "b"];
    await using cluster = await BrokerCluster.start(ids, [...inbox.args, "--set", "hosts.doubtTimeoutMs=1h"]);
    await cluster.settled(ids);
    {
      using _reports = startReports(cluster.broker("b"));
      await allAre(cluster.broker("a"), HostState.HEALTHY);
    }
    // A member doubts the failure only if it was stalled, which happens on a busy machine.
    await expect.poll(() => inbox.firing.join(), waiting).toMatch(/HostDown|ManyHostsSilent/);
    await cluster.broker("a").hosts.forceDown({});
    await inbox.fires("HostDown");
    expect(inbox.firing).not.toContain("ManyHostsDown");
  },
);

it.runIf(isFull)(
  "MonBrokerIsolated fires when a member loses its peers and hosts, and ends when they return (P10, P11)",
  async () => {
    await using inbox = await AlertInbox.start();
    const ids = ["a", "b", "c"];
    // An isolation is recognized after ten seconds, and other rules may fire sooner.
    const args = inbox.args.map((arg) => arg.replace("groupWaitMs=0", "groupWaitMs=15s"));
    await using cluster = await BrokerCluster.start(ids, [...args, "--set", "hosts.doubtTimeoutMs=10s"]);
    await cluster.settled(ids);
    const broker = cluster.broker("a");
    {
      // Hosts that report twice a second would be overdue before the broker notices the loss of its peers.
      using _reports = startReports(cluster.broker("b"), 3_000);
      await allAre(broker, HostState.HEALTHY);
      await Promise.all(["b", "c"].map((nodeId) => cluster.broker(nodeId).kill()));
    }
    await inbox.fires("MonBrokerIsolated");
    // By the time that this rule fires, any other doubt would have ended.
    await expect.poll(() => summariesOf(broker, "MonNoLeader"), waiting).toHaveLength(1);
    await allAre(broker, HostState.SUSPECT);
    // The canary checks every four seconds here, so it may have failed on a busy machine before the isolation.
    expect(inbox.firing.filter((name) => name !== "MonCanaryFailing")).toEqual(["MonBrokerIsolated"]);
    expect(await findingsOf(broker)).toContain("broker_isolated");

    using _reports = startReports(broker);
    await Promise.all(["b", "c"].map((nodeId) => cluster.restart(nodeId)));
    await inbox.ends("MonBrokerIsolated");
    await allAre(broker, HostState.HEALTHY);
  },
);
