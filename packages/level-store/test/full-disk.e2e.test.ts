import { execFile } from "node:child_process";
import { readdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import type { Fragment } from "@mon/store";
import { afterEach, describe, expect, it } from "vitest";
import type { LevelStore } from "../src/index.ts";
import { Attempts } from "./attempts.ts";
import { collect, readAll, report } from "./contents.ts";
import { copyOf, flushAll, openChunkStore, openStore, t0, temporaryDirectory } from "./directory.ts";

const run = promisify(execFile);
const isRoot = process.getuid?.() === 0 && process.platform === "linux";
const mounts: string[] = [];

afterEach(async () => {
  for (const mount of mounts.splice(0)) await run("umount", ["--lazy", mount]);
});

/** A file system of 6 MiB. */
async function smallDisk(): Promise<string> {
  const directory = await temporaryDirectory();
  await run("mount", ["-t", "tmpfs", "-o", "size=6m", "tmpfs", directory]);
  mounts.push(directory);
  return directory;
}

/** A large report; the same bytes at every timestamp, since making them takes longer than writing them. */
const large = report(
  "h",
  t0,
  Object.fromEntries(Array.from({ length: 200 }, (_, i) => [`m${i}`, Math.sin(i)])),
);

/** Writes report after report until one is refused. @returns how many were stored */
async function fill(store: LevelStore): Promise<number> {
  for (let n = 0; ; n++) {
    const [fate] = await store.write([{ ...large, timestampMs: t0 + n }]);
    if (fate!.status !== "stored") return n;
  }
}

// Mounting a small file system needs root, and a test must not fill a shared disk.
describe.runIf(isRoot)("on a full disk", () => {
  it("refuses writes, serves reads, and takes writes again by itself once there is room (P7)", async () => {
    const disk = await smallDisk();
    const ballast = join(disk, "ballast");
    await writeFile(ballast, new Uint8Array(4.5 * 1024 * 1024));
    const attempts = new Attempts();
    const { wait, logger } = attempts;
    const directory = join(disk, "db");
    const store = await openStore(directory, { wait, logger });

    const stored = await fill(store);
    expect(stored).toBeGreaterThan(50);
    const refused = report("new-host", t0, { fresh: 1 });
    expect(await store.write([refused])).toMatchObject([{ status: "retry", retryDelayMs: 250 }]);
    expect((await store.stats()).unavailable).toMatch(/no space left/i);
    expect((await readAll(store, "h")).points).toHaveLength(stored * 200);
    await expect(store.setMetadata("h", { os: "linux" })).rejects.toMatchObject({
      code: "STORE_UNAVAILABLE",
    });
    await expect(store.trim(0)).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });

    await attempts.next("the directory cannot be written yet");
    expect((await readAll(store, "h")).points).toHaveLength(stored * 200);
    expect(attempts.delays).toEqual([250, 500]);

    await rm(ballast);
    await attempts.next("writes are taken again");
    expect(await store.write([refused])).toMatchObject([{ status: "stored", durability: "fsync" }]);
    const stats = await store.stats();
    expect(stats.unavailable).toBeUndefined();
    expect(stats.damage).toEqual([]);
    expect((await readAll(store, "h")).points.length).toBeGreaterThanOrEqual(stored * 200);

    const copy = await openStore(await copyOf(directory));
    const series = await collect(copy.series({ hostIds: ["new-host"] }));
    expect(series).toEqual([{ hostId: "new-host", series: [{ name: "fresh", labels: [], kind: 1 }] }]);
  });

  it("is tried every five seconds at last, and takes writes at the first try after there is room (P7)", async () => {
    const disk = await smallDisk();
    const ballast = join(disk, "ballast");
    await writeFile(ballast, new Uint8Array(4.5 * 1024 * 1024));
    const attempts = new Attempts();
    const { wait, logger } = attempts;
    const store = await openStore(join(disk, "db"), { wait, logger });
    await fill(store);
    for (let i = 0; i < 7; i++) await attempts.next("the directory cannot be written yet");
    await attempts.waiting();
    expect(attempts.delays).toEqual([250, 500, 1_000, 2_000, 4_000, 5_000, 5_000, 5_000]);
    await rm(ballast);
    await attempts.next("writes are taken again");
    expect(await store.write([report("h", t0, { fresh: 1 })])).toMatchObject([{ status: "stored" }]);
  });

  it("writes the series of a refused report when the report is written again", async () => {
    const disk = await smallDisk();
    const ballast = join(disk, "ballast");
    await writeFile(ballast, new Uint8Array(4.5 * 1024 * 1024));
    const attempts = new Attempts();
    const { wait, logger } = attempts;
    const directory = join(disk, "db");
    const store = await openStore(directory, { wait, logger });
    const own = (i: number): Fragment => report("h", t0 + i, { [`own_${i}`]: i });
    let n = 0;
    // Each report brings a series of its own, the one that is refused as well.
    for (let status = "stored"; status === "stored"; n++) {
      const [, fate] = await store.write([{ ...large, timestampMs: t0 + n }, own(n)]);
      status = fate!.status;
    }
    await rm(ballast);
    await attempts.next("writes are taken again");
    expect(await store.write([own(n - 1)])).toMatchObject([{ status: "stored" }]);
    const copy = await openStore(await copyOf(directory));
    const names = (await copy.metrics({})).map((metric) => metric.name);
    expect(names).toContain(`own_${n - 1}`);
    expect(names).toHaveLength(200 + n);
  });

  it("loses nothing when a segment cannot be written, and writes it once there is room (P7)", async () => {
    const disk = await smallDisk();
    const attempts = new Attempts();
    const { wait, logger } = attempts;
    const directory = join(disk, "db");
    const store = await openStore(directory, { wait, logger });
    await store.write(Array.from({ length: 50 }, (_, n) => ({ ...large, timestampMs: t0 + n })));
    const ballast = join(disk, "ballast");
    await expect(writeFile(ballast, new Uint8Array(6 * 1024 * 1024))).rejects.toThrow("ENOSPC");

    await expect(store.pack(Number.POSITIVE_INFINITY)).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
    expect(await readdir(join(directory, "segments"))).toEqual([]);
    expect((await readAll(store, "h")).points).toHaveLength(50 * 200);
    expect((await store.stats()).flushFailure).toMatch(/cannot be flushed.*no space left/);

    await rm(ballast);
    await attempts.waiting();
    attempts.go();
    await store.pack(Number.POSITIVE_INFINITY);
    expect(await readdir(join(directory, "segments"))).toHaveLength(1);
    expect((await store.stats()).flushFailure).toBeUndefined();
    const copy = await openStore(await copyOf(directory));
    expect((await readAll(copy, "h")).points).toHaveLength(50 * 200);
    expect((await copy.stats()).damage).toEqual([]);
  });

  it("pauses a conversion and says so, answers completely, and goes on once there is room (P7)", async () => {
    const disk = await smallDisk();
    const directory = join(disk, "db");
    const options = { generationBytes: 1024 * 1024 };
    const old = await openChunkStore(directory, { options });
    await old.write(Array.from({ length: 50 }, (_, n) => ({ ...large, timestampMs: t0 + n })));
    await flushAll(old);
    await old.close();
    const ballast = join(disk, "ballast");
    await writeFile(ballast, new Uint8Array(4 * 1024 * 1024));

    const store = await openStore(directory, { options });
    await store.pack(t0);
    expect(await store.stats()).toMatchObject({
      segments: { isConverting: true, count: 0 },
      warnings: [expect.stringMatching(/^converting chunks to segments is paused: it needs \d+ bytes/)],
    });
    expect(await store.write([{ ...large, timestampMs: t0 + 50 }])).toMatchObject([{ status: "stored" }]);
    expect((await readAll(store, "h")).points).toHaveLength(51 * 200);

    await rm(ballast);
    await store.pack(t0);
    const stats = await store.stats();
    expect([stats.warnings, stats.segments?.isConverting]).toEqual([undefined, false]);
    expect((await readAll(store, "h")).points).toHaveLength(51 * 200);
  });

  it("closes during an outage", async () => {
    const disk = await smallDisk();
    const attempts = new Attempts();
    const store = await openStore(join(disk, "db"), { wait: attempts.wait });
    await fill(store);
    await store.close();
    await expect(store.write([report("h", t0, { a: 1 })])).rejects.toMatchObject({ code: "STORE_NOT_OPEN" });
  });
});

describe.runIf(isRoot)("with a reserve", () => {
  const hourMs = 3_600_000;
  const all = { startMs: 0, endMs: t0 + 10_000 * hourMs };

  it.each([
    ["a trim", (store: LevelStore) => store.trim(all.endMs)],
    [
      "a delete",
      (store: LevelStore) =>
        store.deleteSamples({ selectors: [[{ label: "__name__", type: "=~", value: "m.+" }]], range: all }),
    ],
  ])("a store that has filled its disk makes room by %s (P7)", async (_, makeRoom) => {
    const disk = await smallDisk();
    await writeFile(join(disk, "ballast"), new Uint8Array(3.5 * 1024 * 1024));
    const store = await openStore(join(disk, "db"), { keepsReserve: true });
    let n = 0;
    const next = () =>
      report(
        "h",
        t0 + ++n * 60_000,
        Object.fromEntries(Array.from({ length: 200 }, (_, i) => [`m${i}`, Math.sin(n * i)])),
      );
    const unavailable = async () => (await store.stats()).unavailable;
    while ((await unavailable()) === undefined) {
      while ((await unavailable()) === undefined) await store.write([next()]);
      await store.pack(0);
    }
    expect(await store.write([large])).toMatchObject([
      { status: "retry", reason: expect.stringContaining("MiB more are free") },
    ]);
    expect((await readAll(store, "h")).points).toHaveLength(200 * n);

    await makeRoom(store);
    await store.pack(0);
    await expect.poll(unavailable).toBeUndefined();
    expect(await store.write([large])).toMatchObject([{ status: "stored" }]);
  });
});
