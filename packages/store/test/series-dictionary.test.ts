import fc from "fast-check";
import { expect, it } from "vitest";
import { Catalogue } from "../src/catalogue/catalogue.ts";
import { DictionaryMemory, SeriesDictionary } from "../src/catalogue/series-dictionary.ts";
import { SeriesFilter } from "../src/catalogue/series-filter.ts";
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
      const dictionary = new SeriesDictionary("h");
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

function write(dictionary: SeriesDictionary, timestampMs: number, names: readonly string[]) {
  const samples = names.map((name) => ({
    name,
    labels: { instance: dictionary.hostId },
    value: timestampMs,
  }));
  const { bytes } = fragmentFromSamples("h", timestampMs, samples);
  const found = dictionary.find(bytes);
  if (!found.isKnown) dictionary.add(bytes, found, () => ({ number: 0, flags: 0 }));
  dictionary.update(found, timestampMs);
}

const contentOf = (dictionary: SeriesDictionary) =>
  [...dictionary.fragments()]
    .flatMap(({ bytes }) => decodeSamples(bytes))
    .map(({ name, labels, value }) => `${name} ${labels[0]!.value} ${value}`)
    .sort();

it("stores the labels that its series share once", () => {
  const [short, long] = ["a", "a".repeat(101)].map((hostId) => new SeriesDictionary(hostId));
  for (const dictionary of [short!, long!]) for (const name of ["x", "y", "z"]) write(dictionary, 1, [name]);
  expect(long!.memoryBytes - short!.memoryBytes).toBe(100);
});

it("keeps the series of hosts apart that share memory and grow in turn", () => {
  const steps = fc.array(fc.tuple(fc.nat(5), fc.uniqueArray(fc.nat(150), { minLength: 1, maxLength: 30 })), {
    maxLength: 60,
    size: "max",
  });
  fc.assert(
    fc.property(steps, (writes) => {
      const memory = new DictionaryMemory();
      const hosts = Array.from({ length: 6 }, (_, i) => ({
        dictionary: new SeriesDictionary(`h${i}`, memory),
        expected: new Map<string, string>(),
      }));
      for (const [step, [host, numbers]] of writes.entries()) {
        const names = numbers.map((number) => `metric_${number}`);
        write(hosts[host]!.dictionary, step + 1, names);
        for (const name of names) hosts[host]!.expected.set(name, `${name} h${host} ${step + 1}`);
      }
      for (const { dictionary, expected } of hosts)
        expect(contentOf(dictionary)).toEqual([...expected.values()].sort());
    }),
    { numRuns: 30, seed: 1 },
  );
});

it("leaves the memory of hosts that have gone, and lets those be read", () => {
  const memory = new DictionaryMemory();
  const all = Array.from({ length: 10_000 }, (_, i) => new SeriesDictionary(`h${i}`, memory));
  for (const dictionary of all) write(dictionary, 1, ["a", "b"]);
  const staying = all.filter((_, i) => i % 100 === 0);
  const blocks = () => new Set(staying.map(({ texts }) => texts)).size;
  expect(blocks()).toBeGreaterThan(8);
  for (const dictionary of all) if (!staying.includes(dictionary)) dictionary.release();
  for (const dictionary of staying) write(dictionary, 2, ["a"]);
  expect(blocks()).toBeLessThanOrEqual(2);
  expect(contentOf(all[100]!)).toEqual(["a h100 2", "b h100 1"]);
  expect(contentOf(all[101]!)).toEqual(["a h101 1", "b h101 1"]);
});

it("gives the last values of each metric that a filter lists", () => {
  const samples = ["a", "b", "c"].map((name) => ({ name, labels: { instance: "x" }, value: 1 }));
  const { host } = new Catalogue().admitBySeries(fragmentFromSamples("h", 1, samples), false);
  const filter = SeriesFilter.of(compileMatchers([{ label: "__name__", type: "=~", value: "c|d|a" }]));
  expect(host.latest(filter).samples.map(({ name }) => name)).toEqual(["a", "c"]);
});

it("frees the memory that a large dictionary outgrows, and keeps its series", () => {
  const dictionary = new SeriesDictionary("h");
  const fragments = Array.from({ length: 8 }, (_, part) =>
    fragmentFromSamples(
      "h",
      1,
      Array.from({ length: 2_000 }, (_, i) => ({
        name: "up",
        labels: { instance: `device-${part}-${i}` },
        value: 1,
      })),
    ),
  );
  const texts = fragments.map(({ bytes }) => {
    dictionary.add(bytes, dictionary.find(bytes), () => ({ number: 0, flags: 0 }));
    return dictionary.texts.buffer;
  });
  expect(texts[2]!.byteLength).toBe(0);
  expect(fragments.every(({ bytes }) => dictionary.find(bytes).isKnown)).toBe(true);
});
