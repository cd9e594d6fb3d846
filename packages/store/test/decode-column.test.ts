import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { ByteWriter } from "../src/bytes/byte-writer.ts";
import { method } from "../src/chunk/column-format.ts";
import { decodeColumn } from "../src/chunk/decode-column.ts";
import { writeColumn } from "../src/chunk/write-column.ts";
import { StoreError } from "../src/index.ts";
import { arbitraryColumns, bitsOfValues, Random } from "./support/arbitrary-columns.ts";
import { check } from "./support/check.ts";

/** Encodes a column between bytes that are all ones, with exactly the four bytes after it that the decoder may read. */
function encoded(values: Float64Array, flags?: Uint32Array) {
  const out = new ByteWriter();
  writeColumn(out, values, flags, "fast");
  const bytes = new Uint8Array(3 + out.length + 4).fill(0xff);
  bytes.set(out.bytes.subarray(0, out.length), 3);
  return { memory: { bytes, view: new DataView(bytes.buffer) }, end: 3 + out.length };
}

function expectRoundTrip(values: Float64Array, flags?: Uint32Array) {
  const { memory, end } = encoded(values, flags);
  const target = new Float64Array(values.length + 2).fill(7);
  const decodedFlags = decodeColumn(memory, 3, end, values.length, target, 1);
  expect(bitsOfValues(target.subarray(1, -1))).toEqual(bitsOfValues(values));
  expect([target[0], target.at(-1)]).toEqual([7, 7]);
  const none = new Uint32Array(values.length);
  expect(decodedFlags ?? none).toEqual(flags ?? none);
}

describe("decodeColumn", () => {
  it("returns the bits and flags that were written, and leaves the rest of the target alone", () => {
    check(
      fc.property(arbitraryColumns, (columns) => {
        for (const { values, flags } of columns) expectRoundTrip(values, flags);
      }),
    );
  });

  it.each([0, 1, 2])("decodes residuals of every width that are summed %i times", (order) => {
    const random = new Random(order);
    for (let width = 1; width <= 50 - 5 * order; width++) {
      for (let length = 17; length < 25; length++) {
        const values = Float64Array.from({ length }, () =>
          Math.floor((random.next() + random.next() / 2 ** 32 - 0.5) * 2 ** width),
        );
        for (let pass = 0; pass < order; pass++)
          for (let i = 1; i < length; i++) values[i]! += values[i - 1]!;
        expectRoundTrip(values);
      }
    }
  });

  it.each([240, 40_000])(
    "decodes prefix codes with runs of zeros and jumps of every width, in %i samples",
    (length) => {
      const random = new Random(length);
      for (let width = 2; width <= 40; width += length > 240 ? 13 : 1) {
        const values = new Float64Array(length);
        for (let i = 1; i < length; i++) {
          const step = i > 200 || random.next() < 0.7 ? 0 : i % 3 === 0 ? 2 ** width : 3;
          values[i] = values[i - 1]! + Math.round((random.next() - 0.3) * step);
        }
        expect(encoded(values).memory.bytes[3]).toBe(method.prefixed);
        expectRoundTrip(values);
      }
    },
  );

  it("adds an offset to integers, whichever encoding they have", () => {
    const offset = 1_700_000_000_000;
    const random = new Random(1);
    for (const valueAt of [
      () => 0,
      () => 60_000,
      () => random.next() * 2 ** 32,
      (i: number) => i * 60_000 + Math.floor(50 * random.next()),
      (i: number) => i * 60_000 + (i === 30 ? 2 ** 40 : 0),
      (i: number) => i * i,
    ]) {
      for (const length of [1, 2, 60]) {
        const values = Float64Array.from({ length }, (_, i) => Math.floor(valueAt(i)));
        for (const flags of [undefined, new Uint32Array(length).fill(1)]) {
          const { memory, end } = encoded(values, flags);
          const target = new Float64Array(length);
          decodeColumn(memory, 3, end, length, target, 0, offset);
          expect(target).toEqual(values.map((value) => value + offset));
        }
      }
    }
  });

  it("throws only STORE_CHUNK_INVALID for a damaged column", () => {
    check(
      fc.property(arbitraryColumns, fc.nat(), fc.integer({ min: 1, max: 255 }), ([column], at, mask) => {
        const { values } = column!;
        const { memory, end } = encoded(values);
        memory.bytes[3 + (at % Math.min(end - 2, 16))]! ^= mask;
        try {
          decodeColumn(memory, 3, end, values.length, new Float64Array(values.length), 0);
        } catch (error) {
          expect(error).toBeInstanceOf(StoreError);
          expect(error).toMatchObject({ code: "STORE_CHUNK_INVALID" });
        }
      }),
    );
  });
});
