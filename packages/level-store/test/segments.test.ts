import { readdir, readFile, rm, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import {
  blockMs,
  blockStart,
  type Fragment,
  fragmentFromSamples,
  MemoryStore,
  type MetricStore,
  type SampleSelector,
  selectSamples,
  seriesKey,
} from "@mon/store";
import { backlogOf, levelMax, nextMerge } from "@mon/store-engine/internal";
import { Level } from "level";
import { describe, expect, it } from "vitest";
import { createRandom } from "../../../tools/bench/random.ts";
import { seededCount } from "../../../tools/harness/seeded-count.ts";
import type { LevelStore } from "../src/index.ts";
import { collect, contentsOf, readAll, removePieces, report } from "./contents.ts";
import { openChunkStore, openStore, t0, temporaryDirectory } from "./directory.ts";
import { flipPositions } from "./flip-positions.ts";

const seed = Number(process.env.SEED ?? 1);
const hostIds = ["a", "a.b", "b"];
const always = { startMs: 0, endMs: 2 * t0 };
const stale = { value: Number.NaN, nan: { high: 0x7ff00000, low: 2 } };

/** Forces a flush: a trim flushes the journal if it has expired samples. */
async function flush(store: LevelStore): Promise<void> {
  await store.write([report("expired", 0, { up: 1 })]);
  await store.trim(2 * blockMs);
}

/** A report of an agent, or a part of a scrape. */
function randomReport(random: () => number, timestampMs: number): Fragment {
  const pick = <T>(items: readonly T[]): T => items[Math.floor(random() * items.length)]!;
  const hostId = pick(hostIds);
  const target = pick([{}, { instance: `${hostId}:9100` }, { host_name: hostId, instance: "x", zone: "é" }]);
  const samples = Array.from({ length: 12 }, (_, i) => ({
    name: `m${i % 4}`,
    labels: { ...target, ...(i >= 4 && { cpu: `${i >> 2}`, mode: "idle" }) },
    value: pick([0, -0, i, Math.round(random() * 1e4) / 100, random()]),
    ...(random() < 0.02 && stale),
    ...(random() < 0.02 && { flags: 1 }),
  }));
  return fragmentFromSamples(
    hostId,
    timestampMs,
    random() < 0.5 ? samples : samples.filter(() => random() < 0.6),
  );
}

async function selected(store: MetricStore, selector: SampleSelector) {
  const hosts = await collect(selectSamples(store, selector));
  const runs = hosts.flatMap(({ hostId, runs }) =>
    runs.map(({ series, timestampsMs, values }) => {
      const bits = new BigUint64Array(values.slice().buffer);
      return `${hostId} ${seriesKey(series)} ${timestampsMs.join()} ${bits.join()}`;
    }),
  );
  return { runs: runs.sort(), missing: hosts.flatMap(({ missing }) => missing) };
}

const selectors = [
  [],
  [{ label: "__name__", type: "=", value: "m1" }],
  [{ label: "instance", type: "=~", value: "a.*" }],
  [{ label: "instance", type: "=", value: "x" }],
  [{ label: "instance", type: "=~", value: "b:9100|a:9100|none" }],
  [{ label: "host_name", type: "=~", value: "b|" }],
  [
    { label: "cpu", type: "!=", value: "1" },
    { label: "instance", type: "=", value: "" },
  ],
  [{ label: "__host__", type: "!~", value: "a|b" }],
] as const;

async function segmentFiles(directory: string): Promise<string[]> {
  return (await readdir(join(directory, "segments"))).map((name) => join(directory, "segments", name));
}

/** A closed directory whose samples are all in one segment of many blocks. */
async function withOneSegment(reports = 400) {
  const directory = await temporaryDirectory();
  const store = await openStore(directory);
  const random = createRandom(seed);
  await store.write(
    Array.from({ length: reports }, (_, i) => randomReport(random, t0 + 2 * blockMs + i * 20_000)),
  );
  await store.pack(Number.POSITIVE_INFINITY);
  const { runs } = await selected(store, { range: always });
  await store.close();
  await expect.poll(() => segmentFiles(directory)).toHaveLength(1);
  const [file] = await segmentFiles(directory);
  return { directory, file: file!, runs };
}

it.each(Array.from({ length: seededCount(2, 6) }, (_, i) => seed + i))(
  "equals a store in memory after late and conflicting writes, flushes, merges, hand-overs, trims and restarts (seed %i)",
  async (own) => {
    const random = createRandom(own);
    const model = new MemoryStore();
    await model.open();
    const directory = await temporaryDirectory();
    const deps = { retentionMs: () => 30 * blockMs, options: { maxSliceSamples: 50 } };
    // The first steps write chunks, which are converted later.
    let store = await openChunkStore(directory, deps);
    let trimmedMs = t0;
    for (let step = 0; step < 40; step++) {
      const nowMs = t0 + step * (blockMs / 4);
      const instant = (): number =>
        Math.max(
          trimmedMs,
          nowMs - (random() < 0.2 ? Math.floor(random() * 8) * (blockMs / 4) : -Math.floor(random() * 4)),
        );
      const fragments = Array.from({ length: 8 }, () => randomReport(random, instant())).filter(
        ({ bytes }) => bytes.length > 0,
      );
      await Promise.all([store.write(fragments), model.write(fragments)]);
      if (random() < 0.6) await flush(store);
      if (random() < 0.2) await store.pack(nowMs);
      if (step === 30) {
        trimmedMs = t0 + 4 * blockMs;
        await Promise.all([store.trim(trimmedMs), model.trim(trimmedMs)]);
      }
      if (step > 5 && random() < 0.25) {
        // A partition goes to another broker, and comes back.
        const partitions = await collect(store.partitions());
        const partition = partitions.at(-1 - Math.floor(random() * 6))!;
        await flush(store);
        await store.pack(Number.NEGATIVE_INFINITY);
        const pieces = await collect(store.pieces(partition));
        expect(await removePieces(store, partition, pieces)).toMatchObject({ left: 0 });
        expect(await collect(store.partitions())).toEqual(partitions.filter((one) => one !== partition));
        await store.addPieces(partition, pieces);
      }
      if (step === 5 || (step > 5 && random() < 0.1)) {
        await store.close();
        store = await openStore(directory, deps);
      }
      const range = {
        startMs: Math.max(trimmedMs, nowMs - Math.floor(random() * 5 * blockMs)),
        endMs: nowMs + 1,
      };
      const selector = { range, matchers: selectors[step % selectors.length]! };
      expect(await selected(store, selector), `step ${step}`).toEqual(await selected(model, selector));
      if (step % 8 < 7) continue;
      for (const hostId of hostIds)
        expect(await readAll(store, hostId)).toEqual(await readAll(model, hostId));
      expect(await collect(store.partitions())).toEqual(await collect(model.partitions()));
    }
    await store.pack(Number.POSITIVE_INFINITY);
    const everything = { range: { ...always, startMs: trimmedMs } };
    expect(await selected(store, everything)).toEqual(await selected(model, everything));
    expect(await store.stats()).toMatchObject({ damage: [], segments: { backlog: 0, isConverting: false } });
  },
);

it("reads dense series, and series that each have their own timestamps, after merges", async () => {
  const store = await openStore(await temporaryDirectory());
  const model = new MemoryStore();
  await model.open();
  for (let part = 0; part < 4; part++) {
    const fragments = Array.from({ length: 1_000 }, (_, i) =>
      report("h", t0 + (1_000 * part + i) * 3_001, { dense: Math.sin(i), [`own_${i % 100}`]: i }),
    );
    await Promise.all([store.write(fragments), model.write(fragments)]);
    await flush(store);
  }
  await store.pack(Number.POSITIVE_INFINITY);
  for (const range of [always, { startMs: t0 + 2 * blockMs, endMs: t0 + 2.1 * blockMs }])
    expect(await selected(store, { range })).toEqual(await selected(model, { range }));
});

it("gives a partition the same name on two brokers, however each has flushed and merged it", async () => {
  const random = createRandom(seed);
  const partition = { hostId: "a", blockStartMs: blockStart("a", t0) };
  const fragments = Array.from({ length: 60 }, (_, i) =>
    randomReport(random, partition.blockStartMs + i * 1_000),
  );
  const [first, second] = [
    await openStore(await temporaryDirectory()),
    await openStore(await temporaryDirectory()),
  ];
  await first.write(fragments);
  await flush(first);
  for (let end = 60; end > 0; end -= 10) {
    await second.write(fragments.slice(end - 10, end));
    await flush(second);
  }
  const pieces = await collect(first.pieces(partition));
  expect(pieces.map(({ kind }) => kind)).toEqual(["packed"]);
  expect(await collect(second.pieces(partition))).toEqual(pieces);
});

it("keeps a partition whole when a sample has come since its pieces were named (R24)", async () => {
  const store = await openStore(await temporaryDirectory());
  const partition = { hostId: "h", blockStartMs: blockStart("h", t0) };
  await store.write([report("h", t0, { up: 1 })]);
  await flush(store);
  const named = await collect(store.pieces(partition));
  await store.write([report("h", t0, { late: 1 })]);
  await flush(store);
  expect(await removePieces(store, partition, named)).toEqual({ removed: 0, left: 1 });
  expect((await readAll(store, "h")).points).toHaveLength(2);
});

it("keeps the files of a merge until the query that reads them has ended", async () => {
  const directory = await temporaryDirectory();
  const store = await openStore(directory);
  for (let i = 0; i < 2; i++) {
    await store.write([0, 1].map((hour) => report("h", t0 + (2 + hour) * blockMs + i, { up: i })));
    await flush(store);
  }
  const reading = store.read({ hostId: "h", ...always });
  await reading.next();
  await store.pack(Number.POSITIVE_INFINITY);
  await expect.poll(() => segmentFiles(directory)).toHaveLength(3);
  expect((await collect(reading)).flatMap(({ columns }) => [...columns[0]!.values])).toEqual([0, 1]);
  await expect.poll(() => segmentFiles(directory)).toHaveLength(1);
});

it("empties the journal when a burst of writes has ended", async () => {
  let nowMs = t0;
  const directory = await temporaryDirectory();
  const store = await openStore(directory, { now: () => nowMs, options: { generationBytes: 20_000 } });
  const random = createRandom(seed);
  for (let i = 0; i < 200; i++) await store.write([randomReport(random, t0 + i)]);
  const journalBytes = async (): Promise<number> => {
    const names = await readdir(join(directory, "journal"));
    return Buffer.concat(await Promise.all(names.map((name) => readFile(join(directory, "journal", name)))))
      .length;
  };
  await store.pack(0);
  expect(await journalBytes()).toBeGreaterThan(20_000);
  const before = await contentsOf(store, hostIds);
  nowMs += 30_000;
  await store.pack(0);
  expect(await journalBytes()).toBe(0);
  await store.close();
  const again = await openStore(directory);
  expect(await contentsOf(again, hostIds)).toEqual(before);
  expect((await again.stats()).damage).toEqual([]);
});

describe("a damaged segment", () => {
  async function damagedAnswer(store: LevelStore, truth: readonly string[]) {
    const { runs, missing } = await selected(store, { range: always });
    expect(runs.filter((run) => !truth.includes(run))).toEqual([]);
    if (runs.length < truth.length)
      expect(missing).toEqual([expect.stringMatching(/^segments\/.* may be missing$/)]);
    return runs.length;
  }

  it("is never returned as data, wherever a bit is flipped, and a verification finds it (P7)", async () => {
    const { directory, file, runs } = await withOneSegment();
    const sound = await readFile(file);
    const served = new Set<number>();
    for (const at of await flipPositions(file, seededCount(8, 300), seed)) {
      await writeFile(file, sound.with(at, sound[at]! ^ (1 << (at % 8))));
      const store = await openStore(directory, { wait: async () => {} });
      served.add(await damagedAnswer(store, runs));
      expect((await store.verify()).damage, `byte ${at}`).toHaveLength(1);
      await store.close();
    }
    // A damaged block loses some series, and a damaged copy of the directory loses none.
    expect(served).toContain(runs.length);
    expect([...served].some((count) => count > 0 && count < runs.length)).toBe(true);
  });

  it.each([
    ["truncated", (file: string) => truncate(file, 500)],
    ["missing", (file: string) => rm(file)],
  ])("that is %s is named, is not merged away, and leaves the other samples", async (_, damage) => {
    const { directory, file, runs } = await withOneSegment(30);
    const sound = await readFile(file);
    await damage(file);
    const store = await openStore(directory);
    for (let i = 0; i < 5; i++) {
      await store.write([report("c", t0 + 3 * blockMs + i, { up: 1 })]);
      await store.pack(Number.POSITIVE_INFINITY);
    }
    const answer = await selected(store, { range: always });
    expect(answer).toEqual({
      runs: [expect.stringMatching(/^c up/)],
      missing: [expect.stringMatching(/^segments\//)],
    });
    expect((await readAll(store, "a")).missing).toEqual(answer.missing);
    expect((await store.stats()).damage).toEqual(expect.arrayContaining(answer.missing));
    await store.close();
    await writeFile(file, sound);
    expect((await selected(await openStore(directory), { range: always })).runs).toHaveLength(
      runs.length + 1,
    );
  });
});

it("deletes a file that the list lacks, unless LevelDB has lost records", async () => {
  const { directory, file, runs } = await withOneSegment(30);
  await writeFile(join(directory, "segments", "00000099_0.seg"), "half of a merge");
  await (await openStore(directory)).close();
  expect(await segmentFiles(directory)).toEqual([file]);

  const level = new Level<Buffer, Buffer>(directory, { keyEncoding: "buffer", valueEncoding: "buffer" });
  for (const [key, value] of await level.iterator({ gte: Buffer.from("g"), lt: Buffer.from("m") }).all())
    await (key[0] === "g".charCodeAt(0) ? level.put(key, value.fill(0, 0, 4)) : level.del(key));
  await level.close();
  for (let open = 0; open < 2; open++) {
    const store = await openStore(directory);
    expect((await selected(store, { range: always })).runs).toEqual(runs);
    expect((await store.stats()).series).toBe(runs.length);
    await store.close();
  }
});

it("gives no merge more targets than fit into memory, however many hosts come and go", () => {
  const targetsMax = 10_000;
  const segment = (targets: number, level: number) => ({
    info: {
      name: "",
      startHour: 0,
      hours: 24,
      level,
      bytes: targets,
      partitions: targets,
      trailerBytes: 0,
      summary: { targets, minMs: 0, maxMs: 0 },
    },
    removedPartitions: 0,
  });
  let segments = Array.from({ length: 203 }, () => segment(1_000, 0));
  for (
    let plan = nextMerge(segments, Number.POSITIVE_INFINITY, targetsMax);
    plan;
    plan = nextMerge(segments, Number.POSITIVE_INFINITY, targetsMax)
  ) {
    const { inputs, level } = plan;
    const targets = inputs.reduce((sum, { info }) => sum + info.summary.targets, 0);
    expect(targets).toBeLessThanOrEqual(targetsMax);
    segments = [...segments.filter((one) => !inputs.includes(one)), segment(targets, level)];
  }
  expect(segments).toHaveLength(21);
  expect(backlogOf(segments, targetsMax)).toBe(0);
});

it("plans no merge whose inputs exceed the size limit of a segment", () => {
  const window = { name: "", startHour: 0, hours: 24, level: 0, partitions: 1, trailerBytes: 0 };
  const sized = (count: number, bytes: number) =>
    Array.from({ length: count }, () => ({ info: { ...window, bytes }, removedPartitions: 0 }));
  expect(nextMerge(sized(16, 100), Number.POSITIVE_INFINITY, 1, 1_000)?.inputs).toHaveLength(10);
  expect(nextMerge(sized(16, 300), Number.POSITIVE_INFINITY, 1, 1_000)).toBeUndefined();
  expect(backlogOf(sized(16, 300), 1, 1_000)).toBe(0);
});

it("does not open a segment for a query of other times in its window", async () => {
  const { directory, file } = await withOneSegment();
  await truncate(file, 0);
  await using store = await openStore(directory);
  await store.pack(0);
  const later = { startMs: t0 + 5 * blockMs, endMs: t0 + 6 * blockMs };
  expect(await selected(store, { range: later })).toEqual({ runs: [], missing: [] });
  expect((await selected(store, { range: always })).missing).toHaveLength(1);
});

it("rewrites a sample at most four times and keeps few segments, also under a trickle of late samples", () => {
  const segment = (bytes: number, level: number) => ({
    info: { name: "", startHour: 0, hours: 24, level, bytes, partitions: 1, trailerBytes: 0 },
    removedPartitions: 0,
  });
  let segments: ReturnType<typeof segment>[] = [];
  let rewrittenBytes = 0;
  for (let flush = 0; flush < 600; flush++) {
    const isLate = flush >= 300;
    segments.push(segment(isLate ? 1 : 1_000, 0));
    const closedBeforeMs = flush >= 299 ? Number.POSITIVE_INFINITY : 0;
    for (
      let plan = nextMerge(segments, closedBeforeMs, 1);
      plan;
      plan = nextMerge(segments, closedBeforeMs, 1)
    ) {
      const { inputs, level } = plan;
      const bytes = inputs.reduce((sum, { info }) => sum + info.bytes, 0);
      expect(level).toBe(1 + Math.max(...inputs.map(({ info }) => info.level)));
      expect(level).toBeLessThanOrEqual(levelMax);
      if (isLate) expect(bytes).toBeLessThan(1_000);
      segments = [...segments.filter((one) => !inputs.includes(one)), segment(bytes, level)];
      rewrittenBytes += bytes;
    }
    expect(backlogOf(segments, 1)).toBe(0);
    expect(segments.length).toBeLessThan(20);
  }
  expect(rewrittenBytes).toBeLessThanOrEqual(4 * 300_300);
});

it("keeps few segments of a window that has ended while a long import fills it", () => {
  const segment = (bytes: number, level: number) => ({
    info: { name: "", startHour: 0, hours: 24, level, bytes, partitions: 1, trailerBytes: 0 },
    removedPartitions: 0,
  });
  const flushes = 200;
  let segments: ReturnType<typeof segment>[] = [];
  let rewrittenBytes = 0;
  for (let flush = 1; flush <= flushes; flush++) {
    segments.push(segment(1_000, 0));
    // The store is packed after every third flush.
    const next = () => nextMerge(segments, flush % 3 === 0 ? Number.POSITIVE_INFINITY : 0, 1);
    for (let plan = next(); plan; plan = next()) {
      const { inputs, level } = plan;
      const bytes = inputs.reduce((sum, { info }) => sum + info.bytes, 0);
      segments = [...segments.filter((one) => !inputs.includes(one)), segment(bytes, level)];
      rewrittenBytes += bytes;
    }
    expect(segments.filter(({ info }) => info.level === levelMax).length).toBeLessThanOrEqual(3);
  }
  expect(rewrittenBytes / (1_000 * flushes)).toBeLessThan(7);
});
