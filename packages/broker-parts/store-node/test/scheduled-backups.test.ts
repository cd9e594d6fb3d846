import { createReadStream } from "node:fs";
import { mkdir, readdir, writeFile } from "node:fs/promises";
import { openBackupStorage } from "@mon/backup-storage";
import { createLogger } from "@mon/runtime";
import { fragmentFromSamples, Kind, MemoryStore, StoreError } from "@mon/store";
import { createBackup, verifyBackup } from "@mon/store/backup";
import { Registry } from "prom-client";
import { describe, expect, it, vi } from "vitest";
import { metricValue } from "../../../../tools/harness/metrics-text.ts";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import { BackupDirectory } from "../src/backups/backup-directory.ts";
import { saveState } from "../src/backups/backup-documents.ts";
import { ScheduledBackups, type ScheduledBackupsDeps } from "../src/backups/scheduled-backups.ts";

const logger = createLogger("b1", "silent");
const day = 86_400_000;
const startMs = Date.UTC(2026, 0, 1);

/** Fires the next timer. */
function fire(clock: VirtualClock): void {
  clock.advanceSync(clock.nextMs! - clock.now());
}

/** Fires the next timer, and waits for the one after it. @returns when that is due */
async function turn(clock: VirtualClock): Promise<number> {
  fire(clock);
  await expect.poll(() => clock.nextMs).toBeDefined();
  return clock.nextMs!;
}

async function setUp(
  path: string,
  clock: VirtualClock,
  store: MemoryStore,
  keep = 2,
  deps: Partial<ScheduledBackupsDeps> = {},
) {
  const directory = new BackupDirectory(openBackupStorage(path), "b1");
  const backups = new ScheduledBackups({
    store,
    openStorage: (signal) => openBackupStorage(path, { signal }),
    saveState: async () => ({ documents: undefined, omissions: [] }),
    retentionMs: () => 7 * day,
    clock,
    logger,
    schedule: { everyMs: day, keep },
    brokerId: "b1",
    monVersion: "0.1.0",
    storeId: () => "s",
    ...deps,
  });
  const registry = new Registry();
  backups.addMetrics(registry);
  backups.start();
  await expect.poll(() => clock.nextMs).toBeDefined();
  return { backups, directory, metrics: () => registry.metrics() };
}

async function storeOf(): Promise<MemoryStore> {
  const store = new MemoryStore();
  await store.open();
  const samples = [{ name: "v", labels: [], value: 1, kind: Kind.gauge, flags: 0 }];
  await store.write([fragmentFromSamples("h", startMs, samples)]);
  return store;
}

describe("scheduled backups", () => {
  it("stop counting as restorable when their part is damaged and cannot be written again", async () => {
    await using temp = await TempDirectory.create();
    await using store = await storeOf();
    const clock = new VirtualClock(startMs + day);
    const schedule = { everyMs: day, keep: 2, incremental: true };
    const { backups } = await setUp(temp.path, clock, store, 2, { schedule });
    await turn(clock);
    expect(backups.lastComplete?.verifiedUntilMs).toBe(startMs + day);
    const [part] = backups.lastComplete!.partNames;
    await writeFile(`${temp.path}/${part}`, "x", { flag: "r+" });
    vi.spyOn(store, "partitions").mockImplementationOnce(() => {
      throw new StoreError("STORE_UNAVAILABLE", "the store is away");
    });
    await turn(clock);
    expect(backups.lastComplete).toBeUndefined();
    await turn(clock);
    expect(backups.lastComplete?.partNames.has(part!)).toBe(false);
    await backups.stop();
  });

  it("are made when they are due, whole, and the oldest go", async () => {
    await using temp = await TempDirectory.create();
    await using store = await storeOf();
    const path = `${temp.path}/backups`;
    const clock = new VirtualClock(startMs);
    await mkdir(path);
    const others = ["mon-b2-2020-01-01T000000.000Z.backup", "notes.txt"];
    for (const name of [
      ...others,
      "mon-b1-2020-01-01T000000.000Z.backup.partial",
      "mon-b1-2020-01-01T000000.000Z.backup.incomplete",
    ])
      await writeFile(`${path}/${name}`, "x");
    const { backups, directory, metrics } = await setUp(path, clock, store);
    for (let made = 0; made < 4; made++) {
      expect(clock.nextMs).toBe(startMs + made * day);
      await turn(clock);
    }
    const kept = await directory.list();
    expect(kept.map(({ createdAtMs }) => createdAtMs)).toEqual([startMs + 2 * day, startMs + 3 * day]);
    expect(await verifyBackup(createReadStream(`${path}/${kept[0]!.name}`))).toMatchObject({
      fragments: 1,
      hosts: 1,
    });
    expect((await readdir(path)).filter((name) => !kept.some((one) => one.name === name))).toEqual(others);
    clock.set(clock.now() + 3_600_000);
    expect(metricValue(await metrics(), "mon_backup_age_seconds")).toBe(3_600);
    expect(metricValue(await metrics(), "mon_backup_bytes")).toBeGreaterThan(100);
    await backups.stop();

    // A broker that starts again makes the next one when it is due.
    const again = await setUp(path, clock, store);
    expect(clock.nextMs).toBe(startMs + 4 * day);
    expect(metricValue(await again.metrics(), "mon_backup_age_seconds")).toBe(3_600);
    await again.backups.stop();
  });

  it("are tried again when they fail, and are counted", async () => {
    await using temp = await TempDirectory.create();
    await using store = await storeOf();
    const clock = new VirtualClock(startMs);
    const { backups, directory, metrics } = await setUp(`${temp.path}/backups`, clock, store);
    const failing = vi.spyOn(store, "partitions").mockImplementation(() => {
      throw new StoreError("STORE_UNAVAILABLE", "no answer");
    });
    fire(clock);
    await expect.poll(() => clock.nextMs).toBe(startMs + 60_000);
    expect(await directory.list()).toEqual([]);
    expect(metricValue(await metrics(), "mon_backup_failures_total")).toBe(1);
    failing.mockRestore();
    fire(clock);
    await expect.poll(() => directory.list()).toHaveLength(1);
    await backups.stop();
  });

  it("count as failed if incomplete, evict no complete one, and are limited in number, also after a restart", async () => {
    await using temp = await TempDirectory.create();
    await using store = await storeOf();
    const clock = new VirtualClock(startMs);
    const first = await setUp(temp.path, clock, store);
    const kinds = async () => (await first.directory.list()).map(({ isComplete }) => isComplete);
    for (let made = 0; made < 2; made++) await turn(clock);
    const damage = vi.spyOn(store, "exportPartition").mockImplementation(() => {
      throw new StoreError("STORE_CORRUPT", "bad checksum");
    });
    for (const minutes of [15, 30, 60]) expect((await turn(clock)) - clock.now()).toBe(minutes * 60_000);
    const failure = { isIncomplete: true, lastCompleteMs: startMs + day };
    expect(first.backups.failure).toMatchObject(failure);
    expect(metricValue(await first.metrics(), "mon_backup_failures_total")).toBe(3);
    expect(metricValue(await first.metrics(), "mon_backup_age_seconds")).toBeGreaterThan(86_400);
    expect(await kinds()).toEqual([true, true, false, false]);
    await first.backups.stop();
    clock.advanceSync(1_000);

    const { backups, metrics } = await setUp(temp.path, clock, store);
    expect(backups.failure).toMatchObject(failure);
    expect(metricValue(await metrics(), "mon_backup_failed")).toBe(1);
    damage.mockRestore();
    await turn(clock);
    expect(backups.failure).toBeUndefined();
    expect(await kinds()).toEqual([true, false, false, true]);
    for (let made = 0; made < 8; made++) await turn(clock);
    expect(await readdir(temp.path)).toHaveLength(2);
    await backups.stop();
  });

  it("are incomplete if a part of the state could not be saved", async () => {
    await using temp = await TempDirectory.create();
    await using store = await storeOf();
    const clock = new VirtualClock(startMs);
    const boards = {
      name: "boards",
      problem: "the boards cannot be read",
      save: () => undefined,
      restore: async () => 0,
    };
    const { backups, directory } = await setUp(temp.path, clock, store, 1, {
      saveState: (signal) => saveState([boards], undefined, "scheduled", signal),
    });
    await turn(clock);
    expect(backups.failure).toEqual({
      isIncomplete: true,
      reason: boards.problem,
      lastCompleteMs: undefined,
    });
    expect(await directory.list()).toMatchObject([{ isComplete: false }]);
    await backups.stop();
  });

  it("of a new disk do not evict the last one of the lost disk until its samples have expired", async () => {
    await using temp = await TempDirectory.create();
    await using store = await storeOf();
    const clock = new VirtualClock(startMs);
    const { backups, directory } = await setUp(temp.path, clock, store, 1, {
      storeId: () => (clock.now() <= startMs + day ? "lost" : "new"),
    });
    const days = async () => (await directory.list()).map(({ createdAtMs }) => (createdAtMs - startMs) / day);
    for (let made = 0; made <= 8; made++) await turn(clock);
    expect(await days()).toEqual([1, 8]);
    await turn(clock);
    expect(await days()).toEqual([9]);
    await backups.stop();
  });

  it("neither wait for one that a wrong clock dated in the future, nor give way to it", async () => {
    await using temp = await TempDirectory.create();
    await using store = await storeOf();
    await writeFile(`${temp.path}/mon-b1-2036-01-01T000000.000Z.backup`, "x");
    const clock = new VirtualClock(startMs);
    const { backups } = await setUp(temp.path, clock, store, 1);
    expect(clock.nextMs).toBe(startMs);
    await turn(clock);
    expect(await readdir(temp.path)).toEqual(["mon-b1-2026-01-01T000000.000Z.backup"]);
    await backups.stop();
  });

  it("stay though the clock was set back while they were made", async () => {
    await using temp = await TempDirectory.create();
    await using store = await storeOf();
    await writeFile(`${temp.path}/mon-b1-2025-12-31T000000.000Z.backup`, "x");
    const clock = new VirtualClock(startMs);
    const { backups } = await setUp(temp.path, clock, store, 1);
    const partitions = store.partitions.bind(store);
    store.partitions = () => {
      clock.set(clock.now() - 1_000);
      return partitions();
    };
    await turn(clock);
    expect(await readdir(temp.path)).toEqual(["mon-b1-2026-01-01T000000.000Z.backup"]);
    await backups.stop();
  });

  it("are made, and not again and again, though an old one and what one has left cannot be deleted", async () => {
    await using temp = await TempDirectory.create();
    await using store = await storeOf();
    // A directory stands in for an undeletable backup, because `rm` fails on both.
    await mkdir(`${temp.path}/mon-b1-2020-01-01T000000.000Z.backup`);
    await mkdir(`${temp.path}/mon-b1-2021-01-01T000000.000Z.backup.partial`);
    const clock = new VirtualClock(startMs);
    const { backups } = await setUp(temp.path, clock, store, 1);
    expect(await turn(clock)).toBe(startMs + day);
    await backups.stop();
  });

  it("need not share the disk with what one that was cut has left", async () => {
    await using temp = await TempDirectory.create();
    await using store = await storeOf();
    await writeFile(`${temp.path}/mon-b1-2025-12-31T000000.000Z.backup.partial`, "x");
    const there: string[][] = [];
    const partitions = store.partitions.bind(store);
    store.partitions = async function* () {
      there.push(await readdir(temp.path));
      yield* partitions();
    };
    const clock = new VirtualClock(startMs);
    const { backups } = await setUp(temp.path, clock, store);
    await turn(clock);
    expect(there).toEqual([["mon-b1-2026-01-01T000000.000Z.backup.partial"]]);
    await backups.stop();
  });

  it("start early for a new ring, and evict the older ones only at the next interval", async () => {
    await using temp = await TempDirectory.create();
    await using store = await storeOf();
    const clock = new VirtualClock(startMs);
    const { backups, directory } = await setUp(temp.path, clock, store, 1);
    await turn(clock);
    clock.advanceSync(1_000);
    backups.cover("new");
    expect(await turn(clock)).toBe(startMs + 1_000 + day);
    expect(await directory.list()).toHaveLength(2);
    await turn(clock);
    expect(await directory.list()).toHaveLength(1);
    await backups.stop();
  });

  it("follow another schedule, and end with one of 0", async () => {
    await using temp = await TempDirectory.create();
    await using store = await storeOf();
    const clock = new VirtualClock(startMs);
    const { backups, directory } = await setUp(temp.path, clock, store);
    await turn(clock);
    backups.configure({ everyMs: 3_600_000, keep: 1 });
    await expect.poll(() => clock.nextMs).toBe(startMs + 3_600_000);
    await turn(clock);
    expect(await directory.list()).toMatchObject([{ createdAtMs: startMs + 3_600_000 }]);
    backups.configure({ everyMs: 0, keep: 1 });
    await expect.poll(() => clock.nextMs).toBeUndefined();
    await backups.stop();
  });

  it("are not read back when the broker stops", async () => {
    await using temp = await TempDirectory.create();
    await using store = await storeOf();
    const stop = new AbortController();
    const directory = new BackupDirectory(openBackupStorage(temp.path, { signal: stop.signal }), "b1");
    const pieces = async function* () {
      yield* createBackup(store, { createdAtMs: startMs, storeId: "s", brokerId: "b1", monVersion: "0.1.0" });
      stop.abort(new Error("stopped"));
    };
    await expect(directory.add(startMs, pieces())).rejects.toThrow();
    expect(await readdir(temp.path)).toEqual([]);
  });
});
