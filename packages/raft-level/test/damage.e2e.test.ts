import { readFile, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { RaftError } from "@mon/raft";
import { expect, it } from "vitest";
import { seededCount } from "../../../tools/harness/seeded-count.ts";
import { append, conf, contentsOf, entries, entry, hardState } from "./contents.ts";
import { copyOf, filesOf, flip, storageAt, temporaryDirectory } from "./directory.ts";

const isFull = process.env.MON_TEST === "full";
const identity = { nodeId: "a", clusterId: "c", incarnation: 7 };

/** Creates a directory with tables, a log and snapshots, as after a kill: its high-water mark lags behind. */
async function filled(): Promise<string> {
  const directory = await temporaryDirectory();
  const storage = storageAt(directory, { writeBufferBytes: 65_536 });
  await storage.stable.save({ identity, peers: { b: { incarnation: 1, confIndex: 1 } } });
  await storage.log.open();
  for (let from = 1; from <= 600; from += 10) {
    await append(storage.log, entries(from, from + 9, 1, 300), hardState(1, "a", from));
  }
  for (const index of [100, 200]) {
    const sink = await storage.snapshots.create({ index, term: 1, conf, confIndex: 0 });
    await sink.write(entry(index, 1, 5_000).data);
    await sink.write(new Uint8Array(5_000).fill(index));
    await sink.commit();
  }
  await storage.log.compact({ index: 50, term: 1 });
  await append(storage.log, entries(590, 601, 2), hardState(2, undefined, 589));
  return await copyOf(directory);
}

/** Opens a directory and returns all its contents. */
async function allOf(directory: string): Promise<unknown> {
  const storage = storageAt(directory);
  try {
    const snapshot = await storage.snapshots.latest();
    return { stable: await storage.stable.load(), ...(await contentsOf(storage)), snapshot };
  } finally {
    await storage.close();
  }
}

/** Flips one bit in a copy of the directory and opens it. Returns whether the contents were complete, or the error code. */
async function outcomeOf(directory: string, path: string, at: number, whole: unknown): Promise<string> {
  const copy = await copyOf(directory);
  await flip(path.replace(directory, copy), at);
  const names = await filesOf(copy, /log\//);
  let found: unknown;
  try {
    found = await allOf(copy);
  } catch (error) {
    expect(error).toBeInstanceOf(RaftError);
    // The corruption was detected before LevelDB could modify any file.
    expect(await filesOf(copy, /log\//)).toEqual(names);
    return (error as RaftError).code;
  }
  expect(found).toEqual(whole);
  return "whole";
}

/** Returns evenly spaced offsets in a file, including both ends. */
function sample(size: number, count: number): number[] {
  const step = Math.max(1, Math.floor(size / count));
  const positions = Array.from({ length: Math.ceil(size / step) }, (_, i) => i * step);
  return [...new Set([...positions, size - 1, size - 9, size - 20])].filter((at) => at >= 0 && at < size);
}

const kinds: readonly [name: string, pattern: RegExp, count: number, outcomes: readonly string[]][] = [
  ["LevelDB's log", /log\/\d+\.log$/, 30, ["RAFT_LOG_CORRUPT", "whole"]],
  ["tables", /\.ldb$/, 14, ["RAFT_LOG_CORRUPT", "whole"]],
  ["MANIFEST", /log\/MANIFEST/, 40, ["RAFT_LOG_CORRUPT", "whole"]],
  ["CURRENT", /log\/CURRENT/, 16, ["RAFT_LOG_CORRUPT"]],
  ["HIGHWATER", /HIGHWATER/, 16, ["whole"]],
  ["lock", /lock\/(?!LOG)/, 4, ["whole"]],
];

it.each(kinds)(
  "has all of it, or refuses, after a flipped bit anywhere in %s",
  async (_, pattern, count, outcomes) => {
    const directory = await filled();
    const whole = await allOf(await copyOf(directory));
    const files = await filesOf(directory, pattern);
    expect(files).not.toEqual([]);
    const found = new Set<string>();
    for (const path of files) {
      for (const at of sample((await stat(path)).size, seededCount(count, 3 * count))) {
        found.add(await outcomeOf(directory, path, at, whole));
      }
    }
    expect([...found].sort()).toEqual(expect.arrayContaining([...outcomes.slice(0, 1)]));
    expect([...found].filter((outcome) => !outcomes.includes(outcome))).toEqual([]);
  },
);

it("refuses a flipped bit in the last batch, though nothing follows it", async () => {
  const directory = await filled();
  const whole = await allOf(await copyOf(directory));
  const [path] = await filesOf(directory, /log\/\d+\.log$/);
  const { size } = await stat(path!);
  for (let at = size - 200; at < size; at += isFull ? 1 : 4) {
    expect(await outcomeOf(directory, path!, at, whole)).toBe("RAFT_LOG_CORRUPT");
  }
});

it.each([
  ["a table", /\.ldb$/],
  ["LevelDB's log", /log\/\d+\.log$/],
  ["MANIFEST", /log\/MANIFEST/],
  ["CURRENT", /log\/CURRENT/],
  ["HIGHWATER", /HIGHWATER/],
])("refuses a directory without %s, and changes nothing in it", async (_, pattern) => {
  const directory = await filled();
  const [path] = await filesOf(directory, pattern);
  await rm(path!);
  const names = await filesOf(directory, /log\//);
  for (let attempt = 0; attempt < 2; attempt++) {
    await expect(allOf(directory)).rejects.toMatchObject({ code: "RAFT_LOG_CORRUPT" });
  }
  expect(await filesOf(directory, /log\//)).toEqual(names);
});

it("refuses a directory whose log was removed, since it forgot its votes", async () => {
  const directory = await filled();
  await rm(join(directory, "log"), { recursive: true });
  await expect(allOf(directory)).rejects.toMatchObject({ code: "RAFT_LOG_CORRUPT" });
});

it("refuses a log that lost its last batches whole, once they were noted", async () => {
  const directory = await temporaryDirectory();
  const storage = storageAt(directory);
  await storage.log.open();
  await append(storage.log, entries(1, 5));
  const [path] = await filesOf(directory, /log\/\d+\.log$/);
  const { size } = await stat(path!);
  await append(storage.log, entries(6, 9));
  await storage.close();
  const bytes = await readFile(path!);
  await writeFile(path!, bytes.subarray(0, size));
  await expect(allOf(directory)).rejects.toMatchObject({
    code: "RAFT_LOG_CORRUPT",
    message: expect.stringMatching(/the log ends with batch 1, but batch 2 was written/),
  });
});

it("refuses to forget the very first batch, noted or not", async () => {
  const directory = await temporaryDirectory();
  const storage = storageAt(directory);
  await storage.log.open();
  await append(storage.log, [], hardState(1, "b"));
  const copy = await copyOf(directory);
  const [path] = await filesOf(copy, /log\/\d+\.log$/);
  await writeFile(path!, "");
  await expect(allOf(copy)).rejects.toMatchObject({ code: "RAFT_LOG_CORRUPT" });
});
