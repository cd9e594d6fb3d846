import fc from "fast-check";
import { expect, it } from "vitest";
import { Labels } from "../src/labels.ts";

it("writes labels as JSON does, whatever characters they have", () => {
  const text = fc.oneof(fc.string({ minLength: 1 }), fc.string({ unit: "binary", minLength: 1 }));
  fc.assert(
    fc.property(text, (value) => {
      expect(Labels.from([["a", value]]).toJsonText()).toBe(JSON.stringify({ a: value }));
    }),
    { seed: Number(process.env.SEED ?? 22), numRuns: 500 },
  );
});
