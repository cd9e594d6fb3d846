import { stat } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { buffer } from "node:stream/consumers";
import {
  type BackupStorage,
  isS3Url,
  newestStates,
  openBackupStorage,
  readBackupHeader,
  scheduledFiles,
} from "@mon/backup-storage";
import { decodeStateBackup, originOf } from "@mon/cluster";
import type { BrokerConfig } from "@mon/config";
import { BackupError } from "@mon/store/backup";
import type { BackupHeader } from "@mon/store/internal";
import { stateFileOf } from "./cluster-backup.ts";

/** A backup of a cluster's state. */
interface FoundState {
  /** The file that it came from. */
  readonly path: string;
  /** The state in the format of `cluster.backup`. */
  readonly bytes: Uint8Array;
}

/** The file in which `monctl cluster backup --all` saves the state. */
const stateName = "cluster.backup";

/**
 * Reads the cluster's state from a `cluster.backup`, from a scheduled backup, or from the newest of these in a directory or bucket.
 *
 * @param skipped - called for each damaged file that is passed over
 * @throws if there is no such state, or if the directory has those of several clusters
 */
export async function findStateBackup(
  location: string,
  { s3 }: Pick<BrokerConfig["store"]["backup"], "s3">,
  skipped: (problem: string) => void,
): Promise<FoundState> {
  const isFolder = isS3Url(location) ? !location.endsWith(".backup") : (await stat(location)).isDirectory();
  if (!isFolder) return await readState(openBackupStorage(dirname(location), { s3 }), basename(location));

  const states = (await statesIn(openBackupStorage(location, { s3 }), skipped))
    .map((found) => ({ ...found, ...decodeStateBackup(found.bytes, Number.POSITIVE_INFINITY) }))
    .sort((a, b) => b.createdAtMs - a.createdAtMs);
  if (states.length === 0)
    throw new Error(`it has no ${stateName}, and no scheduled backup with a cluster's state`);
  if (new Set(states.map(({ state }) => originOf(state.clusterId))).size === 1) return states[0]!;
  const choices = states.map(({ path, state }) => `${path} (cluster ${state.clusterId})`);
  throw new Error(`it has backups of several clusters: name one of ${choices.join(", ")}`);
}

/** Returns the newest scheduled state of each cluster, and the manual one. */
async function statesIn(storage: BackupStorage, skipped: (problem: string) => void): Promise<FoundState[]> {
  const files = await storage.list();
  let newest: { name: string; header: BackupHeader }[] = [];
  for (const { name } of scheduledFiles(files)) {
    try {
      const header = await readBackupHeader(storage.read(name));
      if (header.documents?.cluster !== undefined) newest = newestStates([...newest, { name, header }]);
    } catch (error) {
      if (!(error instanceof BackupError)) throw error;
      skipped(`${storage.pathOf(name)}: ${error.message}`);
    }
  }
  const manual = files.filter(({ name }) => name === stateName);
  return await Promise.all([...newest, ...manual].map(({ name }) => readState(storage, name)));
}

async function readState(storage: BackupStorage, name: string): Promise<FoundState> {
  const path = storage.pathOf(name);
  if (!(await isStoreBackup(storage.read(name)))) return { path, bytes: await buffer(storage.read(name)) };
  const { documents } = await readBackupHeader(storage.read(name));
  if (documents?.cluster !== undefined) return { path, bytes: stateFileOf(documents.cluster) };
  throw new Error("this is not a backup of a cluster's state: start a broker, and run monctl backup restore");
}

async function isStoreBackup(pieces: AsyncIterable<Uint8Array>): Promise<boolean> {
  for await (const first of pieces) return Buffer.from(first.subarray(0, 6)).toString() === "MONBAK";
  return false;
}
