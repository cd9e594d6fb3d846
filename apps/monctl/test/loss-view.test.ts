import { create } from "@bufbuild/protobuf";
import { type LossRecord, LossRecordSchema } from "@mon/proto";
import { expect, it } from "vitest";
import { groupLosses, lossRemedy, stillLost } from "../src/loss-view.ts";

const iso = (ms: number): string => new Date(ms).toISOString();

function gap(brokerId: string, endMs: number, port = 1, storeId = "s"): LossRecord {
  return create(LossRecordSchema, {
    id: `${brokerId}-${endMs}`,
    reason: `redis at 127.0.0.1:${port} came back with an older copy of its data: samples from ${iso(0)} to ${iso(endMs)} may be missing`,
    copies: [{ brokerId, storeId, lastWriteMs: BigInt(endMs) }],
    copiesNeeded: 1,
  });
}

const records = [gap("b1", 1), gap("b2", 3), gap("b3", 2)];

it("the records of one loss of a shared Redis are shown as one, with advice that needs no particular backup", () => {
  const groups = groupLosses([...records, gap("b4", 1, 2), gap("b5", 1, 1, "other")]);
  expect(groups.map((group) => group.map(({ id }) => id))).toEqual([
    ["b2-3", "b1-1", "b3-2"],
    ["b4-1"],
    ["b5-1"],
  ]);
  expect(lossRemedy(groups[0]!)).toBe(
    `restore the newest backups, of any broker. Unless a complete one began after ${iso(3)}, later samples may stay missing: ` +
      "then run monctl store accept-loss b2-3 b1-1 b3-2",
  );
});

it("a restore says once why such a loss remains, and how to end it", () => {
  expect(stillLost(records)).toEqual([
    expect.stringMatching(
      /^still lost: b2-3 .*\(3 records\); samples that were written after the backup.*accept-loss b2-3 b1-1 b3-2$/,
    ),
  ]);
});

it("all that one failover has lost is shown as one loss, although no record has its whole range", () => {
  const ofJournal = (brokerId: string): LossRecord => ({
    ...gap(brokerId, 9),
    reason: `redis has lost recent writes; samples from ${iso(2)} to ${iso(9)} may be missing`,
  });
  const groups = groupLosses([...records, ofJournal("b1"), ofJournal("b2")]);
  expect(groups.map((group) => [group[0].reason, group.length])).toEqual([[gap("b1", 9).reason, 5]]);
});
