import { expect, it } from "vitest";
import { TokenBucket } from "../src/token-bucket.ts";

it("lets through no more than the burst and the rate, however much is taken", () => {
  for (let seed = 1; seed <= 20; seed++) {
    let state = seed;
    const below = (limit: number): number => {
      state = (state * 48_271) % 2_147_483_647;
      return state % limit;
    };
    const rate = 100 + below(100_000);
    const bucket = new TokenBucket(rate, 0);
    let [nowMs, taken] = [0, 0];
    for (let i = 0; i < 500; i++) {
      const bytes = below(5_000);
      nowMs += bucket.take(bytes, nowMs);
      taken += bytes;
      expect(taken).toBeLessThanOrEqual(rate + (rate * nowMs) / 1_000 + 1e-3);
      if (below(5) === 0) nowMs += below(200);
    }
    // Under constant demand, the bucket also delivers no less than the rate.
    for (let i = 0; i < 500; i++) nowMs += bucket.take(1_000, nowMs);
    const beganMs = nowMs;
    for (let i = 0; i < 500; i++) nowMs += bucket.take(1_000, nowMs);
    expect(nowMs - beganMs).toBeLessThanOrEqual((500_000 / rate) * 1_000 + 501);
  }
});

it("takes another positive rate from now on", () => {
  const bucket = new TokenBucket(1_000, 0);
  bucket.setRate(100, 0);
  expect([bucket.take(100, 0), bucket.take(100, 0), bucket.bytesPerSecond]).toEqual([0, 1_000, 100]);
  expect(() => bucket.setRate(0, 0)).toThrow(RangeError);
  expect(() => new TokenBucket(Number.NaN, 0)).toThrow(RangeError);
});

it("without a burst, makes each caller wait for its own bytes, also after a pause", () => {
  const bucket = new TokenBucket(1_000, 0, 0);
  expect([bucket.take(500, 0), bucket.take(500, 500), bucket.take(500, 60_000)]).toEqual([500, 500, 500]);
});
