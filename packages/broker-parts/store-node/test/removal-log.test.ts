import { copyFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { removalsOf } from "@mon/backup-storage";
import type { Deletion } from "@mon/store";
import { allTime } from "@mon/store/internal";
import { expect, it, vi } from "vitest";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { removalFile } from "../src/backups/removal-file.ts";
import { RemovalLog } from "../src/backups/removal-log.ts";

function deletionOf(value: string): Deletion {
  return { selectors: [[{ label: "__name__", type: "=", value }]], range: allTime };
}

function setUp(path: string) {
  const state = { nowMs: 1_000, retentionMs: 100 };
  const storage = removalFile(path);
  const start = (): RemovalLog =>
    new RemovalLog({
      storage: () => storage,
      shortestRetentionMs: () => state.retentionMs,
      now: () => state.nowMs,
      logger: { warn() {} },
    });
  const backUp = async (log = start()) => removalsOf({ documents: { removals: (await log.document())! } });
  return { state, storage, start, backUp };
}

it("records the deletes since the first backup with their end, also one that a crash has interrupted", async () => {
  await using temp = await TempDirectory.create();
  const { state, start, backUp } = setUp(temp.path);
  await start().record(deletionOf("early"), async () => {});
  expect(await backUp()).toEqual({ format: 1, expiredBeforeMs: 900, deletesSinceMs: 1_000, deletes: [] });
  await start().record(deletionOf("slow"), async () => {
    state.nowMs = 2_000;
  });
  state.nowMs = 3_000;
  const applying = Promise.withResolvers<void>();
  void start().record(deletionOf("crashed"), () => new Promise(() => applying.resolve()));
  await applying.promise;
  expect(await backUp()).toMatchObject({
    deletesSinceMs: 1_000,
    deletes: [
      { ...deletionOf("slow"), atMs: 2_000 },
      { ...deletionOf("crashed"), atMs: 3_000 },
    ],
  });
});

it("keeps the cutoff of a short retention that was in force between two backups", async () => {
  await using temp = await TempDirectory.create();
  const { state, start, backUp } = setUp(temp.path);
  await backUp();
  Object.assign(state, { nowMs: 1_010, retentionMs: 5 });
  await start().followRetention();
  Object.assign(state, { nowMs: 1_020, retentionMs: 100 });
  await start().followRetention();
  state.nowMs = 1_030;
  expect(await backUp()).toMatchObject({ expiredBeforeMs: 1_015 });
});

it("drops the oldest deletes when it is full, and no longer claims their time", async () => {
  await using temp = await TempDirectory.create();
  const { state, start, backUp } = setUp(temp.path);
  await backUp();
  for (state.nowMs of [2_000, 3_000, 4_000])
    await start().record(deletionOf("x".repeat(400_000)), async () => {});
  const { deletesSinceMs, deletes } = (await backUp())!;
  expect([deletesSinceMs, deletes.map(({ atMs }) => atMs)]).toEqual([2_001, [3_000, 4_000]]);
});

it.each([[["write"]], [["write", "remove"]]] as const)(
  "a delete runs although %j fail, and the log then begins again",
  async (failing) => {
    await using temp = await TempDirectory.create();
    const { state, storage, start, backUp } = setUp(temp.path);
    const log = start();
    await backUp(log);
    const spies = failing.map((method) => vi.spyOn(storage, method).mockRejectedValue(new Error("ENOSPC")));
    const apply = vi.fn(async () => {});
    await log.record(deletionOf("a"), apply);
    expect(apply).toHaveBeenCalledOnce();
    for (const spy of spies) spy.mockRestore();
    state.nowMs = 2_000;
    expect(await backUp(log)).toMatchObject({ deletesSinceMs: 2_000 });
  },
);

it.each(["{", '{"since":"500","delete:1":"{"}'])("the damaged file %s claims no deletes", async (text) => {
  await using temp = await TempDirectory.create();
  await writeFile(join(temp.path, "removals.json"), text);
  expect(await setUp(temp.path).backUp()).toMatchObject({ deletesSinceMs: 1_000, deletes: [] });
});

it("reads the file of release 0.5.0", async () => {
  await using temp = await TempDirectory.create();
  await copyFile(new URL("fixtures/removals.json", import.meta.url), join(temp.path, "removals.json"));
  const removals = (await setUp(temp.path).backUp())!;
  expect(removals.deletes).toMatchObject([{ selectors: deletionOf("deleted").selectors }]);
  expect(removals.deletesSinceMs).toBeLessThan(removals.deletes[0]!.atMs);
  expect(removals.expiredBeforeMs).toBeGreaterThan(Date.UTC(2026, 0));
});
