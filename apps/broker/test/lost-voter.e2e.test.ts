import { MemberState } from "@mon/proto";
import { expect, it, vi } from "vitest";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { reportOf } from "./support/reports.ts";

const ids = ["a", "b", "c", "d"];

it.runIf(process.env.MON_TEST === "full")(
  "a voter that is lost is replaced by a learner, and so the cluster outlives the next death (R35)",

  async () => {
    await using cluster = await BrokerCluster.start(ids, [], {
      preload: [
        import.meta.resolve("../../../packages/broker-parts/cluster-node/test/support/long-silence.ts"),
      ],
    });
    await cluster.settled(ids);
    const raftBy = (nodeId: string) => cluster.broker(nodeId).admin.getRaftStatus({});
    const { voters, leaderId } = await vi.waitFor(async () => {
      const status = await raftBy("a");
      expect(status.voters).toHaveLength(3);
      return status;
    }, waiting);
    const learner = ids.find((nodeId) => !voters.includes(nodeId))!;
    const lost = voters.find((nodeId) => nodeId !== leaderId)!;
    await cluster.broker(lost).kill();
    const after = [...voters.filter((nodeId) => nodeId !== lost), learner].sort();
    await vi.waitFor(async () => expect([...(await raftBy(learner)).voters].sort()).toEqual(after), waiting);
    expect((await cluster.memberOf(lost, learner))?.state).toBe(MemberState.DOWN);
    // After this kill, only one of the three original voters is left.
    await cluster.broker(leaderId).kill();
    const survivors = after.filter((nodeId) => nodeId !== leaderId);
    for (const nodeId of survivors) {
      const { admin, monitor } = cluster.broker(nodeId);
      // A read that is not stale needs a majority of the voters.
      await vi.waitFor(() => admin.getRing({ stale: false }), waiting);
      const { outcome } = await monitor.push({
        reports: [reportOf("web-1", Date.now(), [{ name: "load", value: 1 }])],
      });
      expect(outcome?.refusals).toEqual([]);
    }
    expect(survivors).toContain((await raftBy(learner)).leaderId);
  },
);
