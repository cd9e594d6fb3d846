import type { RecordedRetention } from "@mon/backup-storage";
import type { BackupHeader } from "@mon/store/internal";
import { expect, it } from "vitest";
import { retentionGapOf } from "../src/retention-gap.ts";

const day = 86_400_000;
const nowMs = 1_000 * day;

function kept(days: number, ruleDays?: number): RecordedRetention {
  const rules = ruleDays === undefined ? [] : [{ hosts: "*", match: "up", retentionMs: ruleDays * day }];
  return { retentionMs: days * day, rules };
}

/** A backup that was made `ageDays` ago, with the samples of the `days` before that. */
function backup(removals: object | undefined, days: number, ageDays = 1) {
  const createdAtMs = nowMs - ageDays * day;
  const documents = removals && { removals: JSON.stringify({ format: 1, ...removals }) };
  const header = { createdAtMs, documents } as BackupHeader;
  return { header, startMs: createdAtMs - days * day, endMs: createdAtMs };
}

it.each([
  ["a shorter retention", backup({ retention: kept(90) }, 30), kept(7), true],
  ["few samples that have aged", backup({ retention: kept(90) }, 2, 30), kept(7), true],
  ["a missing rule", backup({ retention: kept(7, 400) }, 30), kept(7), true],
  ["a shorter rule", backup({ retention: kept(7, 400) }, 30), kept(7, 20), true],
  ["the same retention", backup({ retention: kept(7, 1) }, 8), kept(7, 1), false],
  ["young samples", backup({ retention: kept(90) }, 3), kept(7), false],
  ["samples that have expired anyway", backup({ retention: kept(90) }, 30, 100), kept(7), false],
  ["the cutoff of an older release", backup({ expiredBeforeMs: nowMs - 120 * day }, 2, 30), kept(7), true],
  ["the same cutoff in an older release", backup({ expiredBeforeMs: nowMs - 8 * day }, 8), kept(7), false],
  ["old samples without any record", backup(undefined, 30), kept(7), true],
])("%s", (_, summary, broker, hasGap) => {
  expect(retentionGapOf(summary, broker, nowMs) !== undefined).toBe(hasGap);
});
