import { Kind } from "@mon/store";
import { ByteWriter, mergeColumns, writeColumn } from "@mon/store/internal";
import fc from "fast-check";
import { expect, it } from "vitest";
import { memoryOf, type Page, TimeSet } from "../src/segments/page.ts";
import { PageJoiner } from "../src/segments/page-joiner.ts";

const series = { name: "load", labels: [], kind: Kind.gauge };
const newJoiner = () => new PageJoiner((length) => new Float64Array(length));
const bitsOf = (values: Float64Array) => [...new BigUint64Array(values.slice().buffer)];

function pageOf(times: TimeSet, values: Float64Array, flags?: Uint32Array): Page {
  const out = new ByteWriter();
  writeColumn(out, values, flags, "fast");
  out.reserve(8);
  return { times, kind: Kind.gauge, memory: memoryOf(out.bytes), start: 0, end: out.length };
}

const staleMarker = 0x7ff0000000000002n;
const anyPart = fc
  .uniqueArray(
    fc.record({
      timestampMs: fc.nat(30),
      bits: fc.constantFrom(...bitsOf(Float64Array.of(0, -0, 1, 0.1, -7, Number.NaN)), staleMarker),
      flags: fc.constantFrom(0, 0, 0, 1),
    }),
    { minLength: 1, selector: ({ timestampMs }) => timestampMs },
  )
  .map((samples) => samples.toSorted((a, b) => a.timestampMs - b.timestampMs))
  .map((samples) => ({
    series,
    timestampsMs: Float64Array.from(samples, ({ timestampMs }) => timestampMs),
    values: new Float64Array(BigUint64Array.from(samples, ({ bits }) => bits).buffer),
    flags: Uint32Array.from(samples, ({ flags }) => flags),
  }));

it("joins any pages and tails as mergeColumns does", () => {
  const joiner = newJoiner();
  fc.assert(
    fc.property(fc.array(anyPart, { minLength: 1, maxLength: 5 }), fc.nat(5), (parts, pageCount) => {
      const pages = parts
        .slice(0, pageCount)
        .map(({ timestampsMs, values, flags }) => pageOf(TimeSet.of(0, timestampsMs), values, flags));
      const joined = joiner.join(pages, parts.slice(pageCount));
      const { column, conflicts } = mergeColumns(parts);
      expect(joined.timestampsMs).toEqual(column.timestampsMs);
      expect(bitsOf(joined.values)).toEqual(bitsOf(column.values));
      expect(joined.flags ?? new Uint32Array(joined.values.length)).toEqual(column.flags);
      expect(joined.conflicts).toBe(conflicts);
    }),
    { numRuns: 300 },
  );
});

it.each([3, 10_000])(
  "shares the timestamps of series whose pages of %i samples are out of order",
  (length) => {
    const counting = (first: number, count = length) =>
      Float64Array.from({ length: count }, (_, i) => first + i);
    const [early, late] = [TimeSet.of(0, counting(0)), TimeSet.of(0, counting(length))];
    const joiner = newJoiner();
    const [one, other] = [100, 200].map((first) =>
      joiner.join([pageOf(late, counting(first + length)), pageOf(early, counting(first))], []),
    );
    expect(one!.timestampsMs).toEqual(counting(0, 2 * length));
    expect(other!.timestampsMs).toBe(one!.timestampsMs);
    expect([one!.values, other!.values]).toEqual([counting(100, 2 * length), counting(200, 2 * length)]);
  },
);
