import { expect, it } from "vitest";
import { fragmentFromSamples, Kind } from "../src/index.ts";
import { Layouts } from "../src/sample/layout.ts";

function bytesOf(series: number): Uint8Array {
  const samples = Array.from({ length: series }, (_, i) => ({
    name: `metric_${i}`.padEnd(200, "x"),
    labels: [],
    kind: Kind.gauge,
    value: 1,
    flags: 0,
  }));
  return fragmentFromSamples("h", 1, samples).bytes;
}

it("shares a layout until others have taken 2 MiB", () => {
  const layouts = new Layouts();
  const first = layouts.of(bytesOf(1));
  layouts.of(bytesOf(4_000));
  expect(layouts.of(bytesOf(1))).toBe(first);
  for (const series of [4_001, 4_002, 4_003]) layouts.of(bytesOf(series));
  expect(layouts.of(bytesOf(1))).not.toBe(first);
});
