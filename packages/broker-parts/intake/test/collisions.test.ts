import { type Fragment, fragmentFromSamples, Kind, MemoryStore } from "@mon/store";
import { ruleHostPrefix } from "@mon/store/internal";
import { expect, it } from "vitest";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import { Collisions } from "../src/collisions.ts";
import { Intake } from "../src/intake.ts";

const errors = (hostId: string, timestampMs: number, value: number, labels = {}): Fragment =>
  fragmentFromSamples(hostId, timestampMs, [{ name: "errors", labels, value }]);

it("counts a series and timestamp with different values once, and names it for a while", () => {
  let nowMs = 0;
  const collisions = new Collisions(() => nowMs);
  collisions.inspect([0, 0, 9, 2].map((value) => errors("api", 1, value, { job: "api" })));
  expect(collisions.count).toBe(1);
  expect(collisions.recent(10)).toEqual({ hostId: "api", series: 'errors{job="api"}', values: [0, 9] });
  nowMs = 10;
  expect(collisions.recent(10)).toBeUndefined();
});

it.each([
  ["another host", errors("b", 1, 2), 0],
  ["another timestamp", errors("a", 2, 2), 0],
  ["other labels", errors("a", 1, 2, { job: "x" }), 0],
  ["a stale marker", errors("a", 1, Number.NaN), 0],
  ["a rule that two brokers evaluate", errors(`${ruleHostPrefix}0`, 1, 2, { instance: "db" }), 0],
  ["the same instance under another host", errors("b", 1, 2, { instance: "db" }), 1],
])("counts for %s", (_, second, count) => {
  const collisions = new Collisions(() => 0);
  collisions.inspect([errors("a", 1, 1), errors("a", 1, 1, { instance: "db" }), second]);
  expect(collisions.count).toBe(count);
});

it("compares a share of the fragments under load, and all again afterwards", () => {
  let nowMs = 0;
  const collisions = new Collisions(() => nowMs);
  const labels = { padding: "x".repeat(2_000) };
  const pair = [1, 2].map((value) => errors("a", 0, value, labels));
  const countInSecond = (pairs: number): number => {
    const before = collisions.count;
    nowMs += 1_000;
    for (let i = 0; i < pairs; i++)
      collisions.inspect(pair.map((one) => ({ ...one, timestampMs: 10 * nowMs + i })));
    return collisions.count - before;
  };
  expect(countInSecond(5_000)).toBeLessThan(1_000);
  expect(countInSecond(5_000) / 1_000).toBeCloseTo(0.5, 1);
  countInSecond(100);
  expect(countInSecond(100)).toBe(100);
});

it("counts names that are translated to the same one in a report", async () => {
  await using store = new MemoryStore();
  await store.open();
  const clock = new VirtualClock();
  const collisions = new Collisions(() => 0);
  const samples = ["a.b", "a_b"].map((name, value) => ({ name, value }));
  await new Intake({ store, clock, collisions }).native.submit([
    { hostId: "h", timestampMs: clock.now(), samples },
  ]);
  expect([collisions.count, collisions.recent(1)]).toEqual([1, { hostId: "h", series: "a_b" }]);
});

it.each([
  ["two senders write it in turn", Kind.counter, [5_000, 10, 5_001, 11, 5_002, 12, 5_002], 1],
  ["it is reset", Kind.counter, [5_000, 10, 6_000, 0, 7_000, 3, 2, 1], 0],
  ["it is a gauge", Kind.gauge, [5_000, 10, 5_001, 11, 5_002, 12, 5_002], 0],
])("judges a counter that falls when %s", (_, kind, values, count) => {
  const collisions = new Collisions(() => 0);
  const fragments = values.map((value, i) =>
    fragmentFromSamples("shop", 1 + i, [{ name: "orders_total", labels: { instance: "a" }, kind, value }]),
  );
  // The second time, all samples are retries.
  collisions.inspect([...fragments, ...fragments]);
  expect(collisions.count).toBe(count);
  expect(collisions.recent(1)?.explanation?.how.includes("keeps falling") ?? false).toBe(count > 0);
});

it("keeps a shared series of each host, so that a busy one does not hide the others", () => {
  let nowMs = 0;
  const collisions = new Collisions(() => nowMs);
  const explanation = { how: "from two senders", remedy: "separate them" };
  const hosts = () => collisions.sharedSeries.map(({ hostId }) => hostId);
  collisions.add({ hostId: "quiet", series: "a", explanation });
  collisions.add({ hostId: "other", series: "b" });
  nowMs = 1;
  for (const series of ["c", "d"]) collisions.add({ hostId: "busy", series, explanation });
  expect(hosts()).toEqual(["quiet", "busy"]);
  nowMs = 600_000;
  expect(hosts()).toEqual(["busy"]);
});

it("does not count a correction after a delete, which makes the intake forget its repeats", () => {
  const collisions = new Collisions(() => 0);
  const intake = new Intake({ store: new MemoryStore(), clock: new VirtualClock(), collisions });
  collisions.inspect([errors("a", 1, 1)]);
  intake.forgetRepeats();
  collisions.inspect([errors("a", 1, 2)]);
  expect(collisions.count).toBe(0);
});
