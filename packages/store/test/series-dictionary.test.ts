import fc from "fast-check";
import { expect, it } from "vitest";
import { Catalogue } from "../src/catalogue/catalogue.ts";
import { SeriesDictionary } from "../src/catalogue/series-dictionary.ts";
import { SeriesFilter } from "../src/catalogue/series-filter.ts";
import { SharedTexts } from "../src/catalogue/shared-texts.ts";
import { compileMatchers, decodeSamples, fragmentFromSamples, seriesKey } from "../src/index.ts";

const label = fc.record({
  name: fc.constantFrom("cpu", "instance", "job"),
  value: fc.constantFrom("1", "12", "x".repeat(100), "y".repeat(200)),
});
const sample = fc.record({
  name: fc.constantFrom("a", "ab", "n".repeat(130)),
  labels: fc
    .uniqueArray(label, { selector: ({ name }) => name })
    .map((labels) => labels.toSorted((a, b) => (a.name < b.name ? -1 : 1))),
  value: fc.constantFrom(0, 1.5, -2),
});
const reports = fc.array(fc.uniqueArray(sample, { selector: seriesKey, minLength: 1 }), { minLength: 1 });

it("gives back the last value of each series since an instant, whichever texts they share", () => {
  fc.assert(
    fc.property(reports, fc.nat(4), (all, sinceMs) => {
      const dictionary = new SeriesDictionary();
      const expected = new Map<string, unknown>();
      for (const [timestampMs, samples] of all.entries()) {
        const { bytes } = fragmentFromSamples("h", timestampMs, samples);
        const found = dictionary.find(bytes);
        dictionary.add(bytes, found, () => ({ number: 0, flags: 0 }));
        dictionary.update(found, timestampMs);
        expect(dictionary.find(bytes).isKnown).toBe(true);
        if (timestampMs >= sinceMs)
          for (const one of samples) expected.set(seriesKey(one), [timestampMs, one.value]);
      }
      const kept = [...dictionary.since(sinceMs).fragments()].flatMap(({ timestampMs, bytes }) =>
        decodeSamples(bytes).map((one) => [seriesKey(one), [timestampMs, one.value]] as const),
      );
      expect([kept.length, new Map(kept)]).toEqual([expected.size, expected]);
    }),
    { seed: Number(process.env.SEED ?? 1) },
  );
});

it("stores a text once, and takes no other text with its hash for it", () => {
  const source = new DataView(new TextEncoder().encode("first,other,first").buffer);
  const texts = new SharedTexts();
  const places = [0, 12, 6].map((start) => texts.add(source, start, 5, 7));
  expect(places).toEqual([0, 0, 5]);
  expect(new SharedTexts().add(source, 6, 5, 7)).toBe(0);
});

it("gives the last values of each metric that a filter lists", () => {
  const samples = ["a", "b", "c"].map((name) => ({ name, labels: { instance: "x" }, value: 1 }));
  const { host } = new Catalogue().admitBySeries(fragmentFromSamples("h", 1, samples), false);
  const filter = SeriesFilter.of(compileMatchers([{ label: "__name__", type: "=~", value: "c|d|a" }]));
  expect(host.latest(filter).samples.map(({ name }) => name)).toEqual(["a", "c"]);
});
