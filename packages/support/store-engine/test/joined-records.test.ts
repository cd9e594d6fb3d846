import { expect, it } from "vitest";
import { joinRecords, memoryOf, recordsOf } from "../src/chunks/joined-records.ts";

it("gives back keys and values as they were, whichever of them are large, and in which memory", () => {
  const own = (size: number, byte: number): Uint8Array => new Uint8Array(size).fill(byte);
  const parts = [
    own(9, 1),
    own(300_000, 2),
    own(10, 3),
    own(1_000_000, 4).subarray(1),
    own(11, 5),
    own(0, 6),
    own(12, 7),
    own(256 * 1024, 8),
  ];
  const joined = joinRecords(parts);
  expect([...recordsOf(joined)].flat().map((part) => Buffer.from(part))).toEqual(
    parts.map((part) => Buffer.from(part)),
  );
});

it("copies no value of 256 KiB or more that has memory of its own, so that no turn is spent on that", () => {
  const values = [new Uint8Array(300_000), new Uint8Array(8_000_000), new Uint8Array(262_143)];
  const joined = joinRecords(values.flatMap((value) => [Uint8Array.of(1), value]));
  expect([...joined.apart.values()]).toEqual(values.slice(0, 2));
  expect(joined.bytes.length).toBe(262_143 + 3);
  expect(memoryOf(joined)).toEqual([joined.bytes.buffer, values[0]!.buffer, values[1]!.buffer]);
  const crossed = structuredClone(joined, { transfer: memoryOf(joined) });
  expect([...recordsOf(crossed)].map(([, { length }]) => length)).toEqual([300_000, 8_000_000, 262_143]);
  expect(values[1]!.length).toBe(0);
});
