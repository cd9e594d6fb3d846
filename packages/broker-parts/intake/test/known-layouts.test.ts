import { decodeSamples } from "@mon/store";
import { encodeSamples, type Layout, murmur3 } from "@mon/store/internal";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { seededCount } from "../../../../tools/harness/seeded-count.ts";
import { BatchReader, type ReadBatch } from "../src/batch.ts";
import { defaultRules, resolveRules } from "../src/rules.ts";
import { mutate, mutations } from "./support/mutations.ts";
import {
  arbitraryProgram,
  arbitraryReport,
  encodeReport,
  type TestSample,
  withTime,
} from "./support/reports.ts";

const now = 1_767_225_600_000;
const seed = Number(process.env.SEED ?? 20261123);

const allRules = [
  {},
  { nan: "keep" as const, infinite: "keep" as const },
  {
    ranges: [
      { metric: "disk_*", min: 0, max: 1e6, action: "drop" as const },
      { metric: "cpu*", min: -1, max: 100, action: "mark" as const },
      { metric: "a", min: 1, max: 1e6, action: "mark" as const },
    ],
  },
].map((rules) => resolveRules(rules));

/** Serialises a batch for comparison, without its layouts. */
function told({ fragments, places, ...rest }: ReadBatch): string {
  return JSON.stringify({
    ...rest,
    places: places.map((known, i) => known ?? [...Array(rest.sampleCounts[i]).keys()]),
    fragments: fragments.map(({ layout, bytes, ...fragment }) => ({
      ...fragment,
      bytes: Buffer.from(bytes).toString("latin1"),
    })),
  });
}

/** Sets the report's first value to an explicit +0, which canonical bytes would omit. */
function spelledOutZero(report: Uint8Array): Uint8Array {
  const bytes = report.slice();
  // A value follows a name: tag 0x11 in the first sample, which begins after host and time.
  const nameLength = 2 + report[1]! + 9 + 3;
  const value = nameLength + 1 + report[nameLength]!;
  if (bytes[value] === 0x11) bytes.fill(0, value + 1, value + 9);
  return bytes;
}

/** Appends a second host id to the report, which overrides the first. */
function rehosted(report: Uint8Array): Uint8Array {
  return Uint8Array.from([...report, 0x0a, 0x01, 0x67]);
}

/** Moves the report's timestamp to `time`, and sets `timestamp_ms` to an explicit 0. */
function timed(report: Uint8Array): Uint8Array {
  const bytes = report.slice();
  const timestamp = 2 + report[1]!;
  if (bytes[timestamp] === 0x11) bytes.fill(0, timestamp + 1, timestamp + 9);
  return withTime(bytes, now - 1_500);
}

/** Reports of one sender, some of them mutated and mixed with a few others, and then the same sequence again. */
const history = fc
  .tuple(
    arbitraryProgram(now),
    fc.array(
      fc.tuple(
        fc.nat(),
        fc.oneof(
          mutations.map((changes) => (report: Uint8Array) => mutate(report, changes)),
          fc.constantFrom(spelledOutZero, rehosted, timed),
        ),
      ),
      { maxLength: 3 },
    ),
    fc.array(arbitraryReport(now), { maxLength: 1 }),
  )
  .map(([reports, changes, others]) => {
    const changed = changes.map(([which, change]) => change(reports[which % reports.length]!));
    return [...reports, ...changed, ...others, ...reports, ...changed];
  });

describe("a reader that knows layouts", () => {
  it("reads every report as a new reader does, and gives fragments the layout of their bytes", () => {
    const runs = seededCount(500, 5_000);
    const old = allRules.map((rules) => new BatchReader(rules));
    const forgetful = allRules.map((rules) => new BatchReader(rules, 0));
    let messages = 0;
    let recognised = 0;
    fc.assert(
      fc.property(history, fc.nat(allRules.length - 1), (reports, which) => {
        const rules = allRules[which]!;
        // One reader has seen thousands of reports, one is new, and one has a very small cache.
        const readers = [old[which]!, new BatchReader(rules), new BatchReader(rules, 40_000)];
        for (const report of reports) {
          messages++;
          const expected = told(forgetful[which]!.read([report], now));
          for (const reader of readers) {
            const batch = reader.read([report], now);
            const layout = batch.fragments[0]?.layout;
            // `expect` is slower than this comparison, so it is called only on a mismatch.
            if (told(batch) !== expected) expect(told(batch)).toBe(expected);
            if (layout === undefined) continue;
            recognised++;
            const { bytes, idHigh, idLow } = batch.fragments[0]!;
            const id = murmur3(bytes);
            if (!layout.fits(bytes) || id.high !== idHigh || id.low !== idLow)
              expect.fail("expected a fragment of its layout and its id");
          }
        }
      }),
      { numRuns: runs, seed },
    );
    expect(messages).toBeGreaterThan(10 * runs);
    expect(recognised).toBeGreaterThan(messages);
  });

  const layoutsOf = (reader: BatchReader, ...reports: readonly Uint8Array[]): (Layout | undefined)[] =>
    reader.read(reports, now).fragments.map(({ layout }) => layout);
  const report = (hostId: string, ...samples: TestSample[]): Uint8Array => encodeReport(hostId, now, samples);

  it("gives reports one layout that differ in host, time and values, whatever the order they were sent in", () => {
    const reader = new BatchReader(defaultRules);
    const [a, b, c] = [
      { name: "a", value: 1, kind: 1 },
      { name: "b", value: 2, labels: { l: "v", m: "w" } },
      { name: "c.c", value: 3 },
    ] as const;
    const again = { ...b, labels: { m: "w", l: "v" }, value: -7 };
    const layouts = layoutsOf(
      reader,
      report("h", a, b, { ...c, name: "c_c" }),
      report("g", { ...a, value: 4 }, b, { ...c, name: "c_c" }),
      report("g", b, a, c),
      report("h", again, c, a),
      report("h", { ...again, value: 8 }, c, a),
    );
    expect(layouts[0]).toBeDefined();
    expect(new Set(layouts).size).toBe(1);
  });

  it("finds the layouts of many sites that have the same length, also for a host that it has never seen", () => {
    const reader = new BatchReader(defaultRules);
    const layoutsOf = (round: number) =>
      Array.from({ length: 50 }, (_, site) => {
        const samples = [{ name: "a", value: round, labels: { site: `${100 + site}` } }];
        return reader.read([encodeReport(`host-${round}-${site}`, now, samples)], now).fragments[0]!.layout!
          .serial;
      });
    expect(layoutsOf(2)).toEqual(layoutsOf(1));
  });

  it("gives those of the two orders one fragment", () => {
    const reader = new BatchReader(defaultRules);
    const [a, b] = [
      { name: "a", value: 1 },
      { name: "b", value: 2 },
    ];
    for (let round = 0; round < 3; round++) {
      const { fragments } = reader.read([report("h", a!, b!), report("h", b!, a!)], now);
      expect(fragments[0]).toEqual(fragments[1]);
      expect(decodeSamples(fragments[1]!.bytes).map(({ value }) => value)).toEqual([1, 2]);
    }
  });

  it("looks at values that a rule drops or marks, and at those that are left out, however often it saw the rest", () => {
    const ranges = [
      { metric: "a", max: 10, action: "drop" as const },
      { metric: "b", max: 10, action: "mark" as const },
    ];
    const reader = new BatchReader(resolveRules({ ranges }));
    const of = (a: number, b: number): ReadBatch =>
      reader.read([report("h", { name: "b", value: b }, { name: "a", value: a })], now);
    const flagsOf = (batch: ReadBatch): unknown =>
      decodeSamples(batch.fragments[0]!.bytes).map(({ name, flags }) => [name, flags]);
    for (let round = 0; round < 3; round++) {
      expect(flagsOf(of(1, 1))).toEqual([
        ["a", 0],
        ["b", 0],
      ]);
      expect(flagsOf(of(1, 11))).toEqual([
        ["a", 0],
        ["b", 1],
      ]);
      expect(flagsOf(of(0, 1))).toEqual([
        ["a", 0],
        ["b", 0],
      ]);
      expect(of(11, 1).rejections).toMatchObject([{ sampleIndex: 1, reason: "value_out_of_range" }]);
      expect(of(Number.NaN, 1).rejections).toMatchObject([{ sampleIndex: 1, reason: "value_nan" }]);
      expect(of(1, 1).rejections).toEqual([]);
    }
  });

  it("takes the time of a report from `time`, however often it saw the rest of it", () => {
    const reader = new BatchReader(defaultRules);
    const sent = timed(report("h", { name: "a", value: 1 }));
    const untimed = report("h", { name: "a", value: 1 });
    for (const [one, timestampMs] of [
      [sent, now - 1_500],
      [sent, now - 1_500],
      [withTime(untimed, now - 1_500), now],
      [sent, now - 1_500],
    ] as const) {
      const { fragments, rejections } = reader.read([one], now);
      expect(rejections).toEqual([]);
      expect(fragments.map((fragment) => fragment.timestampMs)).toEqual([timestampMs]);
    }
  });

  it("keeps a stale marker, bit for bit, in a layout that it knows", () => {
    const reader = new BatchReader(defaultRules);
    const sent = report("h", { name: "a", value: 1 });
    const [known] = layoutsOf(reader, sent);
    const stale = Uint8Array.from([2, 0, 0, 0, 0, 0, 0xf0, 0x7f]);
    sent.set(stale, sent.length - 8);
    const { fragments } = reader.read([sent], now);
    expect(fragments[0]!.layout).toBe(known);
    expect(fragments[0]!.bytes.slice(-8)).toEqual(stale);
  });

  it("remembers within its bound, and what comes often though much else comes once", () => {
    const reader = new BatchReader(defaultRules, 60_000);
    const often = report("often", { name: "often", value: 1 });
    let known = 0;
    for (let i = 0; i < 2_000; i++) {
      if (layoutsOf(reader, often)[0] !== undefined) known++;
      layoutsOf(reader, report(`h${i}`, { name: `once_${i}`, value: 1 }));
    }
    expect(known).toBeGreaterThan(1_900);
    // Layouts seen once were all cached until the cache was full, and one in eight after that.
    const newest = Array.from({ length: 100 }, (_, i) =>
      report("h", { name: `once_${1_900 + i}`, value: 1 }),
    );
    const remembered = newest.filter((one) => layoutsOf(reader, one)[0] !== undefined).length;
    expect(remembered).toBeGreaterThan(0);
    expect(remembered).toBeLessThan(60);
  });

  it("does not learn a layout that takes much of the cache, nor any with a cache of size 0", () => {
    const large = report(
      "h",
      ...Array.from({ length: 1_000 }, (_, i) => ({ name: `m${1_000 + i}`, value: 1 })),
    );
    expect(layoutsOf(new BatchReader(defaultRules, 100_000), large, large)).toEqual([undefined, undefined]);
    expect(layoutsOf(new BatchReader(defaultRules), large, large)[1]).toBeDefined();
    const small = report("h", { name: "a", value: 1 });
    expect(layoutsOf(new BatchReader(defaultRules, 0), small, small)).toEqual([undefined, undefined]);
  });

  it.each([
    ["are sorted", { instance: "h", job: "j" }, [false, false, false, false, false]],
    [
      "are not sorted, so that no slot matches",
      { job: "j", instance: "h" },
      [false, false, false, false, true],
    ],
  ])("learns the layout of a repeated scrape only if it has to: its labels %s", (_, labels, expected) => {
    const piece = (...names: string[]) => report("h", ...names.map((name) => ({ name, value: 1, labels })));
    const pieces = [piece("a"), piece("b", "c"), piece("a"), piece("a"), piece("a")];
    const reader = new BatchReader(defaultRules);
    const layouts = pieces.flatMap((one) => layoutsOf(reader, one));
    expect(layouts.map((layout) => layout !== undefined)).toEqual(expected);
  });

  it("learns no layout from history, which repeats a scrape within each batch", () => {
    const scrape = report("h", { name: "a", value: 1, labels: { instance: "h" } });
    const reader = new BatchReader(defaultRules);
    for (let batch = 0; batch < 3; batch++)
      expect(layoutsOf(reader, scrape, scrape)).toEqual([undefined, undefined]);
  });

  it("makes fragments that stay as they are when later reports are read", () => {
    const reader = new BatchReader(defaultRules);
    const reports = Array.from({ length: 3_000 }, (_, i) =>
      report("h", { name: "b", value: i + 1 }, { name: "a", value: -i - 1 }),
    );
    const { fragments } = reader.read(reports, now);
    for (const [i, { bytes }] of fragments.entries()) {
      const samples = ["a", "b"].map((name, k) => ({
        name,
        labels: [],
        kind: 0 as const,
        value: (k === 0 ? -1 : 1) * (i + 1),
        flags: 0,
      }));
      expect(Buffer.compare(bytes, encodeSamples(samples))).toBe(0);
    }
  });
});
