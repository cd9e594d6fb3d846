import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { Chunk, encodeChunk, Kind } from "../src/index.ts";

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

it("reads a chunk of version 2 as it was written", () => {
  const fixture = readFileSync(new URL("fixtures/chunk-2.bin", import.meta.url));
  const chunk = Chunk.parse(fixture);
  expect([...chunk.columns()]).toEqual(columns);
  expect(encodeChunk(columns, { version: 2 }).joined).toEqual(new Uint8Array(fixture));
});
