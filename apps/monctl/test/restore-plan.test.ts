import { truncate } from "node:fs/promises";
import {
  type BackupMembership,
  type BackupStorage,
  openBackupStorage,
  scheduledName,
} from "@mon/backup-storage";
import { StoreError } from "@mon/store";
import { createBackup, verifyBackup } from "@mon/store/backup";
import { beforeEach, expect, it } from "vitest";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { planRestore } from "../src/restore-plan.ts";
import { storeWithHours } from "./support/backup.ts";

let storage: BackupStorage;
beforeEach(async () => {
  const temp = await TempDirectory.create();
  storage = openBackupStorage(temp.path);
  return () => temp[Symbol.asyncDispose]();
});

interface Content {
  readonly name?: string;
  readonly storeId?: string;
  readonly isDamaged?: boolean;
  readonly membership?: BackupMembership;
}

async function backUp(brokerId: string, createdAtMs: number, content: Content = {}): Promise<string> {
  const { name = scheduledName(brokerId, createdAtMs), storeId = brokerId, isDamaged, membership } = content;
  await using store = await storeWithHours(1);
  if (isDamaged)
    store.exportPartition = () => {
      throw new StoreError("STORE_CORRUPT", "bad checksum");
    };
  const documents = membership && { membership: JSON.stringify(membership) };
  await storage.write(
    name,
    createBackup(store, { createdAtMs, brokerId, storeId, documents, monVersion: "0.3.0" }),
  );
  return name;
}

async function plan(untilMs?: number) {
  const { samples, states, unreadable, missingBrokers } = await planRestore(
    storage,
    (name) => verifyBackup(storage.read(name)),
    { untilMs },
  );
  const names = (files: readonly { name: string }[]) => files.map(({ name }) => name);
  return { samples: names(samples), states: names(states), unreadable: names(unreadable), missingBrokers };
}

it("takes each broker's newest complete backup, scheduled or manual, and later incomplete ones", async () => {
  await backUp("mon-1", 1, { isDamaged: true });
  await backUp("mon-1", 2);
  const complete = await backUp("mon-1", 3);
  const incomplete = await backUp("mon-1", 4, { isDamaged: true });
  const other = await backUp("mon-2", 5);
  await backUp("mon-2", 1, { name: "reports-mon-2.backup" });
  await backUp("mon-3", 1);
  const manual = await backUp("mon-3", 2, { name: "reports-mon-3.backup" });
  await backUp("mon-2", 6, { name: `${scheduledName("mon-2", 6)}.partial` });
  expect((await plan()).samples).toEqual([incomplete, other, complete, manual]);
});

it("takes the last backup of a lost disk, although the new disk has a newer one", async () => {
  await backUp("mon-1", 1);
  const lost = await backUp("mon-1", 2);
  const empty = await backUp("mon-1", 3, { storeId: "new" });
  expect(await plan()).toMatchObject({ samples: [empty, lost], states: [empty, lost] });
});

it.each([10, 200])(
  "names a file that is cut off after %i bytes, and falls back to an older one",
  async (bytes) => {
    const older = await backUp("mon-1", 1);
    const newest = await backUp("mon-1", 2);
    await truncate(storage.pathOf(newest), bytes);
    expect(await plan()).toMatchObject({ samples: [older], unreadable: [newest] });
  },
);

it("takes a cluster's state from the member that was furthest ahead, and names members without a backup", async () => {
  const cluster = { clusterId: "c", brokerIds: ["mon-1", "mon-2", "mon-3"] };
  const ahead = await backUp("mon-1", 1, { membership: { ...cluster, appliedIndex: 90 } });
  await backUp("mon-2", 2, { membership: { ...cluster, appliedIndex: 40 } });
  expect(await plan()).toMatchObject({ states: [ahead], missingBrokers: ["mon-3"] });

  const membership = { clusterId: "c.1a2b3c4d", brokerIds: ["mon-1"], appliedIndex: 3 };
  const recovered = await backUp("mon-1", 3, { storeId: "new", membership });
  await backUp("mon-3", 4, { storeId: "new too", membership });
  expect(await plan()).toMatchObject({
    samples: expect.arrayContaining([ahead, recovered]),
    states: [scheduledName("mon-3", 4)],
    missingBrokers: ["mon-3"],
  });
});

it("takes the backups of an earlier ring only until every member has one of the new ring", async () => {
  const ring = (appliedIndex: number, ...brokerIds: string[]) => ({
    membership: { clusterId: "c", appliedIndex, ringId: brokerIds.join(), brokerIds },
  });
  const before = [];
  for (const [i, id] of ["a", "b", "c"].entries())
    before.unshift(await backUp(id, 1 + i, ring(1, "a", "b", "c")));
  const a = await backUp("a", 4, ring(2, "a", "b"));
  expect((await plan()).samples).toEqual([a, ...before]);
  const b = await backUp("b", 5, ring(2, "a", "b"));
  expect((await plan()).samples).toEqual([b, a]);
  expect((await plan(3)).samples).toEqual(before);
});
