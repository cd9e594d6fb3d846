import { MemberState, PeerHealth } from "@mon/proto";
import { describe, expect, it, vi } from "vitest";
import type { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { metricValue } from "../../../tools/harness/metrics-text.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { AlertInbox } from "./support/alert-inbox.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";

const isFull = process.env.MON_TEST === "full";
const switchedFault = import.meta.resolve("./support/switched-fault.ts");

async function metricOf({ httpUrl }: BrokerProcess, name: string, labels = {}): Promise<number> {
  return metricValue(await (await fetch(`${httpUrl}/metrics`)).text(), name, labels);
}

const three = ["a", "b", "c"];

async function downBrokersOf({ admin }: BrokerProcess): Promise<string[]> {
  const { findings } = await admin.status({});
  return findings.flatMap(({ kind, brokerIds }) => (kind === "broker_down" ? brokerIds : []));
}

describe("the health of a cluster", { timeout: 300_000 }, () => {
  it("restarts audit no refusal, and only a stop of all brokers lowers the availability", async () => {
    const ids = ["a", "b"];
    await using cluster = await BrokerCluster.start(ids);
    await cluster.settled(ids);
    const ratios = async () => {
      const { availability, clusterAvailability } = await cluster.broker("b").admin.status({});
      return { own: availability!.hourPercent, all: clusterAvailability!.hourPercent };
    };
    await cluster.broker("b").stop();
    await cluster.restart("b");
    await cluster.settled(ids);
    const before = await vi.waitFor(async () => {
      const { own, all } = await ratios();
      expect(100 - all).toBeLessThan((100 - own) / 10);
      return all;
    }, waiting);
    const restarted = cluster.broker("b");

    await Promise.all(ids.map((id) => cluster.broker(id).stop()));
    await Promise.all(ids.map((id) => cluster.restart(id)));
    await cluster.settled(ids);
    expect((await ratios()).all).toBeLessThan(before);
    for (const { stdout } of [restarted, ...cluster.brokers.values()])
      expect(stdout).not.toContain("is not a member");
  });

  it.runIf(isFull)(
    "MonBrokerDown fires for a dead broker whose copies were replaced, and ends when it returns or is removed",
    async () => {
      await using inbox = await AlertInbox.start();
      const args = [...inbox.args, "--set", "cluster.replaceAfterMs=1s"];
      await using cluster = await BrokerCluster.start(three, args, { preload: inbox.preload });
      const a = cluster.broker("a");
      for (const repair of [() => cluster.restart("c"), () => a.admin.remove({ nodeId: "c" })]) {
        await cluster.settled(three);
        await cluster.broker("c").kill();
        await expect
          .poll(() => cluster.memberOf("c", "a"), waiting)
          .toMatchObject({ state: MemberState.LEFT, health: PeerHealth.DOWN });
        expect((await inbox.fires("MonBrokerDown")).annotations.summary).toBe("broker c is down");
        expect(await metricOf(a, "mon_cluster_members_unreachable")).toBe(1);
        expect(await downBrokersOf(a)).toEqual(["c"]);
        await repair();
        await inbox.ends("MonBrokerDown");
        expect(await downBrokersOf(a)).toEqual([]);
      }
    },
  );

  it.runIf(isFull)("a broker that has left on request evaluates no rules, and is not missed", async () => {
    await using inbox = await AlertInbox.start();
    await using cluster = await BrokerCluster.start(three, inbox.args, { preload: inbox.preload });
    await cluster.settled(three);
    const [a, c] = [cluster.broker("a"), cluster.broker("c")];
    const evaluators = async () => (await c.alerts.listRuleGroups({})).groups.map(({ brokerId }) => brokerId);
    await expect.poll(evaluators, waiting).toContain("c");
    await a.admin.leave({ nodeId: "c" });
    await expect.poll(() => cluster.memberOf("c", "a"), waiting).toMatchObject({ state: MemberState.LEFT });
    await expect.poll(evaluators, waiting).not.toContain("c");
    await c.stop();
    expect([await downBrokersOf(a), await metricOf(a, "mon_cluster_members_unreachable")]).toEqual([[], 0]);
  });

  it.runIf(isFull)("MonClusterSplit fires after a partition but not after stalls, and ends", async () => {
    await using inbox = await AlertInbox.start();
    const options = { preload: [...inbox.preload, switchedFault], env: { FAULT: "network" } };
    await using cluster = await BrokerCluster.start(three, inbox.args, options);
    await cluster.settled(three);
    const brokers = [...cluster.brokers.values()];
    const leader = cluster.broker((await cluster.broker("a").admin.getRaftStatus({})).leaderId);
    const follower = brokers.find((broker) => broker !== leader)!;
    leader.signal("SIGSTOP");
    await inbox.fires("MonBrokerDown");
    leader.signal("SIGCONT");
    await expect.poll(() => metricOf(follower, "mon_cluster_members_unreachable"), waiting).toBe(0);
    await inbox.ends("MonBrokerDown");
    for (const broker of brokers)
      for (const name of ["mon_cluster_partitions_total", "mon_raft_second_leaders_total"])
        expect(await metricOf(broker, name), name).toBe(0);

    for (const broker of brokers) broker.signal("SIGUSR2");
    await inbox.fires("MonBrokerDown");
    for (const broker of brokers) broker.signal("SIGUSR2");
    await inbox.fires("MonClusterSplit");
    await inbox.ends("MonClusterSplit");
  });
});
