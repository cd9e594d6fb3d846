import { expect, it, onTestFinished, vi } from "vitest";
import { repeatAligned } from "../src/aligned-timer.ts";
import { Recurring } from "../src/index.ts";

it("brings periodic tasks to common instants, without making a fixed interval longer", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const times = { beat: [] as number[], recurring: [] as number[] };
  await vi.advanceTimersByTimeAsync(380);
  const stop = repeatAligned(() => times.beat.push(performance.now()), 500);
  await vi.advanceTimersByTimeAsync(40);
  const recurring = new Recurring(async () => void times.recurring.push(performance.now()), 2_000);
  recurring.wake();
  await vi.advanceTimersByTimeAsync(4_000);
  stop();
  await recurring.stop();
  await vi.advanceTimersByTimeAsync(4_000);
  expect(times.beat).toEqual([755, 1_130, 1_500, 2_000, 2_500, 3_000, 3_500, 4_000]);
  expect(times.recurring).toEqual([420, 2_000, 4_000]);
});
