import { getHeapSpaceStatistics } from "node:v8";
import { nextFullCollection } from "@mon/base/node";
import { expect, it } from "vitest";
import { beginReturningCollection } from "../src/garbage-collection.ts";
import { MemoryPressure } from "../src/memory-pressure.ts";

const MiB = 2 ** 20;

/** Returns the readings, in MiB, at which a process with a limit of 512 MiB starts a collection. */
function collectionsAt(readings: readonly number[]): number[] {
  const pressure = new MemoryPressure(512 * MiB);
  return readings.filter((reading) => pressure.shouldCollect(reading * MiB));
}

it("leaves a process alone below three fifths of its limit", () => {
  expect(collectionsAt([100, 306, 200, 307])).toEqual([]);
});

it("collects each time that garbage has piled up again", () => {
  expect(collectionsAt([300, 345, 346, 320, 350, 353, 330, 363])).toEqual([345, 353, 363]);
});

it("does not collect again and again when all of the memory is in use", () => {
  expect(collectionsAt([400, 401, 410, 428, 429, 430])).toEqual([400, 429]);
  expect(collectionsAt([500, 501, 504, 508])).toEqual([500]);
});

it("tries again after a while when a collection has returned nothing", () => {
  const counts = [50, 51, 101].map((checks) => collectionsAt(Array(checks).fill(400)).length);
  expect(counts).toEqual([1, 2, 3]);
  expect(collectionsAt([400, ...Array(200).fill(306)])).toEqual([400]);
});

it("collects soon while the heap is too full for queries, however much memory the machine has", () => {
  const pressure = new MemoryPressure(64 * 1024 * MiB);
  const checks = Array.from({ length: 20 }, (_, i) => i).filter(() =>
    pressure.shouldCollect(320 * MiB, true),
  );
  expect(checks).toEqual([4, 9, 14, 19]);
});

it("collects sooner when little memory is left", () => {
  expect(collectionsAt([460, 470, 474, 480, 484])).toEqual([460, 474, 484]);
});

it("returns free pages to the system with its collection", async () => {
  const newSpace = () => getHeapSpaceStatistics().find((space) => space.space_name === "new_space")!;
  // Objects that live for a while make the young generation grow.
  let kept: object[] = [];
  while (newSpace().space_size < 8 * MiB) kept.push(Array.from({ length: 100 }, () => ({})));
  kept = [];
  // A collection that is already running returns nothing, so the test tries again, as the broker does.
  const collect = () => {
    beginReturningCollection();
    return newSpace().space_size;
  };
  // V8 would shrink the young generation by itself after eight idle seconds, so the timeout is shorter.
  await expect.poll(collect, { interval: 250, timeout: 5_000 }).toBeLessThan(4 * MiB);
  expect(kept).toEqual([]);
});

it("notices the end of its collection", async () => {
  let hasEnded = false;
  void nextFullCollection(3_600_000).then(() => (hasEnded = true));
  beginReturningCollection();
  await expect.poll(() => hasEnded, { timeout: 5_000 }).toBe(true);
});
