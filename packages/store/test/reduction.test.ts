import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { Reducer } from "../src/driver.ts";
import { Chunk, encodeChunk, Kind, type Reduction } from "../src/index.ts";

const range = { startMs: 0, endMs: 1_000_000 };
const timestampsMs = Float64Array.from({ length: 40 }, (_, i) => 15_000 * (i + 1));

function columnOf(name: string, valueAt: (index: number) => number) {
  const values = timestampsMs.map((_, i) => valueAt(i));
  return { series: { name, labels: [], kind: Kind.gauge }, timestampsMs, values, flags: new Uint32Array(40) };
}

const columns = [
  columnOf("load", (i) => ((i * 7_919) % 1_000) / 4),
  columnOf("odd", (i) => (i === 3 ? Number.POSITIVE_INFINITY : Math.sqrt(i))),
  columnOf("large", (i) => (i === 0 ? 1e30 : Math.sqrt(i))),
];

function read(chunk: Chunk, index: number, reduction: Partial<Reduction>): number[][] {
  const reducer = new Reducer({ keep: "ends", endMs: 0, stepMs: 0, rangeMs: 0, ...reduction });
  return Object.values(reducer.read(chunk, index, range)).map((numbers) => [...numbers!]);
}

it("leaves two entries between two edges of windows", () => {
  const chunk = Chunk.parse(encodeChunk(columns).joined);
  expect(read(chunk, 0, { keep: "max", stepMs: 300_000, rangeMs: 300_000 })).toEqual([
    [15_000, 300_000, 315_000, 600_000],
    [236.75, 236.75, 243.75, 243.75],
    [0, 18, 0, 18],
  ]);
});

it("answers a window that covers a chunk of version 2 from its header", () => {
  const { header, joined } = encodeChunk(columns, { version: 2 });
  const withoutColumns = Chunk.of(header, () => new Uint8Array(0));
  const older = Chunk.parse(encodeChunk(columns).joined);
  for (const keep of ["ends", "min", "max", "sum"] as const)
    expect(read(withoutColumns, 0, { keep })).toEqual(read(older, 0, { keep }));
  expect(() => read(withoutColumns, 0, { keep: "counter" })).toThrow("checksum");
  // The rounding error of the sum is in the other entry.
  expect(read(withoutColumns, 2, { keep: "sum" })[1]).toEqual([expect.closeTo(165.29, 2), 1e30]);
  expect(read(Chunk.parse(joined), 1, { keep: "max" })[1]).toEqual([...columns[1]!.values]);
});

it("reads a chunk of version 2 as it was written", () => {
  const fixture = readFileSync(new URL("fixtures/chunk-2.bin", import.meta.url));
  const chunk = Chunk.parse(fixture);
  expect([...chunk.columns()]).toEqual(columns);
  expect(chunk.summaryOf(0)).toMatchObject({ count: 40, first: 0, last: 210.25, min: 0, max: 243.75 });
  expect(encodeChunk(columns, { version: 2 }).joined).toEqual(new Uint8Array(fixture));
});
