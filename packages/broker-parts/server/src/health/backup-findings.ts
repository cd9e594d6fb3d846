import { lengthOfTime } from "@mon/runtime";
import type { BackupFailureFacts, HealthFacts } from "./facts.ts";
import type { Finding } from "./finding.ts";

export function backupFindings(facts: HealthFacts): Finding[] {
  return [...failureFindings(facts), ...coverageFindings(facts)];
}

function coverageFindings({ backupCoverage }: HealthFacts): Finding[] {
  const { unscheduled = [], withoutDirectory = [] } = backupCoverage ?? {};
  const gaps = [
    {
      brokerIds: unscheduled,
      summary: `no backups are scheduled on ${unscheduled.toSorted().join(", ")}`,
      meaning: "the backups of the other brokers may lack some of the cluster's samples",
      remedy: "give all brokers one schedule: monctl config set store.backup.everyMs=1d",
    },
    {
      brokerIds: withoutDirectory,
      summary: `the backups of ${withoutDirectory.toSorted().join(", ")} go to the data directory`,
      meaning: "they would be lost with the disk, unlike those of the other brokers",
      remedy: "set store.backup.directory in the configuration file there, and restart the broker",
    },
  ];
  return gaps
    .filter(({ brokerIds }) => brokerIds.length > 0)
    .map((gap) => ({ kind: "backup_missing", severity: "warning", ...gap }));
}

/** Reports a scheduled backup that failed or is incomplete, until a complete one is made. */
function failureFindings({ backupFailure, nowMs }: HealthFacts): Finding[] {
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
