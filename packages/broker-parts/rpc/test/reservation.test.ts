import { setImmediate } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import { Code } from "@connectrpc/connect";
import { ByteBudget } from "@mon/intake";
import { expect, it } from "vitest";
import { decompressedBody, readChunks } from "../src/read-body.ts";
import { Reservation } from "../src/reservation.ts";

it("finishes bodies that fill the budget together, and exceeds it by at most one of them", async () => {
  const budget = new ByteBudget(1_000);
  let usedMax = 0;
  async function* body(): AsyncGenerator<Uint8Array> {
    for (let i = 0; i < 8; i++) {
      await setImmediate();
      yield new Uint8Array(100);
      usedMax = Math.max(usedMax, budget.used);
    }
  }
  // A sender that stalls holds its bytes throughout.
  using stalled = new Reservation(budget);
  await stalled.add(1);
  const read = async (): Promise<number | undefined> => {
    using reservation = new Reservation(budget);
    return (await readChunks(body(), 800, reservation))?.length;
  };
  expect(await Promise.all(Array.from({ length: 30 }, read))).toEqual(Array(30).fill(800));
  expect(usedMax).toBeLessThanOrEqual(1_000 + 800);
  expect([budget.used, budget.waiting]).toEqual([1, 0]);
});

it("reserves what gzip decompresses to, and refuses output that is too large or cut off", async () => {
  const budget = new ByteBudget(1_000_000);
  using reservation = new Reservation(budget);
  const compressed = gzipSync(Buffer.alloc(200_000));
  expect((await decompressedBody("gzip", compressed, 200_000, reservation)).length).toBe(200_000);
  expect(budget.used).toBe(200_000);
  await expect(decompressedBody("gzip", compressed, 199_999, reservation)).rejects.toMatchObject({
    code: Code.ResourceExhausted,
  });
  await expect(
    decompressedBody("gzip", compressed.subarray(0, 50), 200_000, reservation),
  ).rejects.toMatchObject({
    code: Code.InvalidArgument,
  });
});
