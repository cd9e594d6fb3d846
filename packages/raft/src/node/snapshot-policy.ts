import type { Application } from "../core/ready.ts";
import type { Status } from "../core/status.ts";
import type { LogIndex, NodeId } from "../entry.ts";
import type { RaftNodeOptions } from "./options.ts";

/** Without a fixed number of entries, a snapshot waits for `snapshotMinEntries`, or for this many bytes of entries. */
const logBytesMin = 64 << 20;
/** It also waits until the log since the last one has this share of its size, so snapshots write at most twice what the log does. */
const logShare = { min: 1 / 2, max: 3 / 4 } as const;
/** What an entry takes in a log beside its data. */
const entryBytes = 32;

/** A leader keeps its log for members that are catching up through at most this many snapshots in a row. */
export const keptSnapshotsMax = 8;

/** Decides when a node takes its next snapshot, and which entries it then keeps. */
export class SnapshotPolicy {
  readonly #everyEntries: number | undefined;
  readonly #minEntries: number;
  readonly #logShare: number;
  /** The size of the entries that were applied since the last snapshot began. */
  #bytes: number;
  /** The indexes of the last snapshots, oldest first. */
  readonly #indexes: LogIndex[] = [];

  /**
   * @param id - selects the node's share, so that the members of a cluster do not all write a large snapshot at once
   * @param appliedBytes - the size of the entries since the last snapshot that are not applied again
   */
  constructor(
    id: NodeId,
    options: Pick<RaftNodeOptions, "snapshotEveryEntries" | "snapshotMinEntries">,
    appliedBytes = 0,
  ) {
    this.#bytes = appliedBytes;
    this.#everyEntries = options.snapshotEveryEntries;
    this.#minEntries = options.snapshotMinEntries;
    this.#logShare = logShare.min + (logShare.max - logShare.min) * fractionOf(id);
  }

  applied({ entries }: Application): void {
    if (entries === undefined) this.reset();
    else for (const { data } of entries) this.#bytes += entryBytes + data.length;
  }

  /** Call it when a snapshot begins. */
  reset(): void {
    this.#bytes = 0;
  }

  /** @param entries - the number of entries since the last snapshot, whose size is `lastBytes` */
  isDue(entries: number, lastBytes: number): boolean {
    if (this.#everyEntries !== undefined) return this.#everyEntries > 0 && entries >= this.#everyEntries;
    const isLong = entries >= this.#minEntries || this.#bytes >= logBytesMin;
    return isLong && this.#bytes >= this.#logShare * lastBytes;
  }

  /**
   * Returns the index after which members that are catching up still need the log. Without those entries, a member under steady load would
   * get one snapshot after another. Call it once for each new snapshot.
   */
  keptAfter(snapshotIndex: LogIndex, { base, progress }: Pick<Status, "base" | "progress">): LogIndex {
    if (this.#everyEntries !== undefined) return snapshotIndex;
    const oldest = this.#indexes.push(snapshotIndex) > keptSnapshotsMax ? this.#indexes.shift()! : 0;
    const needed = progress
      .filter(({ state, recentlyActive }) => state !== "probe" || recentlyActive)
      .map(({ state, pendingSnapshot, match, next }) =>
        state === "snapshot" ? pendingSnapshot : state === "probe" ? next - 1 : match,
      );
    return Math.min(snapshotIndex, ...needed.filter((index) => index >= Math.max(base.index, oldest)));
  }
}

/** Returns a number from 0 to 1. Ids that differ only in their last character get distant ones, by Fibonacci hashing. */
function fractionOf(id: NodeId): number {
  let hash = 0;
  for (let i = 0; i < id.length; i++) hash = Math.imul(hash + id.charCodeAt(i), 0x9e3779b1);
  return (hash >>> 0) / 2 ** 32;
}
