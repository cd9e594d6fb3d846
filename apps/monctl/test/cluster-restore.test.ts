import { rm } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import type { BackupRemovals } from "@mon/backup-storage";
import { openBackupStorage, scheduledName } from "@mon/backup-storage";
import { fragmentFromSamples, MemoryStore } from "@mon/store";
import { createBackup } from "@mon/store/backup";
import { allTime } from "@mon/store/internal";
import { beforeEach, describe, expect, it } from "vitest";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { backupService, storeWithHours } from "./support/backup.ts";
import { dataStartMs, startBroker } from "./support/broker.ts";
import { runToEnd } from "./support/run.ts";

const day = 86_400_000;
const at = (days: number): number => dataStartMs + days * day;

let directory: string;
beforeEach(async () => {
  const temp = await TempDirectory.create();
  directory = temp.path;
  return () => temp[Symbol.asyncDispose]();
});

/** Restores a directory into an empty store. Samples are named by their metric and their day. */
async function restore(args: readonly string[] = [], keepFromMs = 0, from = directory) {
  await using store = new MemoryStore();
  await store.open();
  await using broker = await startBroker({ admin: backupService(store, keepFromMs) });
  const { code, stdout } = await runToEnd([
    "cluster",
    "restore",
    from,
    "--no-state",
    "--json",
    "--broker",
    broker.url,
    ...args,
  ]);
  const samples: string[] = [];
  for await (const { columns } of store.read({ hostId: "web-1", ...allTime }))
    for (const { series, timestampsMs } of columns)
      samples.push(...Array.from(timestampsMs, (ms) => `${series.name} ${(ms - dataStartMs) / day}`));
  const errors: string[] = JSON.parse(stdout).parts.flatMap(
    ({ error }: { error: string | null }) => error ?? [],
  );
  return { code, errors, samples: samples.sort() };
}

describe("with the backups of a cluster", () => {
  /** Writes the backup of a day, in which the metrics `a` and `b` have samples on some days. */
  async function backUp(createdDay: number, days: readonly number[], removals?: Partial<BackupRemovals>) {
    await using store = new MemoryStore();
    await store.open();
    const samples = ["a", "b"].map((name) => ({ name, value: 1 }));
    await store.write(days.map((one) => fragmentFromSamples("web-1", at(one), samples)));
    const record = {
      format: 1,
      expiredBeforeMs: at(createdDay - 10),
      deletesSinceMs: 0,
      deletes: [],
      ...removals,
    };
    const pieces = createBackup(store, {
      createdAtMs: at(createdDay),
      monVersion: "0.5.0",
      brokerId: "b1",
      storeId: "s",
      documents: removals && { removals: JSON.stringify(record) },
    });
    await openBackupStorage(directory).write(`reports-${createdDay}.backup`, pieces);
  }

  const deleteOf = (value: string, atDay: number, range = allTime) => ({
    atMs: at(atDay),
    selectors: [[{ label: "__name__", type: "=" as const, value }]],
    range,
  });

  it("an older file gives what had expired, except for what was deleted after it", async () => {
    await backUp(9, [0, 1, 8], {});
    const deletes = [deleteOf("a", 5), deleteOf("b", 10, { startMs: at(1), endMs: at(1) })];
    await backUp(15, [14], { deletes });
    expect(await restore()).toEqual({ code: 0, errors: [], samples: ["a 0", "a 1", "a 14", "b 0", "b 14"] });
    expect(await restore(["--dry-run"])).toEqual({ code: 0, errors: [], samples: [] });
  });

  it.each([
    ["no record", undefined],
    ["a record that begins too late", { deletesSinceMs: at(10) }],
    ["a record in a newer format", { format: 2 as never }],
  ])("with %s, the missing period is named, and --all restores it", async (_, removals) => {
    await backUp(9, [0, 1, 8]);
    await backUp(15, [8], removals);
    const newest = ["a 8", "b 8"];
    expect(await restore()).toEqual({
      code: 1,
      errors: [expect.stringMatching(/from 2026-11-2[34].* to 2026-11-2[45].* are left out.*--all/)],
      samples: newest,
    });
    expect(await restore([], at(2))).toEqual({ code: 0, errors: [], samples: newest });
    expect(await restore(["--all"])).toEqual({
      code: 0,
      errors: [],
      samples: ["a 0", "a 1", "a 8", "b 0", "b 1", "b 8"],
    });
  });
});

it("reads the record in the backups of release 0.5.0", async () => {
  const { code, samples } = await restore([], 0, fileURLToPath(new URL("fixtures/archive", import.meta.url)));
  expect([code, samples.map((sample) => sample.split(" ")[0])]).toEqual([0, ["expired", "recent"]]);
});

it("names the schedule and the remedy if a backup is deleted during the restore", async () => {
  await using store = await storeWithHours(1);
  const storage = openBackupStorage(directory);
  const names = ["b1", "b2"].map((brokerId) => scheduledName(brokerId, at(1)));
  for (const name of names)
    await storage.write(
      name,
      createBackup(store, { createdAtMs: at(1), monVersion: "0.5.0", storeId: name }),
    );
  const service = backupService(store);
  await using broker = await startBroker({
    admin: {
      async restore(requests, context) {
        const response = await service.restore(requests, context);
        for (const name of names) await rm(storage.pathOf(name), { force: true });
        return response;
      },
    },
  });
  const { code, stdout } = await runToEnd([
    "cluster",
    "restore",
    directory,
    "--no-state",
    "--broker",
    broker.url,
  ]);
  expect(code).toBe(1);
  expect(stdout).toMatch(
    /failed: the backup was deleted during the restore.*store\.backup\.keep.*run the command again/,
  );
});
