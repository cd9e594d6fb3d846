import { isDeepStrictEqual } from "node:util";
import { type RecordedRetention, removalsOf } from "@mon/backup-storage";
import type { BackupSummary } from "@mon/store/backup";

const dayMs = 86_400_000;
/** A store frees the space of expired samples up to a day later, and a backup may include them until then. */
const overdueMsMax = dayMs + 4 * 3_600_000;
/** How far the time in a backup's header may be from that in its documents. */
const toleranceMs = 600_000;

/**
 * Checks whether a broker would leave out samples of a backup that the backup's own retention still keeps. If the two have different
 * rules, it assumes that the backup's longest and the broker's shortest retention may apply to the same series.
 *
 * @returns the two retentions that differ, or undefined if nothing would be left out
 */
export function retentionGapOf(
  backup: Pick<BackupSummary, "header" | "startMs" | "endMs">,
  broker: RecordedRetention,
  nowMs: number,
): { readonly backupMs: number; readonly brokerMs: number } | undefined {
  const { startMs, endMs } = backup;
  if (startMs === null || endMs === null) return undefined;
  const own = removalsOf(backup.header)?.retention ?? estimatedRetention(backup.header, startMs, broker);
  const selectorsOf = ({ rules }: RecordedRetention) => rules.map(({ hosts, match }) => [hosts, match]);
  const [ofBackup, ofBroker] = [retentionsOf(own), retentionsOf(broker)];
  const pairs = isDeepStrictEqual(selectorsOf(own), selectorsOf(broker))
    ? ofBackup.map((backupMs, i) => ({ backupMs, brokerMs: ofBroker[i]! }))
    : [{ backupMs: Math.max(...ofBackup), brokerMs: Math.min(...ofBroker) }];
  return pairs.find(
    ({ backupMs, brokerMs }) =>
      backupMs > brokerMs && startMs < nowMs - brokerMs && endMs >= nowMs - backupMs,
  );
}

function retentionsOf({ retentionMs, rules }: RecordedRetention): number[] {
  return [retentionMs, ...rules.map((rule) => rule.retentionMs)];
}

/** Backups before release 0.6.0 do not record the retention. It was longer than the broker's if their cutoff or samples show that. */
function estimatedRetention(
  header: BackupSummary["header"],
  startMs: number,
  broker: RecordedRetention,
): RecordedRetention {
  const { createdAtMs } = header;
  const byCutoffMs = createdAtMs - (removalsOf(header)?.expiredBeforeMs ?? createdAtMs);
  const ageMs = createdAtMs - startMs;
  const retentionMs = Math.max(
    byCutoffMs - toleranceMs > broker.retentionMs ? Math.ceil((byCutoffMs - toleranceMs) / dayMs) * dayMs : 0,
    ageMs - overdueMsMax > Math.max(...retentionsOf(broker)) ? Math.ceil(ageMs / dayMs + 1) * dayMs : 0,
  );
  return { retentionMs, rules: broker.rules };
}
