import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { type BackupSource, createBackup, verifyBackup } from "../src/backup.ts";
import { blockMs, blockStart, StoreError } from "../src/index.ts";
import type { Loss } from "../src/loss/loss.ts";
import { LossLedger } from "../src/loss/loss-ledger.ts";
import { allTime } from "../src/sample/time-range.ts";

const loss: Loss = {
  id: "segment",
  reason: "a file is missing",
  range: { startMs: 100, endMs: 200 },
  hostIds: ["web-1"],
  copies: [{ storeId: "store-a", brokerId: "", lastWriteMs: 500 }],
  copiesNeeded: 1,
};
const everything = { range: allTime };

/** A broker's disk: the losses of its store, and the file of its ledger. */
class Disk {
  losses: Loss[] = [];
  text: string | undefined;
  isFull = false;

  async start(brokerId = "a", isReplicated = false): Promise<LossLedger> {
    const ledger = new LossLedger({
      brokerId,
      isReplicated,
      storeId: () => `store-${brokerId}`,
      now: () => 1_000,
      store: {
        lossRecords: async () => this.losses,
        endLoss: async (id) => {
          this.losses = this.losses.filter((one) => one.id !== id);
        },
      },
      read: () => this.text,
      write: (text) => {
        if (this.isFull) throw new Error("ENOSPC");
        this.text = text;
      },
    });
    ledger.load();
    await ledger.refresh();
    return ledger;
  }
}

const diskWith = (state: Partial<Disk>): Disk => Object.assign(new Disk(), { losses: [loss] }, state);

function backupOf(source: Partial<BackupSource>, header: { createdAtMs?: number; storeId?: string } = {}) {
  const empty = { kind: "test", async *partitions() {}, async *exportPartition() {}, hosts: async () => [] };
  return verifyBackup(
    createBackup(
      { ...empty, ...source },
      { createdAtMs: 501, storeId: "store-a", monVersion: "1.0.0", ...header },
    ),
  );
}
const lacking = (...losses: Loss[]) => ({ lossRecords: async () => losses });

it("names a loss in its hosts and range, even after the store has forgotten it (P5)", async () => {
  const disk = diskWith({});
  await disk.start();
  disk.losses = [];
  const ledger = await disk.start();
  expect(ledger.reasonsIn({ range: { startMs: 200, endMs: 300 } })).toEqual([loss.reason]);
  expect(ledger.reasonsIn({ range: { startMs: 201, endMs: 300 } })).toEqual([]);
  expect(ledger.reasonsIn({ ...everything, hostIds: ["web-2"] })).toEqual([]);
});

it("reads a file of version 1, and does not record its loss again", async () => {
  const text = readFileSync(new URL("fixtures/losses-1.json", import.meta.url), "utf8");
  expect((await diskWith({ text }).start()).open).toMatchObject([{ id: "3fa85f645717" }]);
});

it.each(["", "null", '{"version":2}', '{"version":1,"records":[{}],"sources":[]}'])(
  "takes the file %j for a loss of anything",
  async (text) => {
    const ledger = await diskWith({ text, losses: [] }).start();
    expect(ledger.reasonsIn({ range: loss.range })).toEqual([expect.stringContaining("cannot be read")]);
  },
);

it("keeps a record in memory while the disk is full, and saves it later", async () => {
  const disk = diskWith({ isFull: true });
  const ledger = await disk.start();
  expect(ledger.open).toHaveLength(1);
  expect(() => ledger.save()).toThrow("ENOSPC");
  disk.isFull = false;
  ledger.save();
  expect(disk.text).toContain(loss.reason);
});

it.each([
  ["a complete, newer backup", lacking(), {}, true],
  ["a backup that lacks other hosts", lacking({ ...loss, hostIds: ["web-2"] }), {}, true],
  ["a backup from the time of the last write", lacking(), { createdAtMs: 500 }, false],
  ["a backup of another store", lacking(), { storeId: "store-b" }, false],
  ["a backup that lacks the same samples", lacking(loss), {}, false],
  ["a backup that does not track losses", {}, {}, false],
])("decides whether %s ends a loss", async (_, source, header, ends) => {
  const disk = diskWith({});
  const ledger = await disk.start();
  const backup = await backupOf(source, header);
  expect([ledger.restored(backup, true).length, ledger.open.length]).toEqual([Number(ends), 1]);
  ledger.restored(backup);
  await ledger.clearStore();
  expect([ledger.open.length, disk.losses.length]).toEqual(ends ? [0, 0] : [1, 1]);
});

it("carries a loss through a backup to another store, where a complete backup ends it (P5)", async () => {
  const backup = await backupOf(lacking(loss));
  expect(backup).toMatchObject({ partitionsDamaged: 1, damage: [loss.reason], losses: [loss] });
  const ledger = await new Disk().start("b");
  ledger.restored(backup);
  expect(ledger.reasonsIn(everything)).toEqual([loss.reason]);
  ledger.restored(await backupOf(lacking()));
  ledger.restored(backup);
  expect(ledger.open).toEqual([]);
});

it("derives a backup's loss from its unreadable partitions", async () => {
  const startMs = blockStart("db-1", 0);
  const { losses } = await backupOf({
    async *partitions() {
      yield { hostId: "db-1", blockStartMs: startMs };
    },
    exportPartition() {
      throw new StoreError("STORE_CORRUPT", "a bad chunk");
    },
  });
  expect(losses).toMatchObject([{ hostIds: ["db-1"], range: { startMs, endMs: startMs + blockMs - 1 } }]);
});

it("lists a loss that was found and repaired while a backup ran", async () => {
  const disk = diskWith({});
  const ledger = await disk.start();
  disk.losses = [];
  await ledger.confirmIntact(loss.id);
  expect([ledger.ofStore(1_000).length, ledger.ofStore(1_001).length]).toEqual([1, 0]);
});

it("records a file again that is lost a second time", async () => {
  const disk = diskWith({});
  const ledger = await disk.start();
  disk.losses = [];
  await ledger.confirmIntact();
  disk.losses = [loss];
  await ledger.refresh();
  await ledger.clearStore();
  expect([ledger.open.length, disk.losses.length]).toEqual([1, 1]);
});

it("lets another member accept a lost copy, and is not reopened by an outdated member", async () => {
  const disk = diskWith({});
  const [a, b] = [await disk.start("a", true), await new Disk().start("b", true)];
  const outdated = a.encode();
  b.merge(outdated);
  expect([a.ofStore().length, b.ofStore(), b.reasonsIn(everything)]).toEqual([1, [], []]);
  b.accept(b.open);
  b.merge(outdated);
  a.merge(b.encode());
  await a.clearStore();
  expect([a.open, b.open, disk.losses]).toEqual([[], [], []]);
});

it("drops a record when its last sample has expired", async () => {
  const ledger = await diskWith({}).start();
  const outdated = ledger.encode();
  ledger.expire(200);
  expect(ledger.open).toHaveLength(1);
  ledger.expire(201);
  ledger.merge(outdated);
  await ledger.refresh();
  expect(ledger.open).toEqual([]);
});

it("covers the losses above its limit with one record", async () => {
  const losses = Array.from({ length: 600 }, (_, i) => ({
    ...loss,
    id: `${i}`,
    range: { startMs: i, endMs: i },
  }));
  const disk = diskWith({ losses });
  const ledger = await disk.start();
  expect(ledger.open).toHaveLength(501);
  expect(ledger.reasonsIn(losses.at(-1)!)).toEqual([expect.stringContaining("more than 500")]);
  ledger.accept(ledger.open);
  await ledger.clearStore();
  expect(disk.losses).toEqual([]);
});
