import { hostIdFromAddress } from "@mon/base/internal";
import { Intake, type IntakeDeps } from "@mon/intake";
import { type Fragment, fragmentFromSamples, fragmentId, MemoryStore, seriesKey } from "@mon/store";
import fc from "fast-check";
import { expect, it, vi } from "vitest";
import { encodeWrite, type SentSeries } from "../../../../tools/harness/encode-write.ts";
import { waiting } from "../../../../tools/harness/waiting.ts";
import type { SeriesSamples } from "../src/formats.ts";
import { ImportTally } from "../src/import/import-tally.ts";
import { type ImportCaller, Importer } from "../src/import/importer.ts";
import { WriteRequest } from "../src/write-request.ts";

const nowMs = 1_800_000_000_000;
const rules = {
  nan: "keep",
  infinite: "keep",
  utf8Names: true,
  exactRepeats: true,
  exactTimestamps: true,
  samplesMax: 1_000_000,
} as const;
const caller = { name: "token:1", mayReportFor: undefined, assertAllowed: () => {} };
const never = new AbortController().signal;
const stopped = { now: () => nowMs, setTimeout: () => ({ cancel() {} }) };
/** A clock whose timers fire at once. */
const hurried = {
  now: () => nowMs,
  setTimeout(callback: () => void) {
    queueMicrotask(callback);
    return { cancel() {} };
  },
};

async function setUp({
  bufferBytesMax = 1e6,
  ...deps
}: Partial<IntakeDeps> & { bufferBytesMax?: number } = {}) {
  const store = new MemoryStore();
  await store.open();
  const intake = new Intake({ store, clock: stopped, ...deps });
  const history = intake.forProtocol({ rules, isHistory: true });
  const runWith = (entry: typeof history) => {
    const importer = new Importer({
      intake: entry,
      describe: () => {},
      bufferBytesMax,
      clock: hurried,
      draining: never,
    });
    return async (series: Iterable<SeriesSamples>, sender: ImportCaller = caller): Promise<ImportTally> => {
      const tally = new ImportTally();
      await importer.run(series, sender, tally, never);
      return tally;
    };
  };
  return {
    store,
    intake,
    run: runWith(history),
    dryRun: runWith(intake.forProtocol({ rules, isHistory: true, isDryRun: true })),
  };
}

function samplesOf({ labels, samples }: SentSeries): SeriesSamples {
  return {
    labels: Object.entries(labels),
    timestampsMs: Float64Array.from(samples, ([timestampMs]) => timestampMs),
    values: Float64Array.from(samples, ([, value]) => value),
  };
}

/** A series of the host `a` with a sample in each of the last seconds. */
function seriesOf(name: string, seconds: number): SeriesSamples {
  const samples = Array.from({ length: seconds }, (_, i) => [nowMs - 1_000 * i, i] as const);
  return samplesOf({ labels: { __name__: name, instance: "a:9100" }, samples });
}

async function contentOf(store: MemoryStore): Promise<unknown[]> {
  const content = [];
  for (const { hostId } of await store.hosts({ limit: 100 }))
    for await (const { columns } of store.read({ hostId, startMs: 0, endMs: nowMs }))
      content.push(
        ...columns.map(
          ({ series, timestampsMs, values }) => `${hostId} ${seriesKey(series)} ${timestampsMs} ${values}`,
        ),
      );
  return content.sort();
}

it("stores the same series for the same hosts as remote write, whatever the size of its buffer", async () => {
  const value = fc.constantFrom("", "a", "b:9100", "http://c/x", "é");
  const labels = fc.record(
    {
      __name__: fc.constantFrom("up", "x.y", "z"),
      instance: value,
      job: value,
      host: value,
      host_name: value,
      Zone: value,
    },
    { requiredKeys: ["__name__"] },
  );
  const sample = fc.nat(4).map((i) => [nowMs - i, [0, -0, 1.5, Number.NaN, 1 / 0][i]!] as const);
  const sent = fc.array(fc.record({ labels, samples: fc.array(sample, { maxLength: 4 }) }), {
    maxLength: 20,
  });
  await fc.assert(
    fc.asyncProperty(sent, fc.constantFrom(1, 2_000, 1e6), async (all, bufferBytesMax) => {
      const [imported, written] = [await setUp({ bufferBytesMax }), await setUp()];
      const { submit } = written.intake.forProtocol({ rules: rules });
      // Each sample is a request of its own, because these rules reject a series that a report repeats.
      for (const one of all.flatMap(({ labels, samples }) =>
        samples.map((sample) => ({ labels, samples: [sample] })),
      ))
        for (const part of new WriteRequest(encodeWrite([one]), 1, hostIdFromAddress(caller.name)).parts())
          await submit(part.reports);
      const tally = await imported.run(all.map(samplesOf));
      expect([tally.stored + tally.duplicate, tally.rejected]).toEqual([
        all.flatMap(({ samples }) => samples).length,
        [],
      ]);
      expect(await contentOf(imported.store)).toEqual(await contentOf(written.store));
    }),
    { numRuns: 60 },
  );
});

it("counts each sample once, as stored, duplicate or rejected, and a dry run counts the same", async () => {
  const labels = fc.record({
    __name__: fc.constantFrom("a", "b"),
    instance: fc.constantFrom("web", "db"),
    note: fc.constantFrom("", "x".repeat(3_000)),
  });
  const sample = fc.tuple(fc.constantFrom(nowMs / 2, nowMs - 2, nowMs - 1, nowMs), fc.constant(2));
  const sent = fc.array(fc.record({ labels, samples: fc.array(sample, { maxLength: 4 }) }), {
    minLength: 10,
  });
  const sender = { ...caller, mayReportFor: (hostId: string) => hostId === "web" };
  await fc.assert(
    fc.asyncProperty(sent, async (all) => {
      const { run, dryRun, store } = await setUp();
      const read = all.flatMap(({ labels, samples }) => samples.map(([atMs]) => ({ ...labels, atMs })));
      const valid = read.filter(
        ({ instance, note, atMs }) => instance === "web" && note === "" && atMs > nowMs / 2,
      );
      const distinct = new Set(valid.map((one) => JSON.stringify(one))).size;
      for (const importing of [dryRun, run]) {
        expect(await contentOf(store)).toEqual([]);
        const { stored, duplicate, rejected } = await importing(all.map(samplesOf), sender);
        expect([stored, duplicate, rejected.reduce((sum, { samples }) => sum + samples, 0)]).toEqual([
          distinct,
          valid.length - distinct,
          read.length - valid.length,
        ]);
      }
    }),
    { numRuns: 60 },
  );
});

it("rejects a second value in the same input, and in a later one (R4)", async () => {
  const { run, store } = await setUp();
  const sent = (...values: number[]) =>
    values.map((value) =>
      samplesOf({ labels: { __name__: "a", instance: "web" }, samples: [[nowMs, value]] }),
    );
  expect(await run(sent(215, 215, 2_150))).toMatchObject({
    stored: 1,
    duplicate: 1,
    rejected: [{ reason: "value_conflict", samples: 1 }],
  });
  expect(await run(sent(21.5))).toMatchObject({ stored: 0, rejected: [{ reason: "value_conflict" }] });
  expect(await contentOf(store)).toEqual([`web a{instance="web"} ${nowMs} 215`]);
});

it.each([
  [nowMs / 1_000, "timestamp_too_old"],
  [0, "timestamp_too_old"],
  [-86_400_000, "timestamp_too_old"],
  [nowMs * 1_000, "timestamp_too_new"],
])("does not read the timestamp %i in another unit", async (timestampMs, reason) => {
  const { run } = await setUp();
  const { rejected } = await run([samplesOf({ labels: { __name__: "a" }, samples: [[timestampMs, 1]] })]);
  const example = expect.stringContaining(`got ${new Date(timestampMs).toISOString()}`);
  expect(rejected).toEqual([{ reason, samples: 1, oldestMs: timestampMs, example }]);
});

it("gathers the series of a host into one report for each instant", async () => {
  const fragments: number[] = [];
  const { run } = await setUp({ stored: (some) => fragments.push(some.length) });
  await run([seriesOf("b", 50), seriesOf("a", 50), seriesOf("c", 50)]);
  expect(fragments).toEqual([50]);
});

it("gives fragments their canonical bytes and ids, also where values change to and from zero", async () => {
  const fragments: Fragment[] = [];
  const { run } = await setUp({
    stored: (some) => fragments.push(...some.map((one) => ({ ...one, bytes: Uint8Array.from(one.bytes) }))),
  });
  const valueAt = (series: number, second: number): number =>
    series % 3 === 0 ? series : (series * second) % 7;
  const names = Array.from({ length: 50 }, (_, series) => `metric_${series}`);
  const seconds = Array.from({ length: 20 }, (_, second) => second);
  await run(
    names.map((name, series) =>
      samplesOf({
        labels: { __name__: name, instance: "a" },
        samples: seconds.map((second) => [nowMs + second, valueAt(series, second)]),
      }),
    ),
  );
  const expected = seconds.map((second) =>
    fragmentFromSamples(
      "a",
      nowMs + second,
      names.map((name, series) => ({ name, labels: { instance: "a" }, value: valueAt(series, second) })),
    ),
  );
  const identity = (fragment: Fragment): string =>
    `${fragmentId(fragment)} ${Buffer.from(fragment.bytes).toString("hex")}`;
  expect(fragments.map(identity)).toEqual(expected.map(identity));
});

it("counts rejected samples by reason, and says which retention keeps the old ones", async () => {
  const { run } = await setUp();
  const old = [30.5, 10, 1].map((days) => [nowMs - days * 86_400_000, 1] as const);
  const tally = await run([
    samplesOf({ labels: { __name__: "a" }, samples: old }),
    samplesOf({ labels: { __name__: "b" }, samples: old }),
    samplesOf({ labels: { __name__: "c", long: "x".repeat(3_000) }, samples: [[nowMs, 1]] }),
  ]);
  expect(tally.stored).toBe(2);
  expect(tally.problems(nowMs)).toEqual([
    expect.stringMatching(
      /^4 samples were rejected for being older than the retention.*store\.retentionMs=32d$/,
    ),
    expect.stringMatching(/^1 sample was rejected \(label_value_invalid\), such as c of token: /),
  ]);
});

it("is no sign of life, tells nothing about clocks, and is left out of the counters that alerts use", async () => {
  const [received, receivedHistory, heard] = [vi.fn(), vi.fn(), vi.fn()];
  const { run, intake } = await setUp({
    received,
    receivedHistory,
    judge: { heard, ageClockMs: nowMs, behind: undefined },
  });
  await run([seriesOf("a", 3), samplesOf({ labels: { __name__: "old" }, samples: [[nowMs / 2, 1]] })]);
  expect([received, heard, receivedHistory].map(({ mock }) => mock.calls.length)).toEqual([0, 0, 1]);
  expect(intake.counters).toMatchObject({ samples: 0, rejections: new Map() });
});

it("retries what the store refuses, and fails when it keeps refusing", async () => {
  let refusals = 3;
  const write = async (fragments: readonly Fragment[]) =>
    refusals-- > 0
      ? fragments.map(() => ({ status: "retry", reason: "the disk is full", retryDelayMs: 1 }) as const)
      : fragments.map(() => ({ status: "stored", durability: "fsync", copies: 1 }) as const);
  const { run } = await setUp({ store: { writesColumns: false, write } });
  expect((await run([seriesOf("a", 3)])).stored).toBe(3);
  refusals = Number.POSITIVE_INFINITY;
  await expect(run([seriesOf("a", 3)])).rejects.toThrow("the disk is full");
});

it("stops reading while the store is busy, so that a live report waits behind a few MiB at most", async () => {
  const gate = Promise.withResolvers<void>();
  let bytesBefore = 0;
  let hasLive = false;
  const write = async (fragments: readonly Fragment[]) => {
    for (const { hostId, bytes } of fragments) {
      hasLive ||= hostId === "live";
      if (!hasLive) bytesBefore += bytes.length;
    }
    await gate.promise;
    return fragments.map(() => ({ status: "stored", durability: "fsync", copies: 1 }) as const);
  };
  const { run, intake } = await setUp({ store: { writesColumns: false, write } });
  let read = 0;
  const importing = run(
    (function* () {
      for (; read < 300; read++) yield seriesOf(`metric_${read}_${"x".repeat(600)}`, 1_000);
    })(),
  );
  await vi.waitFor(() => expect(intake.queued).toBeGreaterThan(0), waiting);
  const live = intake.native.submit([
    { hostId: "live", timestampMs: nowMs, samples: [{ name: "up", value: 1 }] },
  ]);
  expect(read).toBeLessThan(150);
  gate.resolve();
  expect([(await live).samplesStored, (await importing).stored]).toEqual([1, 300_000]);
  expect(bytesBefore).toBeLessThanOrEqual(4 * 1_048_576);
});
