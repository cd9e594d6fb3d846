import type { RecordedRetention } from "@mon/backup-storage";
import type { BackupSummary } from "@mon/store/backup";
import type { Context } from "./context.ts";
import { MonctlError } from "./errors.ts";
import { restoreNothing } from "./report-backup.ts";
import { retentionGapOf } from "./retention-gap.ts";
import { formatDuration, formatInstant } from "./time.ts";

/** The description of `--allow-partial`. */
export const allowPartialHelp = "leave out the samples that are older than the broker's retention";

/** @throws {MonctlError} if the broker's retention would leave out samples that the backups' own retention still keeps */
export async function assertRetentionCovers(
  context: Context,
  backups: readonly BackupSummary[],
): Promise<void> {
  if (backups.every(({ startMs }) => startMs === null)) return;
  const { retention, keepFromMs } = await restoreNothing(context, backups[0]!.header);
  const broker: RecordedRetention =
    retention === "" ? await olderBrokerRetention(context) : JSON.parse(retention);
  const nowMs = Number(keepFromMs) + broker.retentionMs;
  for (const backup of backups) {
    const gap = retentionGapOf(backup, broker, nowMs);
    if (gap === undefined) continue;
    const wanted = formatDuration(gap.backupMs);
    const rules = broker.rules.length === 0 ? "" : " and check store.retentionRules";
    throw new MonctlError(
      "MONCTL_FAILURE",
      `no samples were restored: the backup has a retention of ${wanted} and begins at ${formatInstant(backup.startMs!)}, but the broker has a ` +
        `retention of ${formatDuration(gap.brokerMs)}; run monctl config set store.retentionMs=${wanted}${rules}, or leave out the older samples with --allow-partial`,
    );
  }
}

/** Whether the saved settings of a backup may change the retention, which can then be checked only after they are restored. */
export function setsRetention({ header }: BackupSummary): boolean {
  return /"store\.retention(?:Ms|Rules)"/.test(header.documents?.settings ?? "");
}

async function olderBrokerRetention(context: Context): Promise<RecordedRetention> {
  const { admin } = await context.broker();
  const { store } = await admin.status({}, { signal: context.stop, timeoutMs: context.settings.timeoutMs });
  return { retentionMs: Number(store?.retentionMs), rules: [] };
}
