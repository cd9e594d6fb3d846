import fc from "fast-check";
import { expect, it } from "vitest";
import { Kind, type Sample } from "../src/index.ts";
import { encodeSamples } from "../src/sample/encode-samples.ts";
import { Layout } from "../src/sample/layout.ts";
import { SampleFrame } from "../src/sample/sample-frame.ts";

const seed = process.env.SEED === undefined ? {} : { seed: Number(process.env.SEED) };

const sample = fc.record({
  // Include long names, for which adding a value makes the sample's length prefix one byte longer.
  name: fc.string({ minLength: 1, maxLength: 130 }),
  labels: fc.constantFrom([], [{ name: "a", value: "b" }]),
  value: fc.oneof(fc.constantFrom(0, -0, Number.NaN), fc.double()),
  kind: fc.constantFrom(Kind.unspecified, Kind.gauge),
  flags: fc.constant(0),
});
const samples = fc.uniqueArray(sample, { maxLength: 20, selector: ({ name }) => name });

/** Returns the presence bitmap and the values, in the form that `SampleFrame.fill` takes. */
function valuesOf(all: readonly Sample[], bytes: Uint8Array): Uint8Array {
  const layout = new Layout(bytes);
  const presence = new Uint8Array(Math.ceil(all.length / 8));
  for (const [i, { value }] of all.entries())
    if (!Object.is(value, 0)) presence[i >>> 3]! |= 0x80 >>> (i & 7);
  const values = new Uint8Array(presence.length + 8 * layout.valueOffsets.length);
  values.set(presence);
  layout.takeValues(bytes, new DataView(values.buffer), presence.length);
  return values;
}

it("gives the canonical bytes of samples from their values, and nothing for more or fewer", () => {
  fc.assert(
    fc.property(samples, (unsorted) => {
      const all = unsorted.toSorted((a, b) => Buffer.compare(Buffer.from(a.name), Buffer.from(b.name)));
      const frame = new SampleFrame(encodeSamples(all.map((one) => ({ ...one, value: 0 }))));
      expect(frame.length).toBe(all.length);
      const bytes = encodeSamples(all);
      const values = valuesOf(all, bytes);
      expect(frame.fill(values)).toEqual(bytes);
      expect(frame.fill(Uint8Array.of(...values, 0))).toBeUndefined();
      if (values.length > 0) expect(frame.fill(values.subarray(0, -1))).toBeUndefined();
    }),
    seed,
  );
});
