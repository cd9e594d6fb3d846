import { expect, it } from "vitest";
import { murmur3 } from "../src/bytes/murmur3.ts";
import { FoldedSum, Kind } from "../src/index.ts";

function hashOf(bytes: Uint8Array): bigint {
  const { high, low } = murmur3(bytes);
  return (BigInt(high) << 32n) | BigInt(low);
}

it("is the sum modulo 2⁶⁴ of the hashes of its samples, on which brokers of all releases agree", () => {
  const timestampsMs = Float64Array.from({ length: 500 }, (_, i) => 1_767_225_600_000 + 15_000 * i);
  const values = timestampsMs.map((_, i) => i / 3);
  const flags = Uint32Array.from(timestampsMs, (_, i) => i % 2);
  const sum = new FoldedSum();
  let expected = 0n;
  for (const name of ["up", "load"]) {
    sum.add({ series: { name, labels: [], kind: Kind.gauge }, timestampsMs, values, flags });
    for (const [i, timestampMs] of timestampsMs.entries()) {
      const record = Buffer.alloc(28);
      record.writeBigUInt64BE(hashOf(Buffer.from(name)));
      record.writeDoubleBE(timestampMs, 8);
      record.writeDoubleBE(values[i]!, 16);
      record.writeUInt32BE(flags[i]!, 24);
      expected += hashOf(record);
    }
  }
  expect(BigInt(`0x${sum}`)).toBe(BigInt.asUintN(64, expected));
  expect(sum.samples).toBe(1_000);
});
