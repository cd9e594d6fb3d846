import { MemberState, PeerHealth } from "@mon/proto";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import type { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { metricValue } from "../../../tools/harness/metrics-text.ts";
import { Proxies } from "../../../tools/harness/proxies.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { AlertInbox } from "./support/alert-inbox.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";

const isFull = process.env.MON_TEST === "full";
/** Routes a broker's connections to its peers through the proxies in `MON_TOOLS_PROXIES`. */
const proxyRouting = import.meta.resolve("../../../tools/chaos/cluster/harmed-broker.ts");

async function metricOf({ httpUrl }: BrokerProcess, name: string, labels = {}): Promise<number> {
  return metricValue(await (await fetch(`${httpUrl}/metrics`)).text(), name, labels);
}

const three = ["a", "b", "c"];

async function downBrokersOf({ admin }: BrokerProcess): Promise<string[]> {
  const { findings } = await admin.status({});
  return findings.flatMap(({ kind, brokerIds }) => (kind === "broker_down" ? brokerIds : []));
}

describe("the health of a cluster", () => {
  it("restarts audit no refusal, and only a stop of all brokers lowers the availability", async () => {
    const ids = ["a", "b"];
    await using cluster = await BrokerCluster.start(ids);
    await cluster.settled(ids);
    const ratios = async (id: string) => {
      const { availability, clusterAvailability } = await cluster.broker(id).admin.status({});
      return { own: availability!.hourPercent, all: clusterAvailability!.hourPercent };
    };
    // If the first broker is not ready at its first check, the cluster begins with a second of downtime.
    const atStart = (await ratios("a")).all;
    await cluster.broker("b").stop();
    await cluster.restart("b");
    await cluster.settled(ids);
    expect((await ratios("a")).all).toBeGreaterThanOrEqual(atStart);
    const before = await vi.waitFor(async () => {
      const { own, all } = await ratios("b");
      expect((await ratios("a")).all - all).toBeLessThan((100 - own) / 10);
      return all;
    }, waiting);
    const restarted = cluster.broker("b");

    await Promise.all(ids.map((id) => cluster.broker(id).stop()));
    await Promise.all(ids.map((id) => cluster.restart(id)));
    await cluster.settled(ids);
    expect((await ratios("b")).all).toBeLessThan(before);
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

  it.runIf(isFull)("MonClusterSplit fires in a partition but not after stalls, and ends", async () => {
    await using inbox = await AlertInbox.start();
    const network = new Proxies(three);
    await network.open();
    onTestFinished(() => network.close());
    await using cluster = await BrokerCluster.start([], inbox.args, {
      preload: [...inbox.preload, proxyRouting],
    });
    const port = (from: string, to: string): number => network.peerAddress(from, to).port;
    for (const id of three) {
      cluster.env.set(id, { MON_TOOLS_PROXIES: three.map((to) => `${port(to, to)}=${port(id, to)}`).join() });
      await cluster.add(id, ["--peer-port", `${port(id, id)}`]);
    }
    await cluster.settled(three);
    const brokers = [...cluster.brokers.values()];
    const leader = cluster.broker((await cluster.broker("a").admin.getRaftStatus({})).leaderId);
    const follower = brokers.find((broker) => broker !== leader)!;
    const evaluatorId = await cluster.clusterRulesOwner("a");
    leader.signal("SIGSTOP");
    await inbox.fires("MonBrokerDown");
    leader.signal("SIGCONT");
    await expect.poll(() => metricOf(follower, "mon_cluster_members_unreachable"), waiting).toBe(0);
    await inbox.ends("MonBrokerDown");
    for (const broker of brokers)
      for (const name of ["mon_cluster_partitions_total", "mon_raft_second_leaders_total"])
        expect(await metricOf(broker, name), name).toBe(0);

    expect(inbox.firing).not.toContain("MonClusterSplit");

    // The broker that evaluates the rule leads, and still reaches both others.
    await vi.waitFor(async () => {
      const { leaderId } = await follower.admin.getRaftStatus({});
      if (leaderId !== evaluatorId) await follower.admin.transferLeadership({ nodeId: evaluatorId });
      expect(leaderId).toBe(evaluatorId);
    }, waiting);
    const [left, right] = three.filter((id) => id !== evaluatorId) as [string, string];
    await Promise.all([network.cut(left, right), network.cut(right, left)]);
    await inbox.fires("MonClusterSplit");
    await network.heal();
    await expect
      .poll(() => metricOf(cluster.broker(evaluatorId), "mon_cluster_peer_partitions_total"), waiting)
      .toBeGreaterThan(0);
    await inbox.ends("MonClusterSplit");
  });
});
