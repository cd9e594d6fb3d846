import { decodeSamples, fragmentFromSamples, seriesKey } from "@mon/store";
import fc from "fast-check";
import { expect, it } from "vitest";
import { RecordDecoder } from "../src/hosts/record-decoder.ts";

const labels = fc.constantFrom([], [{ name: "a", value: "é" }], [{ name: "a", value: "x".repeat(200) }]);
const values = fc.constantFrom(
  { value: 0 },
  { value: -0 },
  { value: 1.5 },
  { value: Number.NaN, nan: { high: 0x7ff0_0000, low: 2 } },
);
const series = fc.record({
  name: fc.constantFrom("m", "n".repeat(130)),
  labels,
  kind: fc.constantFrom(0, 1, 2),
  flags: fc.nat(1),
});
const sample = fc.tuple(series, values).map(([one, value]) => ({ ...one, ...value }));
const reports = fc.array(fc.uniqueArray(sample, { selector: seriesKey, minLength: 1 }));

it("decodes as `decodeSamples` does, with one array for each set of labels", () => {
  fc.assert(
    fc.property(reports, (all) => {
      const decoder = new RecordDecoder();
      const fragments = all.map((samples) => fragmentFromSamples("h", 0, samples).bytes);
      const decoded = fragments.flatMap((bytes) => decoder.decode(bytes));
      expect(decoded).toEqual(fragments.flatMap((bytes) => decodeSamples(bytes)));
      expect(new Set(decoded.map((one) => one.labels)).size).toBeLessThanOrEqual(3);
    }),
    { seed: Number(process.env.SEED ?? 1) },
  );
});
