import { decodeSamples, type Fragment, fragmentFromSamples, Kind } from "@mon/store";
import { Catalogue, SeriesDictionary, slotsOf } from "@mon/store/internal";
import fc from "fast-check";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { seededCount } from "../../../../tools/harness/seeded-count.ts";
import { BatchReader } from "../src/batch.ts";
import { Collisions } from "../src/collisions.ts";
import { repeatKeyOf } from "../src/deduplicator.ts";
import { Intake } from "../src/intake.ts";
import { resolveRules } from "../src/rules.ts";
import { HostDictionaries } from "../src/slots/host-dictionaries.ts";
import { canonicalPlaces } from "../src/slots/slot-order.ts";
import { mutate, mutations } from "./support/mutations.ts";
import { encodeReport } from "./support/reports.ts";
import { allRules, contentsOf } from "./support/scrapes.ts";

const now = 1_767_225_600_000;
const seed = Number(process.env.SEED ?? 20270103);
const clock = { now: () => now, setTimeout: () => ({ cancel() {} }) };
const instance = "h:9100";

/** Series whose lengths take one byte or two, among them one in two kinds, one that is translated, and one without `instance`. */
const pool = [
  ...Array.from({ length: 24 }, (_, i) => ({
    name: `m_${i % 5}`,
    labels: { instance, path: "p".repeat(1 + 7 * i) },
  })),
  { name: "a", labels: { instance } },
  { name: "up", labels: { instance } },
];
const odd = [
  { name: "up", labels: { instance }, kind: Kind.gauge },
  { name: "disk.size", labels: { instance } },
  { name: "z", labels: {} },
  { name: "up", labels: { instance } },
];

function scrape(values: Record<string, number>, second = 0, hostId = "h") {
  const samples = Object.entries(values).map(([name, value]) => ({ name, value, labels: { instance } }));
  return encodeReport(hostId, now - 60_000 + 1_000 * second, samples);
}

/** A store that has only a catalogue. */
function catalogueStore(catalogue = new Catalogue()) {
  const written: Fragment[] = [];
  return {
    written,
    catalogue,
    writesColumns: false,
    dictionaryOf: (hostId: string) => catalogue.host(hostId)?.dictionary,
    write: async (fragments: readonly Fragment[]) =>
      fragments.map((fragment) => {
        written.push(fragment);
        const { refusedSamples } = catalogue.admitBySeries(fragment, true);
        const stored = { status: "stored", durability: "memory", copies: 1 } as const;
        return refusedSamples.length === 0 ? stored : { ...stored, refusedSamples };
      }),
  };
}

describe("scrapes that are read by slots", () => {
  it("give the fragments and rejections of a reader without memory, however they are split, ordered or damaged", () => {
    const value = fc.oneof(
      { weight: 40, arbitrary: fc.integer({ min: 0, max: 3 }) },
      fc.constantFrom(-0, 1e9, Number.NaN, Number.POSITIVE_INFINITY),
    );
    const report = fc.record({
      series: fc.shuffledSubarray(pool, { minLength: 1 }),
      extra: fc.oneof({ weight: 4, arbitrary: fc.constant([]) }, fc.subarray(odd)),
      values: fc.array(value, { minLength: 30, maxLength: 30 }),
      changes: fc.oneof({ weight: 5, arbitrary: fc.constant([]) }, mutations),
      rules: fc.nat(allRules.length - 1),
      isCompacted: fc.constantFrom(false, false, false, true),
    });
    let withSlots = 0;
    fc.assert(
      fc.property(fc.array(report, { minLength: 12, maxLength: 20 }), fc.boolean(), (reports, isLocal) => {
        const store = catalogueStore();
        // Readers with different rules share the dictionaries, as those of an intake do.
        const dictionaries = new HostDictionaries(2 ** 20, () => (isLocal ? store : undefined));
        const readers = allRules.map((rules) => new BatchReader(rules, 2 ** 20, dictionaries));
        for (const [i, { series, extra, values, changes, rules, isCompacted }] of reports.entries()) {
          const samples = [...series, ...extra].map((one, place) => ({ ...one, value: values[place]! }));
          const sent = mutate(encodeReport("h", now - 1_000 * i, samples), changes);
          const batch = readers[rules]!.read([sent], now);
          const expected = new BatchReader(allRules[rules]!, 0).read([sent], now);
          const host = store.catalogue.host("h");
          // Fragments in flight keep their dictionary.
          if (isCompacted && host !== undefined) host.dictionary = host.dictionary?.without(new Set([i]));
          expect(contentsOf(batch)).toEqual(contentsOf(expected));
          expect(batch.fragments.map(repeatKeyOf).map(({ idHigh, idLow }) => [idHigh, idLow])).toEqual(
            expected.fragments.map(repeatKeyOf).map(({ idHigh, idLow }) => [idHigh, idLow]),
          );
          withSlots += batch.fragments.filter(slotsOf).length;
          void store.write(batch.fragments);
        }
      }),
      { numRuns: seededCount(60, 600), seed },
    );
    expect(withSlots).toBeGreaterThan(200);
  });

  it("are validated by the reader's own rules, whoever has put their series into the dictionary", () => {
    const store = catalogueStore();
    const labels = { instance, path: "p".repeat(100) };
    store.catalogue.admitBySeries(fragmentFromSamples("h", now, [{ name: "a", labels, value: 1 }]), false);
    const dictionaries = new HostDictionaries(0, () => store);
    const sent = encodeReport("h", now, [{ name: "a", labels, value: 2 }]);
    const read = (labelValueBytesMax: number) =>
      new BatchReader(resolveRules({ labelValueBytesMax }), 0, dictionaries).read([sent], now);
    expect(slotsOf(read(100).fragments[0]!)).toBeDefined();
    expect(read(99).rejections).toMatchObject([{ reason: "label_value_invalid" }]);
  });

  it("are still rejected for their timestamp, and for the size of their batch", () => {
    const reader = new BatchReader(resolveRules({ samplesMax: 3 }));
    expect(slotsOf(reader.read([scrape({ a: 1, b: 1 })], now).fragments[0]!)).toBeDefined();
    const reasonsOf = (...reports: Uint8Array[]) =>
      reader.read(reports, now).rejections.map(({ reason }) => reason);
    expect(reasonsOf(scrape({ a: 1, b: 1 }, 10_000))).toEqual(["timestamp_too_new"]);
    expect(reasonsOf(scrape({ a: 1, b: 1 }), scrape({ a: 1, b: 1 }, 1))).toEqual(["too_many_samples"]);
  });

  it("become ordinary fragments when they are spread", () => {
    const [fragment] = new BatchReader(allRules[0]!).read([scrape({ b: 2, a: 0 })], now).fragments;
    const samples = decodeSamples(fragment!.bytes);
    expect(slotsOf(fragment!)).toBeDefined();
    expect(slotsOf({ ...fragment! })).toBeUndefined();
    expect({ ...fragment }).toMatchObject(fragmentFromSamples("h", now - 60_000, samples));
    expect(samples.map(({ name, value }) => [name, value])).toEqual([
      ["a", 0],
      ["b", 2],
    ]);
  });
});

describe("an intake whose store has dictionaries", () => {
  it("recognises the retry of a scrape whose series had no slots yet, and tells other values and series apart", async () => {
    const store = catalogueStore();
    const intake = new Intake({ store, clock });
    for (const values of [{ b: 1, a: 2 }, { b: 1, a: 2 }, { b: 2, a: 1 }, { a: 1 }, { b: 1 }, { b: 1 }])
      await intake.native.submit([scrape(values)]);
    expect(store.written.map((fragment) => slotsOf(fragment) !== undefined)).toEqual([
      false,
      true,
      true,
      true,
    ]);
    expect(intake.counters).toMatchObject({ reports: 6, reportsRepeated: 2 });
  });

  it("gives no slot to a series that the store has refused, and names it by the sender's index", async () => {
    const store = catalogueStore(new Catalogue({ maxSeriesPerSource: 2 }));
    const intake = new Intake({ store, clock });
    await intake.native.submit([scrape({ c: 1, a: 1 })]);
    for (const second of [1, 2]) {
      const { rejections } = await intake.native.submit([scrape({ b: 1, c: 1, a: 1 }, second)]);
      expect(rejections).toMatchObject([{ reason: "series_limit", name: "b", sampleIndex: 0 }]);
    }
    expect(store.dictionaryOf("h")!.size).toBe(2);
  });

  it("finds collisions between fragments with and without slots", async () => {
    const collisions = new Collisions(() => 0);
    const intake = new Intake({ store: catalogueStore(), clock, stored: (some) => collisions.inspect(some) });
    for (const values of [{ a: 1, b: 1 }, { b: 1 }, { b: 2, a: 1 }])
      await intake.native.submit([scrape(values)]);
    expect(collisions.count).toBe(1);
    expect(collisions.recent(1)).toMatchObject({ series: `b{instance="${instance}"}`, values: [1, 2] });
  });

  it("keeps guarding the label instance, and builds no labels for series that name their own host", async () => {
    const intake = new Intake({ store: catalogueStore(), clock, hostExists: async () => true });
    const submit = (hostId: string, second: number) =>
      intake.native.submit([scrape({ a: 1 }, second, hostId)], { mayReportFor: (id) => id === hostId });
    await intake.native.submit([scrape({ a: 1 }, 0, "g")]);
    for (const second of [1, 2])
      expect((await submit("g", second)).rejections).toMatchObject([{ reason: "host_not_allowed" }]);
    for (const second of [1, 2]) await submit("h", second);
    const write = vi.spyOn(SeriesDictionary.prototype, "write");
    onTestFinished(() => write.mockRestore());
    expect(await submit("h", 3)).toMatchObject({ samplesStored: 1 });
    expect(write).not.toHaveBeenCalled();
  });
});

describe("the intake's own dictionaries", () => {
  const bytes = fragmentFromSamples("h", now, [{ name: "a", labels: { instance }, value: 1 }]).bytes;
  const hostIds = Array.from({ length: 50 }, (_, i) => `h${i}`);
  const known = (dictionaries: HostDictionaries) => hostIds.filter((id) => dictionaries.find(id, now));

  it("keep the hosts that they have when they are full, and make room when those fall silent", () => {
    const dictionaries = new HostDictionaries(8_000);
    dictionaries.advance(now);
    for (const hostId of [...hostIds, ...hostIds]) dictionaries.learn(hostId, now, bytes);
    const first = known(dictionaries);
    expect(first.length).toBeGreaterThan(5);
    expect(first).toEqual(hostIds.slice(0, Math.min(first.length, 20)));
    dictionaries.advance(now + 200_000);
    dictionaries.find("h0", now);
    dictionaries.advance(now + 400_000);
    dictionaries.learn("h49", now, bytes);
    expect(known(dictionaries)).toEqual(["h0", "h49"]);
  });
});

it("sorts slots as their bytes are sorted, while the dictionary grows", () => {
  const text = fc.string({ unit: fc.constantFrom("a", "b", "é"), minLength: 1, maxLength: 3 });
  const series = fc.record({ name: text, labels: fc.dictionary(text, text, { maxKeys: 3 }) });
  fc.assert(
    fc.property(fc.array(fc.array(series, { minLength: 1, maxLength: 20 }), { minLength: 10 }), (rounds) => {
      const dictionary = new SeriesDictionary("h");
      const all = new Map<string, { name: string; labels: Record<string, string>; value: number }>();
      const slotOf = new Map<string, number>();
      for (const round of rounds) {
        for (const one of round) {
          const { bytes } = fragmentFromSamples("h", now, [{ ...one, value: 0 }]);
          const found = dictionary.find(bytes);
          if (!found.isKnown) dictionary.add(bytes, found, () => ({ number: 0, flags: 0 }));
          all.set(`${bytes}`, { ...one, value: found.slots[0]! });
          slotOf.set(`${bytes}`, found.slots[0]!);
        }
        const slots = Int32Array.from(slotOf.values()).reverse();
        const places = canonicalPlaces(dictionary, slots, slots.length) ?? [...slots.keys()];
        const sorted = decodeSamples(fragmentFromSamples("h", now, [...all.values()]).bytes);
        expect(places.map((place) => slots[place])).toEqual(sorted.map(({ value }) => value));
      }
    }),
    { numRuns: seededCount(40, 400), seed },
  );
});
