import { Registry } from "prom-client";
import { expect, it } from "vitest";
import { LoopDelay } from "../src/observe/loop-delay.ts";

function createLoop() {
  const loop = { nowMs: 0, busyMs: 0, wakeUps: 0, timer: { atMs: 0, fire() {} } };
  const setTimeout = (fire: () => void, delayMs: number) => {
    loop.timer = { atMs: loop.nowMs + delayMs, fire };
    return { cancel() {} };
  };
  const delay = new LoopDelay(
    { setTimeout },
    () => loop.nowMs,
    () => loop.busyMs,
  );
  delay.start();
  /** Runs a second in which the loop is blocked for some time after each wake-up. */
  const second = (blockedMsAt: (wakeUp: number) => number) => {
    const endMs = loop.nowMs + 1_000;
    for (loop.wakeUps = 0; loop.nowMs < endMs; loop.wakeUps++) {
      const blockedMs = blockedMsAt(loop.wakeUps);
      loop.busyMs += blockedMs;
      loop.nowMs = Math.max(loop.nowMs + blockedMs, loop.timer.atMs);
      loop.timer.fire();
    }
    return delay.tick();
  };
  return { loop, delay, second };
}

it("wakes a quiet process eight times a second, and samples a busy one every 10 ms", () => {
  const { loop, second } = createLoop();
  second(() => 0);
  expect(second(() => 1)).toBeLessThan(0.1);
  expect(loop.wakeUps).toBeLessThan(12);
  second(() => 50);
  expect(second((wakeUp) => (wakeUp % 4 === 0 ? 50 : 0))).toBeCloseTo(40, 0);
  expect(loop.wakeUps).toBeGreaterThan(40);
});

it("exports a stall of a quiet process under prom-client's names, once", async () => {
  const { delay, second } = createLoop();
  const registry = new Registry();
  delay.addTo(registry);
  const scrape = async () =>
    new Map((await registry.getMetricsAsJSON()).map(({ name, values }) => [name, values[0]!.value]));
  second(() => 0);
  second((wakeUp) => (wakeUp === 3 ? 600 : 0));
  const first = await scrape();
  expect(first.get("nodejs_eventloop_lag_max_seconds")).toBeCloseTo(0.5, 1);
  expect(first.get("nodejs_eventloop_lag_p90_seconds")).toBeCloseTo(0.01, 3);
  second(() => 0);
  expect((await scrape()).get("nodejs_eventloop_lag_max_seconds")).toBeCloseTo(0.01, 3);
});
