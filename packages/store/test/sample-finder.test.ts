import { expect, it } from "vitest";
import { SampleFinder } from "../src/driver.ts";
import { fragmentFromSamples, type Sample, seriesKey } from "../src/index.ts";

it("decodes a series once however it is cut into fragments, and none of a name that is not wanted", () => {
  const samples = ["a", "b", "c"].flatMap((name) =>
    Array.from({ length: 50 }, (_, pod) => ({ name, labels: [{ name: "pod", value: `${pod}` }] })),
  );
  const names: string[] = [];
  const keys: string[] = [];
  const finder = new SampleFinder({
    wantsName: (name) => names.push(name) > 0 && name === "b",
    numberOf: (series) => keys.push(seriesKey(series)) - 1,
  });
  let found = 0;
  for (let parts = 1; parts <= 10; parts++) {
    for (let part = 0; part < parts; part++) {
      const own = samples
        .filter((_, i) => i % parts === part)
        .map((series, i): Sample => ({ ...series, kind: 2, value: i % 3, flags: 0 }));
      found += finder.find(fragmentFromSamples("h", 0, own).bytes).length;
    }
  }
  expect([names, keys.length, found]).toEqual([["a", "b", "c"], 50, 500]);
});
