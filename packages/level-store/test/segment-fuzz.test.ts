import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { blockMs, fragmentFromSamples, seriesKey } from "@mon/store";
import { type Reduction, reductionKinds } from "@mon/store/internal";
import {
  checksumBytes,
  checksumOf,
  compressIndex,
  createCaches,
  type DirectoryRecord,
  decompressIndex,
  FolderBlobs,
  Head,
  Segment,
  SegmentFile,
  type SegmentList,
  type Span,
  selectSeries,
} from "@mon/store-engine/internal";
import { expect, it } from "vitest";
import { createRandom } from "../../../tools/bench/random.ts";
import { seededCount } from "../../../tools/harness/seeded-count.ts";
import { collect } from "./contents.ts";
import { openStore, t0, temporaryDirectory } from "./directory.ts";

const rounds = seededCount(150, 800);
const seed = Number(process.env.SEED ?? 1);

/** A sound segment, and a way to read other bytes in its place. */
async function fixture(random: () => number) {
  const directory = await temporaryDirectory();
  const store = await openStore(directory);
  await store.write(
    Array.from({ length: 810 }, (_, scrape) => {
      const samples = Array.from({ length: 8 }, (_, i) => ({
        name: `m${i % 4}`,
        labels: { instance: `${scrape % 3}`, cpu: `${i >> 2}` },
        value: [i, scrape, Math.round(random() * 1e4) / 100, random()][i % 4]!,
        flags: random() < 0.01 ? 1 : 0,
      }));
      const present = samples.filter((_, i) => i < 6 || random() < 0.7);
      return fragmentFromSamples(`h${scrape % 3}`, t0 + 2 * blockMs + scrape * 13_000, present);
    }),
  );
  await store.pack(Number.POSITIVE_INFINITY);
  await store.close();
  const folder = join(directory, "segments");
  const [name] = (await readdir(folder)) as [string];
  const sound = await readFile(join(folder, name));
  const info = await SegmentFile.describe(new FolderBlobs(folder), name);
  const file = new SegmentFile(new FolderBlobs(folder), info, createCaches(0, 0));
  const { groups, times } = await file.directory();
  const blocks = [
    ...times.fileBlocks,
    ...(await file.groups(groups)).flatMap((group) => group!.layout.fileBlocks),
  ];

  async function read(bytes: Uint8Array, listed = info, reduction?: Reduction) {
    await writeFile(join(folder, name), bytes);
    const segments = [new Segment(new SegmentFile(new FolderBlobs(folder), listed, createCaches(0, 0)))];
    const list = { pin: () => ({ segments, [Symbol.dispose]() {} }) } as unknown as SegmentList;
    const deps = { segments: list, head: new Head([]), losses: [], noteUnreadable() {} };
    const hosts = await collect(selectSeries(deps, { range: { startMs: 0, endMs: 2 * t0 }, reduction }));
    return { runs: hosts.flatMap(({ runs }) => runs), missing: hosts.flatMap(({ missing }) => missing) };
  }
  return { folder, sound, info, blocks, trailer: file.trailers[0]!, read };
}

it("decodes an index once for concurrent reads", async () => {
  const { folder, info } = await fixture(createRandom(seed));
  const file = new SegmentFile(new FolderBlobs(folder), info, createCaches(0, 2 ** 20));
  const { groups } = await file.directory();
  const [[first], [second]] = await Promise.all([file.groups(groups), file.groups(groups)]);
  expect(first).toBeDefined();
  expect(second).toBe(first);
});

/** Overwrites, zeroes, repeats or cuts off some bytes. */
function mutated(bytes: Uint8Array, random: () => number): Buffer {
  const below = (limit: number): number => Math.floor(random() * limit);
  const copy = Buffer.from(bytes);
  const at = below(copy.length);
  const end = Math.min(copy.length, at + 1 + below(2 ** below(8)));
  switch (below(5)) {
    case 0:
      return copy.subarray(0, at);
    case 1:
      return copy.fill(below(2) * 0xff, at, end);
    case 2:
      return copy.copyWithin(below(copy.length), at, end);
    default:
      for (let left = 1 + below(3); left > 0; left--) copy[below(copy.length)] = below(256);
      return copy;
  }
}

function sealed(content: Uint8Array, at: number): Buffer {
  const checksum = Buffer.alloc(checksumBytes);
  checksum.writeUInt32LE(checksumOf(content, at));
  return Buffer.concat([content, checksum]);
}

it("never returns a damaged part of a segment as data, and names what it leaves out (P7)", async () => {
  const random = createRandom(seed);
  const { sound, read } = await fixture(random);
  const samplesOf = ({ runs }: Awaited<ReturnType<typeof read>>): string[] =>
    runs.flatMap(({ series, timestampsMs, values }) => {
      const key = seriesKey(series);
      return Array.from(values, (value, i) => `${key} ${timestampsMs[i]} ${value}`);
    });
  const truth = new Set(samplesOf(await read(sound)));
  let partial = 0;
  for (let round = 0; round < rounds; round++) {
    const answer = await read(mutated(sound, random));
    const samples = samplesOf(answer);
    const hint = `SEED=${seed}, round ${round}`;
    expect(
      samples.filter((sample) => !truth.has(sample)),
      hint,
    ).toEqual([]);
    if (samples.length < truth.size) expect(answer.missing, hint).not.toEqual([]);
    if (samples.length > 0 && samples.length < truth.size) partial++;
  }
  expect(partial).toBeGreaterThan(0);
});

it("answers or reports an error when pages, indexes or the directory are malformed under valid checksums", async () => {
  const random = createRandom(seed);
  const { sound, info, blocks, trailer, read } = await fixture(random);
  const pick = <T>(items: readonly T[]): T => items[Math.floor(random() * items.length)]!;
  const bytesOf = ({ at, size }: Span): Buffer => sound.subarray(at, at + size);
  const soundDirectory = decompressIndex(bytesOf(trailer).subarray(0, -4));
  const outcomes = new Set<string>();
  for (let round = 0; round < rounds; round++) {
    let body = Buffer.from(sound.subarray(0, trailer.at));
    let directory = soundDirectory;
    if (round % 3 === 0) {
      const block = pick(blocks);
      body.set(mutated(bytesOf(block), random), block.at);
      body.set(sealed(body.subarray(block.at, block.at + block.size - checksumBytes), block.at), block.at);
    } else if (round % 3 === 1) {
      const record: DirectoryRecord = JSON.parse(directory.toString());
      const group = pick(record.groups);
      const index = sealed(compressIndex(mutated(decompressIndex(bytesOf(group)), random)), body.length);
      Object.assign(group, { at: body.length, size: index.length });
      body = Buffer.concat([body, index]);
      directory = Buffer.from(JSON.stringify(record));
    } else if (random() < 0.3) directory = mutated(directory, random);
    else {
      // Most changes of bytes only break the JSON, so its values are changed too.
      const odd = [-1, 0, 0.5, 31, 2 ** 31, 2 ** 53, "", null, []];
      directory = Buffer.from(
        JSON.stringify(JSON.parse(directory.toString()), (_, value) => (random() < 0.03 ? pick(odd) : value)),
      );
    }
    const compressed = compressIndex(directory);
    const content = Buffer.concat([compressed, Buffer.from(Uint32Array.of(compressed.length).buffer)]);
    const trailerBytes = content.length + checksumBytes;
    const bytes = Buffer.concat([
      body,
      sealed(content, body.length),
      sealed(content, body.length + trailerBytes),
    ]);
    const hint = `SEED=${seed}, round ${round}`;
    try {
      const reduction =
        round % 2 === 0
          ? { keep: pick(reductionKinds), endMs: t0, stepMs: 2 * blockMs, rangeMs: 300_000 }
          : undefined;
      const { runs, missing } = await read(bytes, { ...info, bytes: bytes.length, trailerBytes }, reduction);
      for (const { timestampsMs, values } of runs) expect(values.length, hint).toBe(timestampsMs.length);
      outcomes.add(missing.length === 0 ? "answered" : "named");
    } catch (error) {
      expect(error, hint).toMatchObject({ name: expect.stringMatching(/^(Store|Range|Syntax)Error$/) });
      outcomes.add("failed");
    }
  }
  expect([...outcomes]).toEqual(expect.arrayContaining(["answered", "named"]));
});
