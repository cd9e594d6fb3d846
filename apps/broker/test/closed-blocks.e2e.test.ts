import { join } from "node:path";
import { LevelStore } from "@mon/level-store";
import { Aggregation } from "@mon/proto";
import { expect, it, vi } from "vitest";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";

const isFull = process.env.MON_TEST === "full";
const ids = ["a", "b", "c"];
const hosts = ["web-1", "web-2", "web-3"];
const minuteMs = 60_000;

it.runIf(isFull)(
  "a cluster adds up each sample once, however its brokers have flushed their copies, and remembers results",
  async () => {
    await using cluster = await BrokerCluster.start(ids);
    await cluster.settled(ids);
    // Each broker must get copies, but the others store them for one that has just joined.
    await vi.waitFor(async () => {
      const response = await fetch(`${cluster.broker("a").httpUrl}/readyz`);
      expect(await response.text()).not.toContain("stores nothing");
    }, waiting);
    const endMs = Math.floor(Date.now() / minuteMs) * minuteMs - 120 * minuteMs;
    const push = (atMs: readonly number[], value: (index: number) => number): Promise<void> =>
      vi.waitFor(async () => {
        const reports = hosts.flatMap((hostId) =>
          atMs.map((timestampMs, i) => ({
            hostId,
            timestampMs,
            samples: [{ name: "load", value: value(i) }],
          })),
        );
        const response = await fetch(`${cluster.broker("a").httpUrl}/mon.v1.MonitorService/Push`, {
          method: "POST",
          headers: { "content-type": "application/json" },
          body: JSON.stringify({ reports }),
        });
        expect(await response.json()).toMatchObject({ outcome: { reportsStored: reports.length } });
      }, waiting);
    await push(
      Array.from({ length: 240 }, (_, i) => endMs - i * minuteMs),
      (i) => (i * i * 31) % 1_009,
    );
    let [sum, count] = [
      Array.from({ length: 240 }, (_, i) => (i * i * 31) % 1_009).reduce((a, b) => a + b),
      240,
    ];

    /** Waits for a response that is not partial, and checks its totals. */
    async function expectTotals(nodeId: string): Promise<void> {
      const broker = cluster.broker(nodeId);
      for (const [name, expected] of [
        ["sum", sum],
        ["count", count],
      ] as const) {
        const seconds = `${endMs / 1_000}`;
        const query = new URLSearchParams({
          query: `${name}_over_time(load[5h])`,
          start: seconds,
          end: seconds,
          step: "300",
        });
        const { data } = await vi.waitFor(async () => {
          const answer = await (await fetch(`${broker.httpUrl}/api/v1/query_range?${query}`)).json();
          expect(answer).toEqual({ status: "success", data: expect.anything() });
          return answer as { data: unknown };
        }, waiting);
        expect(data).toMatchObject({
          result: hosts.map(() => ({ values: [[endMs / 1_000, `${expected}`]] })),
        });
      }
      const request = { hosts, startMs: BigInt(endMs), endMs: BigInt(endMs), stepMs: BigInt(300 * minuteMs) };
      const means: number[] = [];
      for await (const { series } of broker.query.queryRange({ ...request, aggregation: Aggregation.AVG }))
        for (const { values } of series) means.push(...values);
      expect(means).toEqual(hosts.map(() => sum / count));
    }

    await expectTotals("a");
    for (const nodeId of ids) {
      const { grpcPort, httpPort, peerPort, dataDir } = cluster.broker(nodeId);
      await cluster.broker(nodeId).kill();
      const store = new LevelStore({
        directory: join(dataDir, "store"),
        now: () => Date.now() + 60 * minuteMs,
      });
      await store.open();
      await store.pack(endMs + 60 * minuteMs);
      expect((await store.stats()).segments?.count).toBeGreaterThan(0);
      await store.close();
      await cluster.startWith(
        nodeId,
        ["--grpc-port", grpcPort, "--http-port", httpPort, "--peer-port", peerPort].map(String),
      );
      await cluster.settled(ids);
      await expectTotals(nodeId);
    }

    await vi.waitFor(async () => {
      await expectTotals("c");
      const metrics = await (await fetch(`${cluster.broker("c").httpUrl}/metrics`)).text();
      expect(metrics).toMatch(/^mon_query_cache_hits_total [1-9]/m);
    }, waiting);
    // Each broker lacks some blocks, and learns from the others about late reports for them.
    for (const minutes of [30, 90, 150]) {
      await push([endMs - minutes * minuteMs - 1], () => 1_000);
      [sum, count] = [sum + 1_000, count + 1];
      for (const nodeId of ids) await expectTotals(nodeId);
    }
  },
);
