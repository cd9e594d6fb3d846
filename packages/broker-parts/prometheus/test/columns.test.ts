import {
  createCounters,
  Intake,
  type IntakeDeps,
  type IntakeRules,
  type Outcome,
  partsOf,
} from "@mon/intake";
import { blockMs, blockStart, type Fragment, MemoryStore, seriesKey } from "@mon/store";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { encodeWrite, encodeWrite2, type SentSeries } from "../../../../tools/harness/encode-write.ts";
import { HostTables } from "../src/host-tables.ts";
import { ImportTally } from "../src/import/import-tally.ts";
import { Importer } from "../src/import/importer.ts";
import { WriteRequest } from "../src/write-request.ts";

const nowMs = 1_800_000_000_000;
const clock = { now: () => nowMs, setTimeout: () => ({ cancel() {} }) };
const never = new AbortController().signal;
const mayReportFor = (hostId: string): boolean => hostId !== "foreign";
const foreignRules = { nan: "keep", infinite: "keep", exactRepeats: true, behindMs: 10 * blockMs } as const;

interface Setup {
  readonly hasColumns: boolean;
  readonly rules?: Partial<IntakeRules>;
  readonly seriesMax?: number;
  readonly deps?: Partial<IntakeDeps>;
}

async function setUp({ hasColumns, rules, seriesMax = 1_000, deps }: Setup) {
  const store = new MemoryStore({ maxSeriesPerSource: seriesMax });
  await store.open();
  const stored: Fragment[] = [];
  const intake = new Intake(
    {
      store,
      clock,
      allowsColumns: () => hasColumns,
      stored: (some) => stored.push(...some),
      hostExists: async () => true,
      ...deps,
    },
    { rules: { ...foreignRules, ...rules } },
  );
  const counters = createCounters();
  const sender = { protocol: "remote_write" };
  const live = intake.forProtocol({ counters });
  return {
    stored,
    async write(all: readonly SentSeries[], version: 1 | 2 = 1): Promise<Outcome[]> {
      const bytes = (version === 1 ? encodeWrite : encodeWrite2)(all);
      using tables = hasColumns ? new HostTables(bytes) : undefined;
      const outcomes: Outcome[] = [];
      for (const part of new WriteRequest(bytes, version, "sender").parts(rules?.samplesMax, tables))
        outcomes.push(
          "tables" in part
            ? await live.submitTables(part.tables, { mayReportFor, sender })
            : await live.submit(part.reports, { mayReportFor, sender }),
        );
      return outcomes;
    },
    async import(all: readonly SentSeries[]) {
      const history = intake.forProtocol({ rules: { exactTimestamps: true }, isHistory: true });
      const importer = new Importer({
        intake: history,
        describe: () => {},
        bufferBytesMax: 1e7,
        clock,
        draining: never,
      });
      const series = all.map(({ labels, samples }) => ({
        labels: Object.entries(labels),
        timestampsMs: Float64Array.from(samples, ([timestampMs]) => timestampMs),
        values: Float64Array.from(samples, ([, value]) => value),
      }));
      const tally = new ImportTally();
      await importer.run(series, { name: "sender", mayReportFor, assertAllowed: () => {} }, tally, never);
      return [tally.stored, tally.duplicate, tally.rejected];
    },
    /** Returns what was stored, counted and logged. */
    async effects() {
      const content: Record<string, unknown> = {};
      for (const { hostId } of await store.hosts({ limit: 100 }))
        for await (const { startMs, columns } of store.read({ hostId, startMs: 0, endMs: 2 * nowMs }))
          for (const column of columns) content[`${hostId} ${seriesKey(column.series)} ${startMs}`] = column;
      return {
        content,
        counters: { ...counters, batches: 0 },
        logged: new Set(intake.rejected.totals()),
        limited: new Set(intake.limited.recent()),
      };
    },
  };
}

function seriesOf(name: string, firstMs: number, rows: number, stepMs = 60_000): SentSeries {
  const samples = Array.from({ length: rows }, (_, row) => [firstMs + row * stepMs, row] as const);
  return { labels: { __name__: name, instance: "web:9100" }, samples };
}

function withoutSecondValues(all: readonly SentSeries[]): SentSeries[] {
  const values = new Map<string, number>();
  return all.map(({ labels, samples }) => ({
    labels,
    samples: samples.map(([timestampMs, value]) => {
      const key = JSON.stringify([labels, timestampMs]);
      if (!values.has(key)) values.set(key, value);
      return [timestampMs, values.get(key)!] as const;
    }),
  }));
}

const rarely = <T>(usual: T, ...others: T[]) =>
  fc.oneof({ weight: 6, arbitrary: fc.constant(usual) }, fc.constantFrom(...others));

/** Series with common timestamps, which may be too old, too new or repeated. Some have invalid labels or one unusual value. */
const history = fc
  .record({
    firstMs: fc.constantFrom(10.5, 5, 4, 1).map((hours) => nowMs - hours * blockMs),
    repeatsFirst: rarely(false, true),
    series: fc.array(
      fc.record({
        labels: fc.record({
          __name__: fc.constantFrom("a", "b", "c", "dropped", "marked", "x.y"),
          host: rarely("web", "db", "foreign"),
          instance: rarely("web:9100", "", "foreign:9100"),
          note: rarely("", "x".repeat(3_000)),
        }),
        slope: fc.nat(2),
        oddRow: fc.nat(39),
        odd: fc.constantFrom(0, -0, 1e6, Number.NaN, 1 / 0),
      }),
      { minLength: 1, maxLength: 5 },
    ),
  })
  .map(({ firstMs, repeatsFirst, series }) =>
    series.map(({ labels, slope, oddRow, odd }): SentSeries => {
      const samples = Array.from(
        { length: 40 },
        (_, row) => [firstMs + row * 120_000, row === oddRow ? odd : slope * row] as const,
      );
      return { labels, samples: repeatsFirst ? [...samples, [firstMs, 5]] : samples };
    }),
  );
const setups = fc.record({
  seriesMax: fc.constantFrom(2, 1_000),
  rules: fc.constantFrom<Partial<IntakeRules>>(
    {},
    { nan: "reject", infinite: "reject" },
    {
      ranges: [
        { metric: "dropped", max: 100, action: "drop" },
        { metric: "marked", max: 100, action: "mark" },
        { metric: "x_y", max: 100, action: "drop" },
      ],
    },
  ),
});

describe("history that stays columns", () => {
  it.each([1, 2, "import"] as const)("is stored, rejected and counted like its reports (%s)", async (way) => {
    let withColumns = 0;
    await fc.assert(
      fc.asyncProperty(history, setups, async (sent, setup) => {
        // Which of two values an import keeps depends on how its samples are cut into fragments.
        const all = way === "import" ? withoutSecondValues(sent) : sent;
        const results = [];
        for (const hasColumns of [true, false]) {
          const subject = await setUp({ ...setup, hasColumns });
          const response = await (way === "import" ? subject.import(all) : subject.write(all, way));
          results.push({ response, ...(await subject.effects()) });
          withColumns += Number(subject.stored.some(({ columns }) => columns !== undefined));
        }
        expect(results[0]).toEqual(results[1]);
      }),
      { numRuns: 60 },
    );
    expect(withColumns).toBeGreaterThan(5);
  });

  const startMs = blockStart("web", nowMs) - 5 * blockMs;

  it("becomes one fragment for each block, and the host's watcher sees its last row", async () => {
    const seen: number[] = [];
    const received = (some: readonly Fragment[]) => seen.push(...some.map(({ timestampMs }) => timestampMs));
    const { write, stored } = await setUp({ hasColumns: true, deps: { received } });
    await write([seriesOf("b", startMs, 150), seriesOf("a", startMs, 150)]);
    expect(stored.map(({ columns }) => columns?.values.length)).toEqual([120, 120, 60]);
    expect(seen.at(-1)).toBe(startMs + 149 * 60_000);
  });

  it("leaves the last ten minutes as reports", async () => {
    const { write, stored } = await setUp({ hasColumns: true });
    await write([seriesOf("a", nowMs - 600_000, 60, 10_000)]);
    expect(stored.map(({ columns }) => columns)).toEqual(Array(60).fill(undefined));
  });

  it("is not taken for a repeat of other columns with the same first row", async () => {
    const { write, stored } = await setUp({ hasColumns: true });
    for (const rows of [1, 10, 20]) await write([seriesOf("a", startMs, rows)]);
    expect(stored.map(({ columns }) => columns?.values.length)).toEqual([undefined, 10, 20]);
  });

  it("may have very long series, and more series than a batch may have samples", async () => {
    const all = [
      seriesOf("long", startMs, 16_387, 500),
      ...[..."abcde"].map((name) => seriesOf(name, startMs, 9)),
    ];
    const outcomes = await (await setUp({ hasColumns: true, rules: { samplesMax: 2 } })).write(all);
    expect(outcomes.reduce((sum, { samplesStored }) => sum + samplesStored, 0)).toBe(16_387 + 45);
  });

  it("is refused row by row while nothing may be acknowledged (R11)", async () => {
    const { write } = await setUp({
      hasColumns: true,
      rules: { samplesMax: 1 },
      deps: { refusal: () => "removed" },
    });
    const refusals = Array.from({ length: 90 }, (_, reportIndex) => ({ reportIndex, message: "removed" }));
    expect(await write([seriesOf("a", startMs, 90)])).toMatchObject([{ samplesStored: 0, refusals }]);
  });

  it("is cut into bounded parts between blocks", () => {
    const timestampsMs = Float64Array.from({ length: 300 }, (_, row) => startMs + row * 60_000);
    const table = {
      hostId: "web",
      timestampsMs,
      series: new Uint8Array(),
      columns: Array(500).fill(timestampsMs),
    };
    expect(Array.from(partsOf([table]), ({ samples }) => samples)).toEqual([60_000, 60_000, 30_000]);
  });
});
