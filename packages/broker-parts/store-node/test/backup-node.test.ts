import { readFile } from "node:fs/promises";
import { create } from "@bufbuild/protobuf";
import { openBackupStorage } from "@mon/backup-storage";
import { GetBackupScheduleResponseSchema } from "@mon/proto";
import { MemoryStore } from "@mon/store";
import { createBackup } from "@mon/store/backup";
import { allTime } from "@mon/store/internal";
import { expect, it, vi } from "vitest";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import { BackupDirectory } from "../src/backups/backup-directory.ts";
import { BackupNode } from "../src/backups/backup-node.ts";

it("a restore through another broker counts as running while that broker is busy, or has just died", async () => {
  const clock = new VirtualClock(0);
  const getBackupSchedule = vi.fn().mockRejectedValue(new Error("timeout"));
  const respond = (restoringMs: number) =>
    getBackupSchedule.mockResolvedValueOnce(
      create(GetBackupScheduleResponseSchema, { backups: {}, restoringMs }),
    );
  const cluster = {
    nodeId: "a",
    state: { members: new Map([["b", { state: "active" }]]) },
    isHeard: (): boolean => true,
    peer: () => ({ client: () => ({ getBackupSchedule }) }),
  };
  const node = new BackupNode({
    cluster,
    clock,
    schedule: {},
    openStorage: () => openBackupStorage("unused"),
  } as never);
  respond(0);
  expect(await node.isRestoring()).toBe(false);
  expect(await node.isRestoring()).toBe(true);
  respond(1_000);
  cluster.isHeard = () => false;
  expect([await node.isRestoring(), await node.isRestoring()]).toEqual([true, true]);
  clock.advanceSync(1_000);
  expect(await node.isRestoring()).toBe(false);
});

it("a broker reports its earlier backups of a shared store before it is known who makes the next", async () => {
  await using temp = await TempDirectory.create();
  await using store = new MemoryStore();
  await store.open();
  const createdAtMs = Date.UTC(2026, 0, 1);
  const storage = openBackupStorage(temp.path);
  await new BackupDirectory(storage, "a").add(
    createdAtMs,
    createBackup(store, { createdAtMs, monVersion: "0.5.0" }),
  );
  const node = new BackupNode({
    brokerId: "a",
    isStoreShared: true,
    clock: new VirtualClock(createdAtMs + 120_000),
    schedule: { everyMs: 60_000, keep: 2, incremental: true },
    openStorage: () => storage,
  } as never);
  node.scheduled.start();
  await expect.poll(async () => (await node.status()).restorableUntilMs).toBe(BigInt(createdAtMs));
  expect(node.scheduled.startEarly()).toBe(false);
  await node.stop();
});

it("the marker of an incomplete backup names a loss once, although several brokers have recorded it", async () => {
  await using temp = await TempDirectory.create();
  const reason = "redis at 127.0.0.1:1 came back without the data it had";
  const source = {
    kind: "test",
    async *partitions() {},
    async *exportPartition() {},
    hosts: async () => [],
    lossRecords: async () =>
      ["a", "b"].map((id) => ({ id, reason, range: allTime, copies: [], copiesNeeded: 1 })),
  };
  const directory = new BackupDirectory(openBackupStorage(temp.path), "a");
  await directory.add(0, createBackup(source, { createdAtMs: 0, monVersion: "0.5.0" }));
  const [backup] = await directory.list();
  expect(await readFile(`${temp.path}/${backup!.name}.incomplete`, "utf8")).toBe(
    `some samples are lost or cannot be read\n${reason}\n`,
  );
});
