/** The mark by which one directory, once, may form a cluster. */
import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { replaceFile } from "@mon/base/node";
import { RaftError } from "@mon/raft";
import { LevelStorage } from "@mon/raft-level";

const markName = "FOUNDER";

/**
 * Prepares the directory of the first replica of a new cluster. The next `openReplica` with that directory forms the cluster.
 *
 * Call it once, from a command of its own. A service must not call it when it starts: it cannot tell its first start from one after
 * the loss of its disk, and would then form a second cluster.
 *
 * @throws {RaftError} RAFT_WRONG_CLUSTER if the directory belongs to a cluster; RAFT_STORAGE_LOCKED if a replica has it open
 */
export async function createCluster(directory: string): Promise<void> {
  // Opening the storage creates the directory, and fails while a replica uses it.
  await using storage = new LevelStorage({ directory });
  const identity = (await storage.stable.load())?.identity;
  if (identity !== undefined) {
    throw new RaftError(
      "RAFT_WRONG_CLUSTER",
      `${directory} belongs to ${identity.nodeId} of a cluster already: call createCluster only once, and not when the service starts`,
    );
  }
  await replaceFile(join(directory, markName), "");
}

export async function hasFounderMark(directory: string): Promise<boolean> {
  return (await readdir(directory)).includes(markName);
}

export function removeFounderMark(directory: string): Promise<void> {
  return rm(join(directory, markName), { force: true });
}
