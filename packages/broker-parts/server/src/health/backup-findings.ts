import { lengthOfTime } from "@mon/runtime";
import type { BackupFailureFacts, HealthFacts } from "./facts.ts";
import type { Finding } from "./finding.ts";

/** Reports a scheduled backup that failed or is incomplete, until a complete one is made. */
export function backupFindings({ backupFailure, nowMs }: HealthFacts): Finding[] {
  if (backupFailure === undefined) return [];
  const { isIncomplete, reason, lastCompleteMs } = backupFailure;
  const fallback =
    lastCompleteMs === undefined
      ? "no complete backup is known"
      : `the newest complete backup is ${lengthOfTime(Math.max(0, nowMs - lastCompleteMs))} old`;
  return [
    {
      kind: "backup_failed",
      severity: "warning",
      summary: `the last scheduled backup ${isIncomplete ? "is incomplete" : "failed"}`,
      meaning: `${reason}; ${fallback}`,
      remedy: remedyFor(backupFailure),
      brokerIds: [],
    },
  ];
}

function remedyFor({ isIncomplete, reason }: BackupFailureFacts): string {
  if (isIncomplete)
    return "fix the cause: the backup is repeated, and the complete backups are kept until then";
  if (/\b(EROFS|EACCES|EPERM|ENOENT)\b/.test(reason))
    return "create store.backup.directory for the broker's user; under systemd, list it in ReadWritePaths and restart the broker";
  if (/\b(ENOSPC|EDQUOT)\b/.test(reason))
    return "free some space in store.backup.directory, or delete old backups and lower store.backup.keep";
  return "check the store and the store.backup settings: the backup is tried again every minute";
}
