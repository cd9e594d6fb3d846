import { buffer } from "node:stream/consumers";
import type { BackupStorage, WriteOptions } from "@mon/backup-storage";
import { LevelStore } from "@mon/level-store";
import { createLogger } from "@mon/runtime";
import { blockMs, fragmentFromSamples, MemoryStore } from "@mon/store";
import { restoreBackup, verifyBackup } from "@mon/store/backup";
import type { CompleteStore } from "@mon/store/internal";
import { readPartList } from "@mon/store/internal";
import fc from "fast-check";
import { expect, it, vi } from "vitest";
import { seededCount } from "../../../../tools/harness/seeded-count.ts";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { BackupDirectory } from "../src/backups/backup-directory.ts";
import { partsToVerify } from "../src/backups/part-files.ts";

const day = 86_400_000;
/** The samples lie in six hours around midnight. */
const startMs = Date.UTC(2026, 0, 1, 21);
const hostIds = Array.from({ length: 40 }, (_, i) => `h${i}`);
const crash = new Error("the process has ended");

/** Keeps files in memory. Once `changesLeft` is used up, nothing changes any more, as if the process had died. */
class CrashingStorage implements BackupStorage {
  readonly files = new Map<string, Buffer>();
  changesLeft = Number.POSITIVE_INFINITY;
  pathOf = (name: string) => name;
  list = async () => Array.from(this.files, ([name, { length }]) => ({ name, bytes: length }));
  removeUnfinished = async () => {};

  async *read(name: string) {
    yield this.files.get(name)!;
  }

  async write(name: string, pieces: AsyncIterable<Uint8Array>, { check }: WriteOptions = {}) {
    const bytes = await buffer(pieces);
    await check?.(ReadableStream.from([bytes]));
    if (this.changesLeft-- <= 0) throw crash;
    this.files.set(name, bytes);
  }

  async remove(name: string) {
    if (this.changesLeft-- <= 0) throw crash;
    this.files.delete(name);
  }
}

async function samplesOf(store: CompleteStore): Promise<string[]> {
  const samples: string[] = [];
  for (const hostId of hostIds)
    for await (const { columns } of store.read({ hostId, startMs: 0, endMs: 2 * startMs }))
      for (const { series, timestampsMs, values } of columns)
        samples.push(
          ...Array.from(values, (value, i) => `${hostId} ${series.name} ${timestampsMs[i]} ${value}`),
        );
  return samples.sort();
}

async function setUp(kind = "level") {
  const stack = new AsyncDisposableStack();
  const { path } = stack.use(await TempDirectory.create());
  const storage = new CrashingStorage();
  const directory = new BackupDirectory(storage, "b1");
  let nowMs = startMs + 6 * blockMs;
  const logger = createLogger("b1", "silent");
  const store: CompleteStore = stack.use(
    kind === "level" ? new LevelStore({ directory: path, now: () => nowMs, logger }) : new MemoryStore(),
  );
  await store.open();
  const readPart = (name: string) => (storage.files.has(name) ? storage.read(name) : undefined);
  return {
    store,
    storage,
    directory,
    now: () => nowMs,
    parts: () => [...storage.files.keys()].filter((name) => name.endsWith(".part")),
    newest: async () => (await directory.list()).at(-1)!.name,
    write: (hosts: readonly string[], hours: readonly number[], name = "a", value = 1) =>
      store.write(
        hosts.flatMap((id) =>
          hours.map((hour) => fragmentFromSamples(id, startMs + hour * blockMs, [{ name, value }])),
        ),
      ),
    remove: (value: string, fromHour = 0) =>
      store.deleteSamples!({
        selectors: [[{ label: "__name__", type: "=", value }]],
        range: { startMs: startMs + fromHour * blockMs, endMs: nowMs },
      }),
    async backUp(afterMs = 1_000, keep = 100) {
      nowMs += afterMs;
      await directory.removeLeftovers();
      return await directory.addIncremental(store, {
        createdAtMs: nowMs,
        monVersion: "0.4.0",
        partBytes: 1,
        keep,
      });
    },
    verify: (name: string) => verifyBackup(storage.read(name), { readPart }),
    async restored(name: string) {
      await using target = new MemoryStore();
      await target.open();
      await restoreBackup(target, storage.read(name), { keepFromMs: 0, readPart });
      return await samplesOf(target);
    },
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}

const hour = fc.nat(11).map((half) => half / 2);
const name = fc.constantFrom("a", "b");
const crashAfter = fc.option(fc.nat(5), { nil: Number.POSITIVE_INFINITY, freq: 2 });
const write = fc.record({
  kind: fc.constant("write" as const),
  hosts: fc.subarray(hostIds, { maxLength: 8 }),
  hours: fc.array(hour, { minLength: 1, maxLength: 3 }),
  name,
  value: fc.nat(3),
});
const backup = fc.record({ kind: fc.constant("backup" as const), crashAfter });
const step = fc.oneof(
  { arbitrary: write, weight: 4 },
  { arbitrary: backup, weight: 4 },
  {
    arbitrary: fc.record({
      kind: fc.constant("prune" as const),
      keep: fc.integer({ min: 1, max: 3 }),
      crashAfter,
    }),
    weight: 2,
  },
  fc.record({ kind: fc.constantFrom("delete" as const), name, hour }),
  fc.record({ kind: fc.constantFrom("merge" as const, "trim" as const), hour }),
);

it("each kept backup restores what the store had, after any writes, deletes, merges, pruning and crashes", async () => {
  const property = fc.asyncProperty(fc.array(step, { minLength: 25, maxLength: 40 }), async (steps) => {
    await using test = await setUp();
    const { store, storage, directory } = test;
    const expected = new Map<number, string[]>();
    const crashed = (error: unknown) => expect(error).toBe(crash);
    let keptFromHour = 0;
    for (const one of steps) {
      if (one.kind === "trim") keptFromHour = Math.max(keptFromHour, one.hour / 2);
      // Like a broker, the test writes nothing that has expired.
      const hours = "hours" in one ? one.hours.filter((at) => at >= keptFromHour) : [];
      if (one.kind === "write") await test.write(one.hosts, hours, one.name, one.value);
      else if (one.kind === "delete") await test.remove(one.name, one.hour);
      else if (one.kind === "merge") await store.pack(test.now() + day);
      else if (one.kind === "trim") await store.trim(startMs + keptFromHour * blockMs);
      if (!("crashAfter" in one)) continue;
      storage.changesLeft = one.crashAfter;
      if (one.kind === "prune")
        await directory.prune({ keep: one.keep, lastMs: test.now(), retentionMs: day }).catch(crashed);
      else {
        await Promise.all([
          test.backUp().catch(crashed),
          expected.size % 3 === 2 && store.pack(test.now() + day),
        ]);
        expected.set(test.now(), await samplesOf(store));
      }
      for (const kept of await directory.list())
        expect(await test.restored(kept.name)).toEqual(expected.get(kept.createdAtMs));
    }
    storage.changesLeft = Number.POSITIVE_INFINITY;
    await directory.removeLeftovers();
    const lists = await Promise.all(
      (await directory.list()).map((kept) => readPartList(storage.read(kept.name))),
    );
    expect(new Set(test.parts())).toEqual(
      new Set(lists.flatMap((list) => list?.map((part) => part.name) ?? [])),
    );
  });
  await fc.assert(property, { numRuns: seededCount(3, 40), endOnFailure: true });
});

it.each(["level", "memory"])(
  "a backup of a %s store writes only the hour and the group of a late sample",
  async (kind) => {
    await using test = await setUp(kind);
    await test.write(hostIds, [0, 1, 2, 3, 4]);
    expect(await test.backUp()).toMatchObject({ partitions: 200 });
    await test.store.pack(test.now() + day);
    expect(await test.backUp()).toMatchObject({ partitions: 0 });
    await test.write(["h7"], [1], "late");
    expect((await test.backUp()).partitions).toBeLessThan(hostIds.length);
    expect(await test.restored(await test.newest())).toEqual(await samplesOf(test.store));
    expect(await test.verify(await test.newest())).toMatchObject({ partitions: 200, hosts: 40 });
    await expect(verifyBackup(test.storage.read(await test.newest()))).rejects.toThrow("an incremental one");
  },
);

it.each([
  ["missing", 1_000, () => undefined],
  ["damaged", 1_000, (bytes: Buffer) => bytes.subarray(0, 250)],
  ["damaged", 7 * day, (bytes: Buffer) => bytes.fill(7, 250, 254)],
])(
  "a %s part is named, the rest restores, and a backup after %i ms replaces it",
  async (problem, afterMs, harm) => {
    await using test = await setUp("memory");
    await test.write(hostIds, [0, 5]);
    await test.backUp();
    const { files } = test.storage;
    const part = test.parts()[0]!;
    const harmed = harm(files.get(part)!);
    if (harmed === undefined) files.delete(part);
    else files.set(part, harmed);
    expect(await test.verify(await test.newest())).toMatchObject({
      partitionsDamaged: 1,
      parts: { unreadable: [part] },
      losses: [{ reason: expect.stringContaining(`${part} of a backup is ${problem}`) }],
    });
    const rest = await test.restored(await test.newest());
    expect(rest.length).toBeGreaterThanOrEqual(40);
    expect(await test.backUp(afterMs)).toMatchObject({ partitions: 80 - rest.length });
    expect(await test.restored(await test.newest())).toHaveLength(80);
  },
);

it("damage in any part is repaired within `keep` backups, and the time of the verification follows", async () => {
  await using test = await setUp("memory");
  await test.write(hostIds, [0, 3]);
  await test.backUp();
  const firstMs = test.now();
  const verifiedUntilMs = async () =>
    (await test.directory.describe((await test.directory.list()).at(-1)!)).verifiedUntilMs;
  expect(test.parts().length).toBeGreaterThan(3);
  for (const part of test.parts()) test.storage.files.get(part)!.fill(7, 250, 254);
  await test.backUp(1_000, 3);
  expect(await verifiedUntilMs()).toBe(firstMs);
  for (let i = 0; i < 2; i++) await test.backUp(1_000, 3);
  expect(await verifiedUntilMs()).toBeGreaterThan(firstMs);
  expect(await test.restored(await test.newest())).toHaveLength(80);
  const repairedMs = test.now();
  for (let i = 0; i < 3; i++) expect(await test.backUp(1_000, 3)).toMatchObject({ partitions: 0 });
  expect(await verifiedUntilMs()).toBeGreaterThan(repairedMs);
});

it("each part is verified within `keep` backups, and a backup reads about its share of the bytes", () => {
  const sizes = fc.array(fc.integer({ min: 1, max: 100 }), { minLength: 1, maxLength: 60 });
  const property = fc.property(sizes, fc.integer({ min: 1, max: 10 }), (sizes, keep) => {
    const parts = sizes.map((bytes) => ({
      name: "",
      bytes,
      sha256: "",
      dayMs: 0,
      cells: "",
      verifiedAtMs: 0,
    }));
    const bytesOf = (some: typeof parts): number => some.reduce((sum, { bytes }) => sum + bytes, 0);
    const earlierMs = [0];
    for (let nowMs = 1; nowMs <= 3 * keep; earlierMs.push(nowMs++)) {
      const chosen = partsToVerify(parts, earlierMs.slice(-keep), { keep, nowMs });
      const read = parts.filter((part) => chosen.has(part));
      for (const part of read) part.verifiedAtMs = nowMs;
      expect(bytesOf(read)).toBeLessThanOrEqual(bytesOf(parts) / keep + 100);
      expect(Math.min(...parts.map((part) => part.verifiedAtMs))).toBeGreaterThan(nowMs - keep);
    }
  });
  fc.assert(property);
});

it("a sample that arrives during a backup and is then deleted is not in the next one", async () => {
  await using test = await setUp();
  await test.write(["h1"], [0]);
  const exportChunks = test.store.exportChunks!.bind(test.store);
  vi.spyOn(test.store, "exportChunks").mockImplementationOnce(async function* (partitions) {
    await test.write(["h1"], [0], "secret");
    yield* exportChunks(partitions);
  });
  await test.backUp();
  await test.remove("secret");
  await test.store.pack(test.now() + day);
  await test.backUp();
  expect(await test.restored(await test.newest())).toEqual([`h1 a ${startMs} 1`]);
});

it("the parts of a backup whose list cannot be read stay until that backup is pruned", async () => {
  await using test = await setUp("memory");
  await test.write(["h1"], [0]);
  await test.backUp();
  test.storage.files.set(await test.newest(), Buffer.from("MONBAK\0\x09"));
  await test.backUp();
  expect(test.parts()).toHaveLength(2);
  await test.directory.prune({ keep: 1, lastMs: test.now(), retentionMs: day });
  expect(test.parts()).toHaveLength(1);
});
