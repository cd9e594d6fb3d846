import { isDeepStrictEqual } from "node:util";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { ReportSchema } from "@mon/proto";
import { decodeSamples, type Sample, seriesKey } from "@mon/store";
import { compareSeries, encodeSamples } from "@mon/store/internal";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { seededCount } from "../../../../tools/harness/seeded-count.ts";
import { BatchBuffers } from "../src/batch-buffers.ts";
import { quotable } from "../src/check-sample.ts";
import { type CleanedReport, ReportCleaner } from "../src/clean.ts";
import { RangeRules, resolveRules } from "../src/rules.ts";
import { RunScanner } from "../src/scan.ts";
import { millisecondsOf } from "../src/sent-header.ts";
import { MalformedError } from "../src/wire-reader.ts";
import { mutate, mutations } from "./support/mutations.ts";
import { cleanPlainly, type PlainlyCleaned } from "./support/plain-cleaner.ts";
import { arbitraryMessage, arbitraryReport, encodeReport } from "./support/reports.ts";

const now = 1_767_225_600_000;
const seed = Number(process.env.SEED ?? 20261123);
/** More than any report here has. */
const samplesMax = 10_000;
const numRuns = seededCount(2_500, 40_000);
const allRules = [
  {},
  { names: "reject" as const, nan: "keep" as const, infinite: "keep" as const, labelsMax: 1 },
  {
    units: [{ metric: "disk.*", unit: "s" }],
    ranges: [
      { metric: "disk_*", min: 0, max: 1e6, action: "drop" as const },
      { metric: "cpu*", min: -1, max: 100, action: "mark" as const },
    ],
  },
].map((partial) => {
  const rules = resolveRules(partial);
  const ranges = new RangeRules(rules.ranges);
  return { rules, ranges, cleaner: new ReportCleaner(rules, ranges, new BatchBuffers()) };
});

/** Returns the result of `make`, or "malformed" if it throws for malformed bytes. */
function attempt<T>(make: () => T): T | "malformed" {
  try {
    return make();
  } catch (error) {
    expect(error).toBeInstanceOf(MalformedError);
    return "malformed";
  }
}

describe("the slow way", () => {
  it("makes of any bytes what the plain way makes of what protobuf-es reads: the same fragment, the same faults (R2)", () => {
    const changesPerReport = 5;
    const reports = seededCount(1_000, 15_000);
    const changes = fc.array(mutations, { minLength: changesPerReport, maxLength: changesPerReport });
    const told = { cleaned: 0, malformed: 0 };
    fc.assert(
      fc.property(arbitraryMessage(now), changes, fc.constantFrom(...allRules), (report, all, under) => {
        for (const one of all) {
          const bytes = mutate(report, one);
          const result = attempt(() => toldBy(bytes, under.cleaner.clean(bytes, samplesMax)));
          const plain = attempt(() => toldPlainly(cleanPlainly(bytes, under.rules, under.ranges)));
          // `expect` is slower than this comparison, so it is called only on a mismatch.
          if (!isDeepStrictEqual(result, plain)) expect(result).toEqual(plain);
          if (plain === "malformed") told.malformed++;
          else if (plain.places.length > 0) told.cleaned++;
        }
      }),
      { numRuns: reports, seed },
    );
    for (const count of Object.values(told)) expect(count).toBeGreaterThan(reports / 2);
  });

  function toldBy(report: Uint8Array, { header, bytes, places, faults, samplesSent }: CleanedReport) {
    return {
      hostId: quotable(report, header.hostStart, header.hostEnd),
      timestamp: { high: header.timestampHigh, low: header.timestampLow },
      timeMs: header.time && millisecondsOf(header.time),
      faults,
      samplesSent,
      places,
      bytes: Buffer.from(bytes).toString("latin1"),
    };
  }

  function toldPlainly({ samples, ...rest }: PlainlyCleaned): ReturnType<typeof toldBy> {
    const faulty = new Set(rest.faults.map((fault) => fault.sampleIndex));
    const sentPlaces = [...Array(rest.samplesSent).keys()].filter((place) => !faulty.has(place));
    const placeOf = new Map(samples.map((sample, i) => [keyOf(sample), sentPlaces[i]!]));
    const bytes = encodeSamples(samples);
    return {
      ...rest,
      places: decodeSamples(bytes).map((sample) => placeOf.get(keyOf(sample))!),
      bytes: Buffer.from(bytes).toString("latin1"),
    };
  }

  function keyOf({ name, labels }: Sample): string {
    return seriesKey({ name, labels: labels.toSorted((a, b) => (a.name < b.name ? -1 : 1)) });
  }

  it("takes what it has made for what it is, and so does protobuf-es, which refuses texts that are no UTF-8", () => {
    fc.assert(
      fc.property(arbitraryReport(now), mutations, (report, changes) => {
        const { rules, ranges, cleaner } = allRules[0]!;
        const result = attempt(() => cleaner.clean(mutate(report, changes), samplesMax));
        if (result === "malformed" || result.places.length === 0) return;
        const again = Uint8Array.from([...encodeReport("h", now, []), ...result.bytes]);
        if (fromBinary(ReportSchema, again).samples.length !== result.places.length)
          expect.fail("expected protobuf-es to find the samples");
        const second = cleaner.clean(again, samplesMax);
        expect(second.faults).toEqual([]);
        expect(Buffer.compare(second.bytes, result.bytes)).toBe(0);
        // The scanner leaves samples with flags or non-finite values to the slow path.
        const isPlain = decodeSamples(result.bytes).every(
          ({ flags, nan }) => flags === 0 && nan === undefined,
        );
        if (isPlain)
          expect(new RunScanner(rules, ranges).scan(result.bytes, samplesMax)).toBe(result.places.length);
      }),
      { numRuns: numRuns / 2, seed },
    );
  });
});

describe("the byte scan", () => {
  it("judges a sample behind a similar one as it does alone, and knows their order", () => {
    const label = fc.record({
      name: fc.constantFrom("a", "ab", "b", "c", "job", "z".repeat(130), "9"),
      value: fc.constantFrom("1", "10", "2", "x".repeat(12), "y".repeat(140)),
    });
    const edit = fc.tuple(fc.nat(4), fc.nat(1), fc.array(label, { maxLength: 1 }));
    const sorted = fc
      .uniqueArray(label, { selector: ({ name }) => name, maxLength: 4, size: "max" })
      .map((labels) => labels.toSorted((a, b) => (a.name < b.name ? -1 : 1)));
    const rules = resolveRules({ labelsMax: 4 });
    const scanner = new RunScanner(rules, new RangeRules([]));
    const fieldOf = (labels: { name: string; value: string }[]) =>
      toBinary(ReportSchema, create(ReportSchema, { samples: [{ name: "m", labels }] }));
    fc.assert(
      fc.property(sorted, fc.array(edit, { maxLength: 2 }), (labels, edits) => {
        const edited = edits.reduce((all, [at, cut, added]) => all.toSpliced(at, cut, ...added), labels);
        const [first, second] = [fieldOf(labels), fieldOf(edited)];
        const both = Buffer.concat([first, second]);
        const isRegular = scanner.scan(second, 1) === 1;
        scanner.open(both);
        fc.pre(scanner.scanSample(0) > 0);
        if (scanner.scanSample(first.length) < 0) return !isRegular;
        return isRegular && scanner.isAscending === compareSeries(both, 0, first.length) < 0;
      }),
      { numRuns, seed },
    );
  });

  it("calls a run of samples regular only when the plain way finds the same bytes and no fault", () => {
    let regular = 0;
    fc.assert(
      fc.property(arbitraryReport(now), mutations, fc.constantFrom(...allRules), (report, changes, under) => {
        const bytes = mutate(report, changes);
        const start = 2 + report[1]! + 9;
        const run = bytes.subarray(start);
        const samples = new RunScanner(under.rules, under.ranges).scan(run, samplesMax);
        if (samples === 0) return;
        regular++;
        const alone = Uint8Array.from([...encodeReport("h", now, []), ...run]);
        const plain = cleanPlainly(alone, under.rules, under.ranges);
        expect(plain.faults).toEqual([]);
        expect(plain.samplesSent).toBe(samples);
        expect(Buffer.compare(encodeSamples(plain.samples), run)).toBe(0);
      }),
      { numRuns, seed },
    );
    expect(regular).toBeGreaterThan(numRuns / 20);
  });
});
