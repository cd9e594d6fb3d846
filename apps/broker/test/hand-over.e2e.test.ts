import { MemberState } from "@mon/proto";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { queryRange, reportOf } from "./support/reports.ts";

const isFull = process.env.MON_TEST === "full";

/** Allows for starting several Node processes on a busy machine. */

const hourMs = 3_600_000;
const startMs = Date.now() - 6 * hourMs;
const hosts = Array.from({ length: 10 }, (_, i) => `web-${i}`);
const reports = hosts.flatMap((hostId, h) =>
  Array.from({ length: 36 }, (_, i) => ({ hostId, timestampMs: startMs + i * 600_000, value: 100 * h + i })),
);
const written = reports.map(({ hostId, timestampMs, value }) => `${hostId} ${timestampMs} ${value}`).sort();

let cluster: BrokerCluster;
beforeAll(async () => {
  cluster = await BrokerCluster.start(["a", "b"]);
  await cluster.settled(["a", "b"]);
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
});

async function push(nodeId: string, some: typeof reports) {
  const { outcome } = await cluster.broker(nodeId).monitor.push({
    reports: some.map(({ hostId, timestampMs, value }) =>
      reportOf(hostId, timestampMs, [{ name: "load", value }]),
    ),
  });
  return outcome!;
}

/** Reads all written data through one broker, along with what it lists as missing. */
async function readBy(nodeId: string) {
  const { series, summary } = await queryRange(cluster.broker(nodeId).query, {
    name: "load",
    startMs: BigInt(startMs),
  });
  const values = series.flatMap(({ hostId, points }) =>
    points.map(([at, value]) => `${hostId} ${at} ${value}`),
  );
  return { values: values.sort(), missing: summary.missing };
}

describe("data is handed over", () => {
  it("when a third broker joins two, which have two copies of all (P3)", async () => {
    expect(await push("a", reports)).toMatchObject({ refusals: [], copies: 2 });
    await cluster.add("c");
    await cluster.settled(["a", "b", "c"]);
    expect(await readBy("c")).toEqual({ values: written, missing: [] });
    await cluster.cleared("a");
    // Any one broker can now be lost.
    await cluster.broker("a").kill();
    await vi.waitFor(
      async () => expect(await readBy("c")).toEqual({ values: written, missing: [] }),
      waiting,
    );
    await cluster.restart("a");
    await cluster.settled(["a", "b", "c"]);
  });

  it.runIf(isFull)(
    "to two that join at once, one after the other, while any broker is killed (P3)",
    async () => {
      await Promise.all(["d", "e"].map((nodeId) => cluster.add(nodeId)));
      await vi.waitFor(async () => {
        const { pending, copying } = await cluster.broker("b").admin.getRing({ stale: true });
        expect([pending === undefined, copying.length > 0]).toEqual([false, true]);
      }, waiting);
      await cluster.broker("d").kill();
      expect(await readBy("b")).toEqual({ values: written, missing: [] });
      await cluster.restart("d");
      await cluster.settled(["a", "b", "c", "d", "e"]);
      expect(await readBy("e")).toEqual({ values: written, missing: [] });
      await cluster.cleared("a");
      expect(await readBy("d")).toEqual({ values: written, missing: [] });
    },
  );

  it("by one that leaves, which holds nothing after it (P3)", async () => {
    const nodeId = [...cluster.brokers.keys()].sort().at(-1)!;
    await cluster.broker("a").admin.leave({ nodeId });
    await vi.waitFor(async () => {
      expect((await cluster.memberOf(nodeId, "a"))?.state).toBe(MemberState.LEFT);
    }, waiting);
    await cluster.cleared("a");
    await cluster.broker(nodeId).stop();
    cluster.brokers.delete(nodeId);
    expect(await readBy("b")).toEqual({ values: written, missing: [] });
  });
});
