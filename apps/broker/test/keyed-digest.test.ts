import { expect, it } from "vitest";
import { keyedDigest } from "../src/keyed-digest.ts";

it("depends on every byte and on the length, and on nothing else", () => {
  const zeros = new Uint8Array(100);
  const inputs = [zeros, zeros.subarray(1), ...Array.from(zeros, (_, at) => zeros.with(at, 1))];
  expect(new Set(inputs.map(keyedDigest)).size).toBe(inputs.length);
  expect(keyedDigest(zeros.slice())).toBe(keyedDigest(zeros));
});
