import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { seededCount } from "../../../../tools/harness/seeded-count.ts";
import { BatchReader } from "../src/index.ts";
import { mutate, mutations } from "./support/mutations.ts";
import { encodeReport } from "./support/reports.ts";
import { admitted, allRules, contentsOf } from "./support/scrapes.ts";

const now = 1_767_225_600_000;
const seed = Number(process.env.SEED ?? 20261229);

/** Unsorted samples that make a scrape too large for a layout. Their lengths take one byte or two. */
const others = Array.from({ length: 170 }, (_, i) => ({
  name: `other_${i % 13}`,
  value: i % 3,
  labels: { instance: "h:9100", path: "p".repeat(i + 1) },
}));

function scrape(values: Record<string, number>, second = 0, hostId = "h") {
  const own = Object.entries(values).map(([name, value]) => ({
    name,
    value,
    labels: { instance: "h:9100", path: "p".repeat(88) },
  }));
  return encodeReport(hostId, now - 60_000 + 1_000 * second, [...others, ...own]);
}

function identitiesOf(reports: Uint8Array[], reader = new BatchReader(allRules[0]!)) {
  return reports.map((report) => reader.read([report], now).fragments[0]!.seriesIdentity);
}

describe("scrapes that repeat the series of earlier batches", () => {
  it("are read and admitted as without the cache", () => {
    const value = fc.oneof(
      { weight: 9, arbitrary: fc.integer({ min: 0, max: 3 }) },
      fc.constantFrom(-0, 1e9, Number.NaN, Number.POSITIVE_INFINITY),
    );
    const changes = fc.oneof({ weight: 3, arbitrary: fc.constant([]) }, mutations);
    const rounds = fc.array(fc.tuple(value, value, changes, fc.constantFrom("h", "h", "g")), {
      minLength: 8,
      maxLength: 12,
    });
    // The name with a dot is translated to one of the same length.
    const names = fc.constantFrom("up", "b", "disk.size");
    let recognised = 0;
    fc.assert(
      fc.property(rounds, names, fc.constantFrom(...allRules), (sent, name, rules) => {
        const [cached, plain] = [new BatchReader(rules), new BatchReader(rules, 0)];
        const fragments = sent.flatMap(([first, a, changed, hostId], i) => {
          const report = mutate(scrape({ [name]: first, a }, i, hostId), changed);
          const batch = cached.read([report], now);
          expect(contentsOf(batch)).toEqual(contentsOf(plain.read([report], now)));
          return batch.fragments;
        });
        const anonymous = fragments.map((fragment) => ({ ...fragment, seriesIdentity: undefined }));
        expect(admitted(fragments)).toEqual(admitted(anonymous));
        recognised += fragments.filter(({ seriesIdentity }) => seriesIdentity !== undefined).length;
      }),
      { numRuns: seededCount(30, 300), seed },
    );
    expect(recognised).toBeGreaterThan(30);
  });

  it("are recognised from the third on, also when a value changes to or from 0", () => {
    const [first, second, third, fourth, renamed] = identitiesOf(
      [{ a: 1 }, { a: 0 }, { a: 2 }, { a: 0 }, { b: 0 }].map((values, i) => scrape(values, i)),
    );
    expect([first, second, renamed]).toEqual([undefined, undefined, undefined]);
    expect(third).toBeDefined();
    expect(fourth).toBe(third);
  });

  it("are still rejected for their timestamp", () => {
    const reader = new BatchReader(allRules[0]!);
    expect(identitiesOf(Array(3).fill(scrape({ a: 1 })), reader)[2]).toBeDefined();
    const { fragments, rejections } = reader.read([scrape({ a: 1 }, 86_400)], now);
    expect([fragments, rejections.map(({ field }) => field)]).toEqual([[], ["reports[0].timestamp_ms"]]);
  });

  it("are forgotten when the cache is full", () => {
    const reader = new BatchReader(allRules[0]!, 8_192);
    const thrice = (name: string) => identitiesOf(Array(3).fill(scrape({ [name]: 1 })), reader);
    for (const name of "abcdefgh") expect(thrice(name)[2]).toBeDefined();
    expect(thrice("a")[0]).toBeUndefined();
  });
});
