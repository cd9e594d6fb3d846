import { Code } from "@connectrpc/connect";
import { expect, it } from "vitest";
import { ConcurrencyLimiter } from "../src/concurrency-limiter.ts";

const never = () => new AbortController().signal;

it("admits waiting calls in order, skips those that gave up, and follows a new limit", async () => {
  const limiter = new ConcurrencyLimiter(1, "queries");
  const leave = limiter.enter();
  const impatient = new AbortController();
  const admitted: number[] = [];
  const calls = [never(), impatient.signal, never(), never()].map((signal, i) =>
    limiter.wait(signal).then(() => admitted.push(i)),
  );
  impatient.abort();
  await expect(calls[1]).rejects.toMatchObject({ code: Code.Canceled });
  leave();
  await calls[0];
  expect([admitted, limiter.inside, limiter.waiting]).toEqual([[0], 1, 2]);
  limiter.max = 3;
  await calls[3];
  expect([admitted, limiter.inside, limiter.waiting]).toEqual([[0, 2, 3], 3, 0]);
});

it("refuses a call at once when the queue is full", async () => {
  const limiter = new ConcurrencyLimiter(1, "queries");
  for (let i = 0; i < 1 + 1_024; i++) void limiter.wait(never());
  await expect(limiter.wait(never())).rejects.toMatchObject({ code: Code.Unavailable });
});
