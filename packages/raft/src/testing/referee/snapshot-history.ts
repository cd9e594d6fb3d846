import type { Status } from "../../core/status.ts";
import { entrySize, type LogIndex } from "../../entry.ts";
import { keptSnapshotsMax } from "../../node/snapshot-policy.ts";
import type { SnapshotMeta } from "../../snapshot.ts";
import type { CommitHistory } from "./commit-history.ts";
import type { EntryHistory } from "./entry-history.ts";
import { hold } from "./violation.ts";

/** Checks the snapshots of one process that decides on them by size. */
export class SnapshotHistory {
  readonly #entries: EntryHistory;
  readonly #commits: CommitHistory;
  readonly #indexes: LogIndex[] = [];
  /** The last snapshot that the process has taken, unless it has installed one since. */
  #last: SnapshotMeta | undefined;
  #isRequested = false;

  constructor(entries: EntryHistory, commits: CommitHistory) {
    this.#entries = entries;
    this.#commits = commits;
  }

  /** Records that an operator has requested a snapshot. The distances between snapshots then prove nothing. */
  requested(): void {
    this.#isRequested = true;
  }

  installed(): void {
    this.#last = undefined;
  }

  /**
   * Checks that the log since the last snapshot has half of its size, and that a leader has kept the entries that a member is receiving.
   *
   * @param before - the status before the compaction
   * @param baseAfter - the base of the log after it
   */
  taken(snapshot: SnapshotMeta, before: Status, baseAfter: LogIndex): void {
    const last = this.#last;
    this.#last = snapshot;
    this.#indexes.push(snapshot.index);
    if (last !== undefined && !this.#isRequested) {
      const bytes = this.#logBytes(last.index, snapshot.index);
      hold(
        bytes >= last.sizeBytes / 2,
        "bounds",
        () => `${before.id} took a snapshot only ${bytes} bytes of log after one of ${last.sizeBytes}`,
      );
    }
    const oldest = Math.max(before.base.index, this.#indexes.at(-1 - keptSnapshotsMax) ?? 0);
    for (const { id, state, match, pendingSnapshot } of before.progress) {
      const has = state === "snapshot" ? pendingSnapshot : match;
      hold(
        state === "probe" || has < oldest || has >= baseAfter,
        "liveness",
        () => `${before.id} compacted its log up to ${baseAfter}, while ${id} was catching up from ${has}`,
      );
    }
  }

  #logBytes(after: LogIndex, last: LogIndex): number {
    let bytes = 0;
    for (let index = after + 1; index <= last; index++) {
      bytes += entrySize(this.#entries.find(index, this.#commits.term(index)!)!.entry);
    }
    return bytes;
  }
}
