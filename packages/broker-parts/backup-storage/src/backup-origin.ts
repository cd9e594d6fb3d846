import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { type ClusterState, originOf } from "@mon/cluster";
import { type BackupHeader, type Pieces, readBackup } from "@mon/store/internal";

/** The document `membership` of a backup that a cluster member has made. */
export interface BackupMembership {
  readonly clusterId: string;
  /** The last Raft entry that the broker had applied. */
  readonly appliedIndex: number;
  /** The brokers whose stores hold the cluster's samples; empty if they share a store. */
  readonly brokerIds: readonly string[];
  /** Identifies their ring; absent if it was changing, if they share a store, and before release 0.4.0. */
  readonly ringId?: string | undefined;
}

/** Returns a hash of all that decides which broker has which samples. Unlike the epoch of the ring, it does not change with a delete. */
export function ringIdOf({ clusterId, ring: { members, parameters } }: ClusterState): string {
  const settings = Object.entries(parameters).filter(([, value]) => value !== undefined);
  const placement = [clusterId, members.map(({ id, weight, zone }) => [id, weight, zone]), settings.sort()];
  return hash("sha256", JSON.stringify(placement)).slice(0, 16);
}

/** Reads and verifies only the header of a backup. @throws {BackupError} */
export async function readBackupHeader(pieces: Pieces): Promise<BackupHeader> {
  for await (const part of readBackup(pieces)) if (part.kind === "header") return part.header;
  assert.fail("a backup begins with its header");
}

/** Returns undefined for a backup of a standalone broker, or of an earlier release. */
export function membershipOf({
  documents,
}: BackupHeader | Pick<BackupHeader, "documents">): BackupMembership | undefined {
  return documents?.membership === undefined ? undefined : JSON.parse(documents.membership);
}

/**
 * Returns the backup with the newest state of each cluster or standalone broker, newest first. A cluster stays the same across a
 * recovery. The Raft index counts before the time, because a member that is cut off still makes backups of its outdated state.
 */
export function newestStates<Backup extends { readonly header: BackupHeader }>(
  backups: readonly Backup[],
): Backup[] {
  const newestFirst = backups
    .toSorted((a, b) => b.header.createdAtMs - a.header.createdAtMs)
    .map((backup) => ({ backup, clusterId: "", appliedIndex: 0, ...membershipOf(backup.header) }));
  const origins = Map.groupBy(
    newestFirst,
    ({ backup, clusterId }) => originOf(clusterId) || backup.header.storeId,
  );
  return [...origins.values()].map(
    (all) =>
      all.reduce((best, next) =>
        next.clusterId === best.clusterId && next.appliedIndex > best.appliedIndex ? next : best,
      ).backup,
  );
}
