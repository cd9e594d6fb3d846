import { create } from "@bufbuild/protobuf";
import { openBackupStorage } from "@mon/backup-storage";
import { GetBackupScheduleResponseSchema } from "@mon/proto";
import { expect, it, vi } from "vitest";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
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
