import { expect, test } from "vitest";
import { LoopClock } from "../harness/loop-clock.ts";

/** Blocks this thread, to simulate a busy machine. */
function stall(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

test("timers of a loop's clock run in their order, and not when they are cancelled", async () => {
  const clock = new LoopClock(100);
  const ran: string[] = [];
  await new Promise<void>((resolve) => {
    clock.setTimeout(resolve, 2_000);
    clock.setTimeout(() => ran.push("b"), 1_500);
    const cancelled = clock.setTimeout(() => ran.push("c"), 1_600);
    clock.setTimeout(() => {
      ran.push("a");
      cancelled.cancel();
    }, 1_000);
  });
  expect(ran).toEqual(["a", "b"]);
});

test("a stall of the process is next to nothing to a loop's clock", async () => {
  const clock = new LoopClock();
  const before = clock.now();
  const passed = new Promise<number>((resolve) => {
    clock.setTimeout(() => resolve(clock.now() - before), 1);
  });
  stall(100);
  expect(await passed).toBeLessThanOrEqual(5);
});
