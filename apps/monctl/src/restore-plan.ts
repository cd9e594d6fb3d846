import {
  type BackupStorage,
  membershipOf,
  newestStates,
  readBackupHeader,
  scheduledFiles,
} from "@mon/backup-storage";
import type { BackupSummary } from "@mon/store/backup";
import { backupError } from "./backup-file.ts";

/** The names under which `cluster backup --all` saves the reports of a shared store, or of one broker. */
const manualName = /^reports(-.+)?\.backup$/;

/** A backup that has passed verification. */
export interface VerifiedBackup extends BackupSummary {
  readonly name: string;
}

/** What to restore from a directory. */
export interface RestorePlan {
  /** The files whose samples are restored. Incomplete ones come first, so that complete ones can end the losses that they record. */
  readonly samples: readonly VerifiedBackup[];
  /** The files whose state is restored, newest first. */
  readonly states: readonly VerifiedBackup[];
  /** The files that would have been used, but cannot be read. */
  readonly unreadable: readonly { readonly name: string; readonly error: unknown }[];
  /** The members of the backed-up cluster that have no usable file here. */
  readonly missingBrokers: readonly string[];
}

/**
 * Chooses all manual backups, and for each store the newest complete scheduled backup and the incomplete ones after it. The choice
 * is by store and not by broker, because the newest backup of a broker with a new disk is empty.
 *
 * @param verify - reads a file to its end
 */
export async function planRestore(
  storage: BackupStorage,
  verify: (name: string) => Promise<BackupSummary>,
): Promise<RestorePlan> {
  const files = await storage.list();
  const chosen: VerifiedBackup[] = [];
  const unreadable: { name: string; error: unknown }[] = [];
  const choose = async (name: string): Promise<void> => {
    try {
      chosen.push({ name, ...(await verify(name)) });
    } catch (error) {
      unreadable.push({ name, error });
    }
  };

  for (const { name, brokerId } of scheduledFiles(files)) {
    const newer = chosen.filter((backup) => backup.header.brokerId === brokerId && isComplete(backup));
    try {
      const { storeId } = await readBackupHeader(storage.read(name));
      if (!newer.some(({ header }) => header.storeId === storeId)) await choose(name);
    } catch (error) {
      // Without its header, nothing shows that a newer file replaces this one.
      unreadable.push({ name, error: backupError(error, storage.pathOf(name)) });
    }
  }
  for (const name of files.map((file) => file.name).sort()) if (manualName.test(name)) await choose(name);

  return {
    samples: chosen.toSorted((a, b) => Number(isComplete(a)) - Number(isComplete(b))),
    states: newestStates(chosen),
    unreadable,
    missingBrokers: missingBrokersOf(chosen),
  };
}

/** A recovered cluster is counted separately, because its backups do not have the samples from before the recovery. */
function missingBrokersOf(backups: readonly VerifiedBackup[]): string[] {
  const clusters = Map.groupBy(backups, ({ header }) => membershipOf(header)?.clusterId);
  const missing = [...clusters.values()].flatMap((ofCluster) => {
    const { brokerIds = [] } = membershipOf(newestStates(ofCluster)[0]!.header) ?? {};
    // The backups of earlier releases do not name their cluster.
    const present = [...ofCluster, ...(clusters.get(undefined) ?? [])].map(({ header }) => header.brokerId);
    return brokerIds.filter((id) => !present.includes(id));
  });
  return [...new Set(missing)].sort();
}

function isComplete({ partitionsDamaged }: BackupSummary): boolean {
  return partitionsDamaged === 0;
}
