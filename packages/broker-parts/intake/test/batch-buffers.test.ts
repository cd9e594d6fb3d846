import { expect, it } from "vitest";
import { BatchBuffers } from "../src/batch-buffers.ts";

it("uses a large buffer again once it was given back, and not before", () => {
  const pool = new BatchBuffers();
  const first = pool.take(100_000);
  const lent = pool.takeLent()!;
  expect(pool.take(100_000).buffer).not.toBe(first.buffer);
  pool.give(lent);
  const again = pool.take(99_000);
  expect([again.buffer === first.buffer, again.length]).toEqual([true, 99_000]);
  expect(pool.take(99_000).buffer).not.toBe(first.buffer);
});

it("keeps no more than 8 MiB, and frees a very large buffer at once", () => {
  const pool = new BatchBuffers();
  const takeMany = () => Array.from({ length: 20 }, () => pool.take(2 ** 20).buffer);
  const huge = pool.take(2 ** 21);
  const first = new Set(takeMany());
  pool.give(pool.takeLent()!);
  expect(huge.length).toBe(0);
  expect(takeMany().filter((memory) => first.has(memory)).length).toBeLessThanOrEqual(8);
});
