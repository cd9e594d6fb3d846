import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { DiskProgress } from "../src/disk-progress.ts";

let progress: DiskProgress;

beforeEach(() => {
  vi.useFakeTimers();
  progress = new DiskProgress(() => Date.now());
});
afterEach(() => void vi.useRealTimers());

async function write(...durationsMs: number[]): Promise<void> {
  for (const ms of durationsMs) {
    const written = progress.track(Promise.resolve());
    vi.advanceTimersByTime(ms);
    await written;
  }
}

it("reports a hang from five seconds on, until that write ends", async () => {
  const { promise, reject } = Promise.withResolvers<void>();
  const written = progress.track(promise);
  await write(4_900);
  expect(progress.isHung).toBe(false);
  await write(100);
  expect([progress.isHung, progress.needsProbe]).toEqual([true, false]);
  reject(new Error("EIO"));
  await expect(written).rejects.toThrow("EIO");
  expect([progress.isHung, vi.getTimerCount()]).toEqual([false, 0]);
});

it("ignores a few slow writes, and needs probes only until the disk is fast again", async () => {
  expect(progress.needsProbe).toBe(false);
  await write(1_000, 1_000, 1_000, 1_000);
  expect([progress.syncMs, progress.needsProbe]).toEqual([0, true]);
  await write(1_000, 2);
  expect([progress.syncMs, progress.needsProbe]).toEqual([1_000, true]);
  await write(2);
  expect([progress.syncMs, progress.needsProbe]).toEqual([2, false]);
});

it("notices a slow disk although the thread is never idle", async () => {
  progress = new DiskProgress(() => 0);
  await write(150, 150, 150, 150, 150);
  expect(progress.syncMs).toBe(0);
  await write(1_000, 1_000, 1_000, 1_000, 1_000);
  expect(progress.syncMs).toBe(850);
});
