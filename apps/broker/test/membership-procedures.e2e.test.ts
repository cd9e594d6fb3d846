import { execFile } from "node:child_process";
import { rm } from "node:fs/promises";
import { promisify } from "node:util";
import { MemberState } from "@mon/proto";
import { describe, expect, it, vi } from "vitest";
import { appCommand } from "../../../tools/harness/app-command.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { acceptLosses } from "./support/losses.ts";
import { queryRange, reportOf } from "./support/reports.ts";

const startMs = Date.now() - 3 * 3_600_000;
const reports = Array.from({ length: 60 }, (_, i) =>
  reportOf(`web-${i % 12}`, startMs + i * 180_000, [{ name: "load", value: i }]),
);

/** A cluster of real processes with reports, and the steps of docs/guides/remove-a-broker.md. */
class Operated implements AsyncDisposable {
  readonly cluster: BrokerCluster;

  private constructor(cluster: BrokerCluster) {
    this.cluster = cluster;
  }

  static async start(ids: readonly string[], args: readonly string[] = []): Promise<Operated> {
    const operated = new Operated(await BrokerCluster.start(ids, args));
    try {
      await operated.cluster.settled(ids);
      await operated.cluster.store("a", reports);
      return operated;
    } catch (error) {
      await operated[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Runs monctl, which must succeed. @returns its standard output */
  async monctl(asked: string, ...args: string[]): Promise<string> {
    const command = [...appCommand("monctl").args, ...args, "--broker", this.cluster.broker(asked).grpcUrl];
    return (await promisify(execFile)(process.execPath, command)).stdout;
  }

  async lead(nodeId: string): Promise<void> {
    await vi.waitFor(async () => {
      const { admin } = this.cluster.broker(nodeId);
      if ((await admin.getRaftStatus({})).leaderId !== nodeId) await admin.transferLeadership({ nodeId });
    }, waiting);
  }

  async votersBy(asked: string): Promise<string[]> {
    return (await this.cluster.broker(asked).admin.getRaftStatus({})).voters;
  }

  /** Kills a broker, which gives it no chance to hand anything over, and deletes its data directory. */
  async destroy(nodeId: string): Promise<void> {
    const broker = this.cluster.broker(nodeId);
    await broker.kill();
    await rm(broker.dataDir, { recursive: true });
  }

  /** Starts a broker at its former address, with `--join`. */
  async join(nodeId: string, seed: string): Promise<void> {
    const [own, other] = [nodeId, seed].map((id) => this.cluster.broker(id).peerPort);
    await this.cluster.startWith(nodeId, ["--peer-port", `${own}`, "--join", `127.0.0.1:${other}`]);
  }

  /** Waits until exactly these brokers are in the ring, with that many voters, and checks that each returns all reports. */
  async expectHealthy(ids: readonly string[], voters: number): Promise<void> {
    await this.cluster.settled(ids);
    for (const nodeId of ids) {
      await vi.waitFor(async () => {
        const { admin, query } = this.cluster.broker(nodeId);
        expect(ids).toContain((await admin.listMembers({})).leaderId);
        expect(await this.votersBy(nodeId)).toHaveLength(voters);
        const { series, summary } = await queryRange(query, { name: "load", startMs: BigInt(startMs) });
        expect([series.flatMap(({ points }) => points).length, summary.missing]).toEqual([
          reports.length,
          [],
        ]);
      }, waiting);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster[Symbol.asyncDispose]();
  }
}

const three = ["a", "b", "c"];

describe.runIf(process.env.MON_TEST === "full")("the documented procedures", () => {
  it("replace the disks of the leader, of a follower and of a dead leader, and remove the leader", async () => {
    await using mon = await Operated.start(three);
    await mon.lead("c");
    for (const [nodeId, others] of [
      ["c", ["a", "b"]],
      ["b", ["a", "c"]],
    ] as const) {
      expect(await mon.monctl(nodeId, "cluster", "replace", nodeId)).toBe(`${nodeId}: left\n`);
      expect(await mon.votersBy("a")).toEqual(others);
      await mon.destroy(nodeId);
      await mon.join(nodeId, "a");
      await mon.expectHealthy(three, 3);
      await mon.lead("a");
    }

    await mon.destroy("a");
    await expect(mon.join("a", "b")).rejects.toThrow("monctl cluster replace a");
    expect(await mon.monctl("b", "cluster", "replace", "a")).toBe("a: left\n");
    await mon.join("a", "b");
    await mon.expectHealthy(three, 3);

    await mon.lead("a");
    expect(await mon.monctl("a", "cluster", "remove", "a")).toBe("a: removed\n");
    await mon.destroy("a");
    await mon.expectHealthy(["b", "c"], 1);
  });

  it("replace the only voter of two, and then let it leave", async () => {
    await using mon = await Operated.start(["a", "b"]);
    await mon.monctl("a", "cluster", "replace", "a");
    await mon.destroy("a");
    await mon.join("a", "b");
    await mon.expectHealthy(["a", "b"], 1);

    expect(await mon.monctl("b", "cluster", "leave", "b")).toBe("b: leaving\n");
    await vi.waitFor(
      async () => expect((await mon.cluster.memberOf("b", "a"))?.state).toBe(MemberState.LEFT),
      waiting,
    );
    await mon.destroy("b");
    await mon.expectHealthy(["a"], 1);
  });

  it("remove two dead brokers of five, one of them the leader", async () => {
    await using mon = await Operated.start([...three, "d", "e"], ["--set", "cluster.copies=3"]);
    await vi.waitFor(async () => expect(await mon.votersBy("a")).toHaveLength(5), waiting);
    await mon.lead("e");
    await Promise.all(["d", "e"].map((nodeId) => mon.destroy(nodeId)));
    await Promise.all(["d", "e"].map((nodeId) => mon.monctl("a", "cluster", "remove", nodeId, "--yes")));
    // Two of three copies acknowledge a write, so these two may have been the only ones.
    expect(await acceptLosses(mon.cluster.broker("a"))).toContainEqual(expect.stringContaining("d and e"));
    await mon.expectHealthy(three, 3);
  });

  it("remove two running brokers at once where there is one copy", async () => {
    await using mon = await Operated.start(three, ["--set", "cluster.copies=1"]);
    await mon.lead("c");
    await Promise.all(["b", "c"].map((nodeId) => mon.monctl("a", "cluster", "remove", nodeId)));
    await Promise.all(["b", "c"].map((nodeId) => mon.destroy(nodeId)));
    await mon.expectHealthy(["a"], 1);
  });

  it("replace and restart the leader of brokers that share a Redis", async ({ onTestFinished }) => {
    const redis = await startDeployment("standalone");
    onTestFinished(() => redis.stop());
    await using mon = await Operated.start(
      three,
      redisSettings(redis).flatMap((setting) => ["--set", setting]),
    );
    await mon.lead("c");
    await mon.monctl("a", "cluster", "replace", "c");
    expect(await mon.votersBy("a")).toEqual(["a", "b"]);
    await mon.destroy("c");
    await mon.join("c", "a");
    await mon.expectHealthy(three, 3);

    await mon.lead("c");
    await mon.cluster.broker("c").stop();
    await mon.cluster.restart("c");
    await mon.expectHealthy(three, 3);
  });
});
