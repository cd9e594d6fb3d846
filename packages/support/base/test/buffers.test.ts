import { expect, it } from "vitest";
import { BufferPool } from "../src/buffer-pool.ts";
import { freeBuffer, freeIfWhole } from "../src/free-buffer.ts";

const createPool = () => new BufferPool({ keptBytesMax: 100, largestKeptBytes: 50 });

it("lends a returned buffer once, for a request of its size", () => {
  const pool = createPool();
  const buffer = pool.take(40);
  pool.give(buffer);
  expect([30, 40, 40].map((size) => pool.take(size) === buffer)).toEqual([false, true, false]);
});

it("keeps neither a buffer that is too large nor more than its limit", () => {
  const pool = createPool();
  expect([51, 50, 50, 50].map((size) => pool.give(new ArrayBuffer(size)))).toEqual([
    false,
    true,
    true,
    false,
  ]);
  pool.take(50);
  expect(pool.give(new ArrayBuffer(50))).toBe(true);
});

it("when full, evicts as many buffers of other sizes as a new one needs", () => {
  const pool = createPool();
  const old = Array.from({ length: 5 }, () => pool.take(20));
  for (const buffer of old) pool.give(buffer);
  expect(pool.give(new ArrayBuffer(30))).toBe(true);
  expect(old.map(() => pool.take(20)).filter((buffer) => old.includes(buffer))).toHaveLength(3);
});

it("frees a buffer any number of times, and leaves shared memory alone", () => {
  const buffers = [new ArrayBuffer(8), new SharedArrayBuffer(8)];
  for (const buffer of [...buffers, ...buffers]) freeBuffer(buffer);
  expect(buffers.map(({ byteLength }) => byteLength)).toEqual([0, 8]);
});

it("frees a view only if it is large enough and covers its buffer", () => {
  const views = [new Uint8Array(8), new Uint8Array(7), new Uint8Array(16).subarray(8)];
  for (const view of views) freeIfWhole(view, 8);
  expect(views.map(({ length }) => length)).toEqual([0, 7, 8]);
});
