import { decodeSamples, Kind, type Sample } from "@mon/store";
import { allocateSlots, encodeSamples, SeriesDictionary, SlotFragment } from "@mon/store/internal";
import fc from "fast-check";
import { expect, it } from "vitest";
import { KnownSeriesLists } from "../src/series-lists/known-series-lists.ts";

const seed = process.env.SEED === undefined ? {} : { seed: Number(process.env.SEED) };

const sample = fc.record({
  name: fc.string({ minLength: 1, maxLength: 8 }),
  labels: fc.uniqueArray(fc.record({ name: fc.constantFrom("a", "b"), value: fc.string({ maxLength: 9 }) }), {
    selector: ({ name }) => name,
  }),
  value: fc.oneof(fc.constantFrom(0, -0, Number.NaN, 1), fc.double()),
  kind: fc.constantFrom(Kind.unspecified, Kind.gauge, Kind.counter),
  flags: fc.oneof({ weight: 9, arbitrary: fc.constant(0) }, { weight: 1, arbitrary: fc.nat() }),
});
const samples = fc.uniqueArray(sample, {
  maxLength: 40,
  selector: ({ name, labels }) =>
    JSON.stringify([name, labels.map((label) => [label.name, label.value]).sort()]),
});

/** Returns the same series with other values. */
function atAnother(all: readonly Sample[], values: readonly number[]): Sample[] {
  return all.map((one, i) => ({ ...one, value: values[i % values.length]! }));
}

it("gives back the bytes of a fragment from its shape and its values, whichever are 0", () => {
  fc.assert(
    fc.property(samples, fc.array(fc.constantFrom(0, 1.5, -0), { minLength: 1 }), (all, others) => {
      const [writer, reader] = [new KnownSeriesLists(), new KnownSeriesLists()];
      for (const some of [all, atAnother(all, others), all]) {
        const bytes = encodeSamples(some);
        const layout = writer.of({ bytes });
        const { seriesList } = layout;
        expect(layout.isPlain).toBe(all.length > 0 && all.every(({ flags }) => flags === 0));
        if (!layout.isPlain) continue;
        expect(
          reader.learn(seriesList.id, seriesList.frame.bytes)?.frame.fill(layout.valuesOf(bytes)),
        ).toEqual(bytes);
      }
    }),
    seed,
  );
});

it("takes nothing for a shape that has another id, and nothing for values that are others", () => {
  const bytes = encodeSamples([{ name: "a", labels: [], kind: Kind.gauge, value: 7, flags: 0 }]);
  const seriesLists = new KnownSeriesLists();
  const layout = seriesLists.of({ bytes });
  const { seriesList } = layout;
  expect(decodeSamples(seriesList.frame.bytes)).toMatchObject([{ name: "a", value: 0 }]);
  expect(new KnownSeriesLists().learn(seriesList.id, bytes)).toBeUndefined();
  const values = Uint8Array.from(layout.valuesOf(bytes));
  expect(values).toHaveLength(9);
  for (const others of [
    values.subarray(0, 8),
    Uint8Array.of(...values, 0),
    new Uint8Array(0),
    new Uint8Array(9),
  ])
    expect(seriesList.frame.fill(others)).toBeUndefined();
});

it("has one shape for a list of series, whatever their values are", () => {
  const seriesLists = new KnownSeriesLists();
  const ids = [1, Number.NaN, 0].map((value) => {
    const bytes = encodeSamples([{ name: "a", labels: [], kind: Kind.gauge, value, flags: 0 }]);
    return seriesLists.of({ bytes }).seriesList.id;
  });
  expect(new Set(ids).size).toBe(1);
});

it("finds the list of a scrape by its slots, also after the list was evicted", () => {
  const seriesLists = new KnownSeriesLists();
  const dictionary = new SeriesDictionary("h");
  const scrape = (instance: string, values: Record<string, number>) => {
    const labels = [{ name: "instance", value: instance }];
    const bytes = encodeSamples(
      Object.entries(values).map(([name, value]) => ({ name, labels, kind: Kind.gauge, value, flags: 0 })),
    );
    if (instance !== "a") return { bytes };
    const found = dictionary.find(bytes);
    dictionary.add(bytes, found, () => ({ number: 0, flags: 0 }));
    const samples = allocateSlots(dictionary, found.count);
    samples.slots.set(found.slots.subarray(0, found.count));
    samples.words.set(found.words.subarray(0, 2 * found.count));
    return new SlotFragment("a", undefined, 0, samples);
  };
  const { id } = seriesLists.of(scrape("a", { m: 0, n: 1 })).seriesList;
  for (let host = 0; seriesLists.withId(id) !== undefined; host++)
    seriesLists.of(scrape(`${host}`.padEnd(1_000_000), { m: 1 }));
  for (const values of [{ m: 2, n: 0 }, { m: 3, o: 4 }, { m: 3 }, { m: 3, n: 4 }]) {
    const fragment = scrape("a", values);
    const layout = seriesLists.of(fragment);
    expect(layout.seriesList.id === id).toBe("n" in values);
    expect(layout.seriesList.frame.fill(layout.valuesOf(fragment.bytes))).toEqual(fragment.bytes);
  }
});
