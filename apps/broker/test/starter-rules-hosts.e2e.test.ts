import { createClient } from "@connectrpc/connect";
import { AlertService, AlertState, HostState } from "@mon/proto";
import { expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { writeBody } from "../../../tools/harness/write-body.ts";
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

/** Sends a machine's metric for some hosts in one request of remote write. */
async function forward({ httpUrl }: BrokerProcess, hosts: readonly string[]): Promise<void> {
  const body = writeBody(
    hosts.map((instance) => ({
      labels: { __name__: "node_load1", instance, site: "east" },
      samples: [[Date.now(), 1]],
    })),
  );
  await fetch(`${httpUrl}/api/v1/write`, { method: "POST", headers: { "user-agent": "Prometheus/3" }, body });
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
  "SenderLate fires instead of HostDown while a sender is away from a cluster, and a host that it omits is down (P10, P12)",
  { timeout },
  async () => {
    await using inbox = await AlertInbox.start();
    const ids = ["a", "b", "c"];
    await using cluster = await BrokerCluster.start(ids, inbox.args);
    await cluster.settled(ids);
    let requests = 0;
    const send = (hosts: readonly string[]) =>
      setInterval(() => forward(cluster.broker(ids[requests++ % 3]!), hosts).catch(() => {}), 500);
    {
      using _sender = send(hostIds);
      await allAre(cluster.broker("a"), HostState.HEALTHY);
    }
    const summary = "Prometheus at 127.0.0.1 (site=east), the sender of 12 hosts, is silent or far behind";
    const summaries = async () =>
      (await Promise.all(ids.map((id) => summariesOf(cluster.broker(id), "SenderLate")))).flat();
    await expect.poll(summaries, waiting).toContain(summary);
    await inbox.fires("SenderLate");
    expect(await findingsOf(cluster.broker("b"))).toContain("sender_late");
    await allAre(cluster.broker("a"), HostState.SUSPECT);

    using _sender = send(hostIds.slice(1));
    await inbox.ends("SenderLate");
    await inbox.fires("HostDown");
    const down = inbox.messages.flat().filter(({ labels }) => labels.alertname === "HostDown");
    expect(new Set(down.map(({ labels }) => labels.instance))).toEqual(new Set([hostIds[0]]));
  },
);

it.runIf(isFull)(
  "MonHostsUnwatched fires when machines fill all places, and ends when the others fit",
  { timeout },
  async () => {
    await using inbox = await AlertInbox.start();
    const env = { NODE_OPTIONS: "--max-old-space-size=256" };
    await using broker = await BrokerProcess.start({ args: inbox.args, preload: inbox.preload, env });
    const machines = Array.from({ length: 12_000 }, (_, i) => `web-${i}`);
    await forward(broker, machines);
    await inbox.fires("MonHostsUnwatched");
    const { summary } = (await broker.admin.status({})).findings.find(
      ({ kind }) => kind === "hosts_unwatched",
    )!;
    const unwatched = Number.parseInt(summary, 10);
    expect(summary).toContain(`limit of ${machines.length - unwatched} hosts`);

    using _sender = setInterval(() => forward(broker, machines.slice(-unwatched)).catch(() => {}), 1_000);
    for (const key of machines.slice(0, unwatched)) await broker.hosts.unregisterHost({ key, forget: true });
    await inbox.ends("MonHostsUnwatched");
  },
);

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
