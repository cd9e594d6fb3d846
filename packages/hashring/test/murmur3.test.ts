import { createRequire } from "node:module";
import fc from "fast-check";
import { expect, it } from "vitest";
import { createRing } from "../src/index.ts";
import { check } from "./arbitraries.ts";

const reference: (bytes: string, seed: number) => number = createRequire(import.meta.url)(
  "node-hashring/murmurhash3.js",
);

it.each([
  ["", 0, 0],
  ["", 1, 0x514e28b7],
  ["Hello, world!", 0x9747b28c, 0x24884cba],
  ["The quick brown fox jumps over the lazy dog", 0, 0x2e4ff723],
])("hashes %j with the seed %d to the known value", (key, seed, position) => {
  expect(createRing({ parameters: { hash: "murmur3", seed } }).position(key)).toBe(position);
});

it("hashes a string and its UTF-8 bytes as another implementation does", () => {
  const keys = fc.oneof(fc.string(), fc.string({ unit: "binary" }), fc.constant("abc\ud800d"));
  check(
    fc.property(keys, fc.nat(), (key, seed) => {
      const ring = createRing({ parameters: { hash: "murmur3", seed } });
      const expected = reference(Buffer.from(key).toString("latin1"), seed);
      expect([ring.position(key), ring.position(Buffer.from(key))]).toEqual([expected, expected]);
    }),
  );
});

it.each(["murmur3", "ketama"])("leaves a custom hash with the name %s in force", (name) => {
  const ring = createRing({
    members: [{ id: "a" }],
    parameters: { hash: name },
    hashes: [{ name, position: () => 7 }],
  });
  expect([ring.position("key"), ring.parameters.vnodes]).toEqual([7, 150]);
});
