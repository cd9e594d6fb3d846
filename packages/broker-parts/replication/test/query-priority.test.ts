import { sleep } from "@mon/base/internal";
import { expect, it } from "vitest";
import { ReplicaServer } from "../src/replica-server.ts";
import { atMs, Bench, report, ringsOf } from "./support.ts";

/** Returns how long a broker takes for checksums of 5 ms each, while it gets a query every 100 ms during `queriesMs`. */
async function checksumsMs(count: number, queriesMs: number): Promise<number> {
  const bench = new Bench("a", ringsOf("a"));
  const { store, book, clock } = bench.broker("a");
  const server = new ReplicaServer({ store, book, clock, breathe: () => sleep(clock, 5) });
  server.serve();
  await bench.settle(store.write(Array.from({ length: count }, (_, i) => report(`web-${i}`, atMs))));
  for (let delayMs = 0; delayMs < queriesMs; delayMs += 100)
    clock.setTimeout(() => void server.answer(1, async () => {}), delayMs);
  const startMs = clock.now();
  const request = { epoch: 1, owner: "a", keptFromMs: 0, closedBeforeMs: 2 * atMs, limit: count };
  const endMs = server.partitions(request).then((reply) => {
    expect(reply).toHaveProperty("value.length", count);
    return clock.now();
  });
  return (await bench.settle(endMs)) - startMs;
}

it("computes checksums without pauses while no query runs", async () => {
  expect(await checksumsMs(20, 0)).toBe(100);
});

it("spends 5% of its time on checksums while queries run", async () => {
  expect(await checksumsMs(20, 60_000)).toBe(2_000);
});

it("returns to full speed when the queries end", async () => {
  expect(await checksumsMs(20, 100)).toBeLessThan(500);
});

it("replies before the caller's timeout although the queries never end", async () => {
  expect(await checksumsMs(400, 60_000)).toBeLessThan(12_000);
});
