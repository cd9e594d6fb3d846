import fc from "fast-check";
import snappy from "snappyjs";
import { expect, it } from "vitest";
import { decompress, decompressedSize } from "../src/snappy.ts";

/** Bytes with repeats at all distances. */
const repetitive = fc
  .array(fc.tuple(fc.uint8Array({ minLength: 1, maxLength: 300, size: "max" }), fc.nat(9), fc.nat(20)))
  .map((runs) =>
    Buffer.concat(
      runs.flatMap(([bytes, cut, times]) => Array(times).fill(cut ? bytes.subarray(0, cut) : bytes)),
    ),
  );

it("gives back what another implementation has compressed", () => {
  fc.assert(fc.property(repetitive, (bytes) => decompress(snappy.compress(bytes)).equals(bytes)));
});

it("reads a copy whose distance has four bytes", () => {
  expect(decompress(Uint8Array.of(5, 4, 97, 98, 11, 2, 0, 0, 0)).toString()).toBe("ababa");
});

it("refuses damaged bytes, or reads them as another implementation does", () => {
  fc.assert(
    fc.property(repetitive, fc.nat(), fc.nat(255), fc.nat(3), (bytes, place, byte, cut) => {
      const whole = snappy.compress(bytes);
      whole[place % whole.length] = byte;
      const damaged = whole.subarray(0, Math.max(1, whole.length - cut));
      fc.pre(decompressedSize(damaged) < 1_000_000 && damaged.some((each) => each < 0x80));
      let found: Buffer;
      try {
        found = decompress(damaged);
      } catch (error) {
        return error instanceof RangeError;
      }
      return found.equals(snappy.uncompress(damaged));
    }),
  );
});
