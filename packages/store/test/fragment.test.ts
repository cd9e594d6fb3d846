import { expect, it } from "vitest";
import { fragmentFromSamples, Kind, type SampleInput } from "../src/index.ts";

const fragmentOf = (sample: Partial<SampleInput>) =>
  fragmentFromSamples("web-1", 1_000, [{ name: "up", value: 1, ...sample }]);

it("labels as an object and the kind as a word give the same fragment as a list and a number", () => {
  const labels = [
    { name: "a", value: "1" },
    { name: "b", value: "2" },
  ];
  expect(fragmentOf({ labels: { b: "2", a: "1" }, kind: "counter" })).toEqual(
    fragmentOf({ labels, kind: Kind.counter, flags: 0 }),
  );
  expect(fragmentOf({})).toEqual(fragmentOf({ labels: [], kind: Kind.unspecified, flags: 0 }));
});

it("an unknown word for the kind is refused", () => {
  expect(() => fragmentOf({ kind: "histogram" as never })).toThrow(RangeError);
});
