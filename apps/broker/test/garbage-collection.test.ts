import { execFile } from "node:child_process";
import process from "node:process";
import { promisify } from "node:util";
import { expect, it } from "vitest";

/** Runs code in a tuned process with some live objects and buffers. @returns its number of full collections, and its peak of buffers */
async function run(code: string): Promise<{ collections: number; buffersMiB: number }> {
  const program = `
    import { constants, PerformanceObserver } from "node:perf_hooks";
    import { setImmediate as nextTurn } from "node:timers/promises";
    import * as tuning from "${new URL("../src/garbage-collection.ts", import.meta.url)}";
    const MiB = 2 ** 20;
    tuning.tuneGarbageCollection();
    globalThis.live = [Array.from({ length: 500_000 }, (_, i) => ({ i })), new ArrayBuffer(400 * MiB)];
    gc();
    await nextTurn();
    const seen = { collections: 0, buffersMiB: 0 };
    new PerformanceObserver((list) => {
      for (const { detail } of list.getEntries()) if (detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR) seen.collections++;
    }).observe({ type: "gc" });
    ${code}
    await nextTurn();
    await nextTurn();
    console.log(JSON.stringify(seen));`;
  const flags = ["--expose-gc", "--no-concurrent-array-buffer-sweeping", "--input-type=module"];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, [...flags, "--eval", program]);
  expect(stderr).toBe("");
  return JSON.parse(stdout);
}

it("frees short-lived buffers early, without a full collection", async () => {
  const { collections, buffersMiB } = await run(`
    for (let i = 0; i < 500; i++) {
      new ArrayBuffer(MiB);
      seen.buffersMiB = Math.max(seen.buffersMiB, process.memoryUsage().arrayBuffers / MiB - 400);
      await nextTurn();
    }`);
  expect(collections).toBe(0);
  expect(buffersMiB).toBeLessThan(32);
});

it("lets buffers grow in proportion to those in use before a full collection", async () => {
  const { collections } = await run(`
    for (let i = 0; i < 120; i++) {
      live.push(new ArrayBuffer(MiB));
      await nextTurn();
    }`);
  expect(collections).toBe(0);
});

it("still starts a collection on demand", async () => {
  const { collections } = await run(`
    tuning.beginReturningCollection();
    for (let turn = 0; seen.collections === 0 && turn < 500_000; turn++) await nextTurn();`);
  expect(collections).toBe(1);
});
