import { expect, it } from "vitest";
import { DutyCycle, type DutyCycleClock } from "../src/plain/duty-cycle.ts";

/** A clock that only work and pauses advance. Pauses can be made to overrun. */
class WorkClock implements DutyCycleClock {
  #nowMs = 0;
  readonly rests: number[] = [];
  lateMs = 0;

  now(): number {
    return this.#nowMs;
  }

  async wait(ms: number): Promise<void> {
    this.rests.push(ms);
    this.#nowMs += ms + this.lateMs;
  }

  work(ms: number): () => Promise<void> {
    return async () => {
      this.#nowMs += ms;
    };
  }
}

it("rests the longer the more a piece of work took, and not for ever", async () => {
  const clock = new WorkClock();
  const dutyCycle = new DutyCycle({ restsPerWork: 4, restMsMax: 2_000, clock });
  for (const tookMs of [1, 100, 60_000]) await dutyCycle.step(clock.work(tookMs));
  expect(clock.rests).toEqual([4, 400, 2_000]);
});

it("begins nothing more once it is called off", async () => {
  const clock = new WorkClock();
  const dutyCycle = new DutyCycle({ restsPerWork: 3, restMsMax: 1_000, clock });
  const stop = new AbortController();
  await dutyCycle.step(async () => stop.abort(new Error("enough")), stop.signal);
  await expect(dutyCycle.step(clock.work(1), stop.signal)).rejects.toThrow("enough");
  expect(clock.now()).toBe(0);
});
