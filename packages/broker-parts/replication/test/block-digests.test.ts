import { blockMs, blockStart } from "@mon/store";
import { SamplePicker } from "@mon/store/internal";
import { expect, it } from "vitest";
import { BlockDigester, firstMismatch } from "../src/read/block-digests.ts";
import { atMs } from "./support.ts";

function run(labels: Record<string, string>, hours: number[], values = hours) {
  return {
    series: {
      name: "m",
      kind: 0 as const,
      labels: Object.entries(labels).map(([name, value]) => ({ name, value })),
    },
    timestampsMs: Float64Array.from(hours, (hour) => blockStart("h", atMs) + hour * blockMs),
    values: Float64Array.from(values),
  };
}

function copyOf(isOmitted: boolean, ...runs: ReturnType<typeof run>[]) {
  const digester = new BlockDigester(Number.POSITIVE_INFINITY, () => isOmitted, new SamplePicker(undefined));
  return digester.digest({ hostId: "h", runs });
}

const late = run({ a: "x" }, [2, 2.25, 2.5, 4]);
const hours = [0, 0.5, 1, 2, 3, 3.25, 3.5];
const early = run({ a: "x", b: "yz" }, hours);

it("joins equal copies of which one was sent, whatever the order of their series", () => {
  expect(firstMismatch([copyOf(false, late, early), copyOf(true, early, late)])).toBeUndefined();
  expect(firstMismatch([copyOf(false, late, early), copyOf(false, early, late)])).toBeDefined();
  expect(firstMismatch([copyOf(true, late, early), copyOf(true, early, late)])).toBeDefined();
});

it.each([
  ["a value", run({ a: "x", b: "yz" }, hours, hours.with(6, 9))],
  ["a timestamp", run({ a: "x", b: "yz" }, hours.with(1, 0.25), hours)],
  ["a block", run({ a: "x", b: "yz" }, [...hours, 7])],
  ["the name of a label", run({ a: "x", c: "yz" }, hours)],
  ["where a label's name ends", run({ a: "x", by: "z" }, hours)],
  ["which label has which value", run({ a: "yz", b: "x" }, hours)],
])("does not join copies that differ in %s", (_, other) => {
  expect(firstMismatch([copyOf(false, late, early), copyOf(true, late, other)])).toBeDefined();
});
