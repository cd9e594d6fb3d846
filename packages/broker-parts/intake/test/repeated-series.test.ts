import { decodeSamples } from "@mon/store";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { seededCount } from "../../../../tools/harness/seeded-count.ts";
import { BatchReader } from "../src/index.ts";
import { mutate, mutations } from "./support/mutations.ts";
import { encodeReport } from "./support/reports.ts";
import { admitted, allRules, contentsOf } from "./support/scrapes.ts";

const now = 1_767_225_600_000;
const seed = Number(process.env.SEED ?? 20261226);

const series = fc.record({
  name: fc.constantFrom("a", "b", "cpu", "cpu_total", "up", "disk.bytes"),
  // The longer paths give a sample a length of two bytes, with a value or also without.
  path: fc.constantFrom("/", "/a", "/b", "p".repeat(88), "p".repeat(200)),
});
const value = fc.oneof(
  { weight: 9, arbitrary: fc.integer({ min: 0, max: 5 }) },
  fc.constantFrom(-0, 1e9, Number.NaN, Number.POSITIVE_INFINITY),
);

/** Scrapes of one host with the same series, of which some are damaged. */
const scrapes = fc.array(series, { minLength: 1, maxLength: 6 }).chain((all) => {
  const values = fc.array(value, { minLength: all.length, maxLength: all.length });
  const changes = fc.oneof({ weight: 5, arbitrary: fc.constant([]) }, mutations);
  return fc.array(fc.tuple(values, changes), { minLength: 3, maxLength: 8 }).map((reports) =>
    reports.map(([ofReport, changed], scrape) => {
      const samples = all.map(({ name, path }, i) => ({
        name,
        value: ofReport[i]!,
        labels: { instance: "h:9100", path },
      }));
      return mutate(encodeReport("h", now - 60_000 + scrape, samples), changed);
    }),
  );
});

describe("scrapes of a batch that repeat their series", () => {
  it("are read and admitted as they are one by one", () => {
    let repeats = 0;
    fc.assert(
      fc.property(scrapes, fc.constantFrom(...allRules), (reports, rules) => {
        const single = new BatchReader(rules, 0);
        const alone = reports.map((report) => contentsOf(single.read([report], now)));
        // Malformed bytes reject the whole batch.
        if (alone.some(({ rejections }) => rejections[0]?.[0] === "malformed")) return;
        const batch = new BatchReader(rules).read(reports, now);
        expect(contentsOf(batch)).toEqual({
          fragments: alone.flatMap(({ fragments }) => fragments),
          rejections: alone.flatMap(({ rejections }) => rejections),
        });
        const anonymous = batch.fragments.map((fragment) => ({ ...fragment, seriesIdentity: undefined }));
        expect(admitted(batch.fragments)).toEqual(admitted(anonymous));
        repeats += batch.fragments.filter(({ seriesIdentity }) => seriesIdentity !== undefined).length;
      }),
      { numRuns: seededCount(300, 5_000), seed },
    );
    expect(repeats).toBeGreaterThan(100);
  });

  it("share an identity when values change to or from 0, but not when a label changes", () => {
    const scrape = (b: number, job: string, i: number): Uint8Array =>
      encodeReport("h", now + i, [
        { name: "b", value: b, labels: { instance: "h:9100", job } },
        { name: "a", value: 1, labels: { instance: "h:9100", job } },
      ]);
    const reports = [scrape(1, "x", 0), scrape(0, "x", 1), scrape(2, "x", 2), scrape(2, "y", 3)];
    const { fragments } = new BatchReader(allRules[0]!).read(reports, now);
    const identity = fragments[1]!.seriesIdentity;
    expect(identity).toBeDefined();
    expect(fragments.slice(2).map(({ seriesIdentity }) => seriesIdentity === identity)).toEqual([
      true,
      false,
    ]);
    expect(decodeSamples(fragments[1]!.bytes).map(({ name, value }) => [name, value])).toEqual([
      ["a", 1],
      ["b", 0],
    ]);
  });
});
