import { randomInt } from "node:crypto";
import { mkdir, readdir } from "node:fs/promises";
import { type Identity, RaftError } from "@mon/raft";
import { encodeConfState } from "@mon/raft/core";
import { emptyConfState } from "@mon/raft/internal";
import type { HardState, LogStore, SnapshotMeta, SnapshotStore, StableStore } from "@mon/raft/storage";
import type { Database, Snapshot } from "./database.ts";
import { failureOf } from "./failure.ts";
import type { Head } from "./head.ts";
import { scanLog } from "./log-scan.ts";

/** The source of a copy. */
export interface CopySource {
  readonly database: Database;
  readonly snapshots: Pick<SnapshotStore, "latest" | "open">;
}

/** The storage that a copy is written to. */
export interface CopyTarget {
  readonly directory: string;
  readonly log: LogStore;
  readonly stable: StableStore;
  readonly snapshots: SnapshotStore;
  close(): Promise<void>;
}

/** How often to retry when a concurrent snapshot and compaction make the view inconsistent. */
const maxAttempts = 10;

/** Copies the source to empty storage, then closes the copy. */
export async function copyStorage(source: CopySource, copy: CopyTarget): Promise<void> {
  await assertEmpty(copy.directory);
  const { snapshot, head, meta } = await consistentView(source);
  try {
    if (meta !== undefined) {
      const sink = await copy.snapshots.create(meta);
      try {
        for await (const piece of source.snapshots.open(meta)) await sink.write(piece);
        await sink.commit();
      } finally {
        await sink.abort();
      }
    }
    await copyLog(source.database, snapshot, head, copy);
  } finally {
    await snapshot.close();
    await copy.close();
  }
}

/** Turns a copy into the storage of a new node that is the only member of its cluster, and closes it. */
export async function foundCluster(
  copy: CopyTarget,
  { nodeId, clusterId }: Omit<Identity, "incarnation">,
): Promise<void> {
  try {
    const { hardState, lastIndex } = await copy.log.open();
    if (hardState === undefined) {
      throw new RaftError("RAFT_STORAGE_FAILED", `${copy.directory}: there is no log`);
    }
    const position = { index: lastIndex + 1, term: hardState.term + 1 };
    const data = encodeConfState({ ...emptyConfState, voters: [nodeId] });
    // The only voter has stored it, so it and all entries before it are committed.
    await copy.log.append({
      hardState: { term: position.term, votedFor: undefined, commit: position.index },
      reset: undefined,
      entries: [{ ...position, type: "config", data, timestampMs: 0 }],
    });
    const incarnation = randomInt(1, 2 ** 48 - 1);
    await copy.stable.save({ identity: { nodeId, clusterId, incarnation }, peers: {} });
  } finally {
    await copy.close();
  }
}

async function assertEmpty(directory: string): Promise<void> {
  try {
    await mkdir(directory, { recursive: true, mode: 0o700 });
    const [name] = await readdir(directory);
    if (name === undefined) return;
    throw new RaftError("RAFT_STORAGE_FAILED", `${directory}: expected an empty directory, got ${name}`);
  } catch (cause) {
    throw failureOf(cause, directory);
  }
}

/** Returns a consistent view of the log, and a Raft snapshot that covers all entries before its first one. */
async function consistentView({
  database,
  snapshots,
}: CopySource): Promise<{ snapshot: Snapshot; head: Head; meta: SnapshotMeta | undefined }> {
  for (let attempt = 1; attempt <= maxAttempts; attempt++) {
    const meta = await snapshots.latest();
    const view = database.snapshot();
    const head = await view.head;
    if (head.base.index <= (meta?.index ?? 0)) return { snapshot: view.snapshot, head, meta };
    await view.snapshot.close();
  }
  throw new RaftError(
    "RAFT_BUSY",
    `a new snapshot interrupted the copy ${maxAttempts} times in a row: try again`,
  );
}

async function copyLog(
  database: Database,
  snapshot: Snapshot,
  head: Head,
  { log }: CopyTarget,
): Promise<void> {
  await log.open();
  const { hardState } = head;
  if (hardState === undefined) return;
  // The commit index of each batch is capped, because it must not exceed the entries stored so far.
  const upTo = (index: number): HardState => ({ ...hardState, commit: Math.min(hardState.commit, index) });
  const { index, term } = head.base;
  await log.append({ hardState: upTo(index), reset: { index, term }, entries: [] });
  await scanLog(database, head, {
    snapshot,
    onEntries: async (entries) => {
      const last = entries.at(-1);
      if (last === undefined) return;
      await log.append({ hardState: upTo(last.index), reset: undefined, entries });
    },
  });
}
