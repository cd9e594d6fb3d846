import { expect, it } from "vitest";
import { allocatorSettings, allocatorSettingsFor, heapFlags, threadFlags } from "../src/allocator.ts";

const MiB = 2 ** 20;

it.each([
  [64 * MiB, 1],
  [512 * MiB, 4],
  [65_536 * MiB, 16],
])("gives a process with %i bytes a semi-space of %i MiB", (limitBytes, size) => {
  expect(heapFlags(limitBytes, "")).toEqual([`--max-semi-space-size=${size}`]);
});

it("leaves the size to a user who has set it in NODE_OPTIONS", () => {
  expect(heapFlags(512 * MiB, "--trace-warnings --max-semi-space-size=64")).toEqual([]);
});

it.each([
  [1, ["--v8-pool-size=1"]],
  [2, ["--v8-pool-size=1"]],
  [4, ["--v8-pool-size=3"]],
  [64, []],
])("limits V8's background threads on %i cores with %j", (cores, flags) => {
  expect(threadFlags(cores, "")).toEqual(flags);
});

it("leaves the number of threads to a user who has set it in NODE_OPTIONS", () => {
  expect(threadFlags(2, "--v8-pool-size=4")).toEqual([]);
});

it("tunes the allocator for size only when memory is scarce", () => {
  expect(allocatorSettingsFor(512 * MiB).MALLOC_ARENA_MAX).toBe("1");
  expect(allocatorSettingsFor(2_048 * MiB)).toEqual(allocatorSettings);
});
