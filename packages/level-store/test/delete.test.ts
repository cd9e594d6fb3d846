import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import {
  blockMs,
  type Deletion,
  type Fragment,
  fragmentFromSamples,
  Kind,
  MemoryStore,
  type MetricStore,
} from "@mon/store";
import { allTime } from "@mon/store/internal";
import { Merger, Reads } from "@mon/store-engine/internal";
import { expect, it, vi } from "vitest";
import { filesOf } from "../src/database/level-database.ts";
import { contentsOf, report } from "./contents.ts";
import { copyOf, openStore, t0, temporaryDirectory } from "./directory.ts";

const hostIds = ["a", "b"];
const mark = { clusterId: "c1", epoch: 4 };

function reports(first: number, count: number): Fragment[] {
  return hostIds.flatMap((hostId) =>
    Array.from({ length: count }, (_, i) =>
      report(hostId, t0 + (first + i) * 60_000, { up: 1, noise: Math.sin(first + i) }),
    ),
  );
}

function deletionOf(name: string, range = allTime): Deletion {
  return { selectors: [[{ label: "__name__", type: "=", value: name }]], range };
}

async function expectSame(store: MetricStore, written: Fragment[], ...deletions: Deletion[]): Promise<void> {
  const model = new MemoryStore();
  await model.open();
  await model.write(written);
  for (const deletion of deletions) await model.deleteSamples(deletion);
  expect(await contentsOf(store, hostIds)).toEqual(await contentsOf(model, hostIds));
}

async function segmentBytes(directory: string): Promise<number> {
  const files = (await filesOf(directory)).filter(({ name }) => name.endsWith(".seg"));
  return files.reduce((sum, { bytes }) => sum + bytes, 0);
}

it("completes a delete that a crash has interrupted, and does not apply its mark twice (P9)", async () => {
  const directory = await temporaryDirectory();
  const store = await openStore(directory);
  await store.write(reports(0, 100));
  vi.spyOn(Reads.prototype, "select").mockImplementationOnce(() => {
    throw new Error("the process ends here");
  });
  await expect(store.deleteSamples(deletionOf("noise"), mark)).rejects.toThrow("the process ends here");
  const restarted = await openStore(await copyOf(directory));
  await expectSame(restarted, reports(0, 100), deletionOf("noise"));
  expect(restarted.deleteMark).toEqual(mark);
  await restarted.write(reports(0, 100));
  await restarted.deleteSamples(deletionOf("noise"), mark);
  await expectSame(restarted, reports(0, 100));
});

/** Holds the next call of the merger's method back. @returns a promise of that call, which gives the function that releases it */
function holdNext(method: "build" | "delete"): Promise<() => void> {
  const called = Promise.withResolvers<() => void>();
  const original = Merger.prototype[method] as (...args: unknown[]) => Promise<never>;
  const spy = vi.spyOn(Merger.prototype, method).mockImplementation(async function (
    this: Merger,
    ...args: unknown[]
  ) {
    spy.mockRestore();
    await new Promise<void>(called.resolve);
    return await original.apply(this, args);
  });
  return called.promise;
}

/** What a store has after the first 100 reports were written, their noise was deleted, and these reports were written. */
function afterDelete(later: Fragment[]): Fragment[] {
  const early = hostIds.flatMap((hostId) =>
    Array.from({ length: 100 }, (_, i) => report(hostId, t0 + i * 60_000, { up: 1 })),
  );
  return [...early, ...later];
}

it.each([
  ["during a flush", "build", [...reports(40, 2), ...reports(100, 2)]],
  ["before its tombstones", "delete", [...reports(40, 2), ...reports(100, 2)]],
  ["before any later write", "build", []],
] as const)(
  "keeps the writes that follow the begin of a delete, also after a crash %s (P9)",
  async (_, held, later) => {
    const directory = await temporaryDirectory();
    const store = await openStore(directory);
    await store.write(reports(0, 50));
    const holding = holdNext(held);
    // The delete does not wait for this flush before it begins.
    const packs = [store.pack(Number.POSITIVE_INFINITY)];
    await (held === "build" ? holding : packs[0]);
    await store.write(reports(50, 50));
    const begun = Promise.withResolvers<void>();
    const deleting = store.deleteSamples(deletionOf("noise"), mark, begun.resolve);
    await begun.promise;
    const release = await holding;
    await store.write(later);
    packs.push(store.pack(Number.POSITIVE_INFINITY));
    const restarted = await openStore(await copyOf(directory));
    release();
    await Promise.all([deleting, ...packs]);
    for (const each of [store, restarted]) {
      expect(each.deleteMark).toEqual(mark);
      await expectSame(each, afterDelete([...later]));
    }
  },
);

it("does not bring a deleted value back in place of a conflicting one (P9)", async () => {
  const store = await openStore(await temporaryDirectory());
  await store.write(reports(0, 100));
  const holding = holdNext("delete");
  const deleting = store.deleteSamples(deletionOf("noise"), mark);
  const release = await holding;
  const corrected: Fragment = { ...report("a", t0, { noise: 7 }), conflictCheck: "always" };
  expect(await store.write([corrected])).toMatchObject([{ status: "retry" }]);
  const unrelated: Fragment = { ...report("a", t0, { up: 7 }), conflictCheck: "always" };
  expect(await store.write([unrelated])).toMatchObject([
    { status: "stored", conflicts: [{ storedValue: 1 }] },
  ]);
  release();
  await deleting;
  await store.write([corrected]);
  await expectSame(store, afterDelete([corrected]));
});

it("takes writes while it reads the last values that are left, and keeps theirs", async () => {
  const store = await openStore(await temporaryDirectory());
  await store.write(reports(0, 100));
  const later = [report("a", t0, { noise: 7 })];
  const { select } = Reads.prototype;
  vi.spyOn(Reads.prototype, "select").mockImplementationOnce(async function* (this: Reads, selector) {
    yield* select.call(this, selector);
    await store.write(later);
  });
  await store.deleteSamples(deletionOf("noise"));
  await expectSame(store, afterDelete(later));
});

it("keeps the kind of a series across a restart when its new last value had another kind (R4)", async () => {
  const directory = await temporaryDirectory();
  const written = [Kind.counter, Kind.gauge].map((kind, i) =>
    fragmentFromSamples("a", t0 + i * 2 * blockMs, [{ name: "up", labels: [], value: i, flags: 0, kind }]),
  );
  const first = await openStore(directory);
  await first.write(written);
  await first.pack(Number.POSITIVE_INFINITY);
  await first.close();
  const second = await openStore(directory);
  await second.deleteSamples(deletionOf("up", { ...allTime, startMs: t0 + 1 }));
  await second.close();
  const third = await openStore(directory);
  expect(await third.metrics({})).toMatchObject([{ name: "up", kind: Kind.gauge }]);
});

it("frees the space of deleted samples when it next packs", async () => {
  const directory = await temporaryDirectory();
  const store = await openStore(directory);
  await store.write(reports(0, 2_000));
  await store.pack(Number.POSITIVE_INFINITY);
  const before = await segmentBytes(directory);
  await store.deleteSamples(deletionOf("noise"));
  await store.pack(0);
  await expect.poll(() => segmentBytes(directory)).toBeLessThan(before / 4);
  await expectSame(store, reports(0, 2_000), deletionOf("noise"));
});

it("deletes from segments that are being merged (P9)", async () => {
  const directory = await temporaryDirectory();
  const store = await openStore(directory);
  const deletions: Deletion[] = [];
  for (let round = 0; round < 8; round++) {
    await store.write(reports(round * 50, 50));
    const packing = store.pack(Number.POSITIVE_INFINITY);
    // Each round lets the merge get a little further.
    for (let i = 0; i < round * 2; i++) await filesOf(directory);
    deletions.push(
      deletionOf("noise", { startMs: t0 + round * 600_000, endMs: t0 + round * 600_000 + 60_000 }),
    );
    await Promise.all([packing, store.deleteSamples(deletions.at(-1)!)]);
  }
  await expectSame(await openStore(await copyOf(directory)), reports(0, 400), ...deletions);
});

it("reads a directory with tombstones and an unfinished delete (R6)", async () => {
  const directory = await temporaryDirectory();
  const fixture = join(import.meta.dirname, "fixtures", "tombstones.tar.gz");
  await promisify(execFile)("tar", ["-xzf", fixture, "-C", directory]);
  const store = await openStore(directory);
  const early = deletionOf("up", { startMs: t0, endMs: t0 + blockMs / 2 });
  // An hour without samples is listed as a partition until its segment is rewritten.
  await store.pack(0);
  await expectSame(store, reports(0, 100), early, deletionOf("noise"));
  expect(store.deleteMark).toEqual(mark);
});

it("does not answer for targets from the index while tombstones hide samples", async () => {
  const store = await openStore(await temporaryDirectory());
  await store.write(reports(0, 100));
  const range = { startMs: t0 + 600_000, endMs: t0 + 720_000 };
  const deletion = deletionOf("noise", range);
  const selector = { range, matchers: deletion.selectors[0]! };
  expect(await store.targets({ ...selector, targetsMax: 2 })).toHaveLength(2);
  expect(await store.targets({ ...selector, targetsMax: 1 })).toBeUndefined();
  await store.deleteSamples(deletion);
  expect(await store.targets(selector)).toBeUndefined();
});
