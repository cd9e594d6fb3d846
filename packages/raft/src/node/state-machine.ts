import { describeValue } from "../arguments.ts";
import { assertInLog } from "../core/raw-node.ts";
import type { Application } from "../core/ready.ts";
import { type Entry, entrySize, type LogIndex } from "../entry.ts";
import { RaftError } from "../errors.ts";
import { type FSM, type FsmSnapshot, isOnDisk } from "../fsm.ts";
import type { LogStore } from "../log-store.ts";
import type { SnapshotMeta } from "../snapshot.ts";
import type { SnapshotStore } from "../snapshot-store.ts";
import { storedCommands } from "./stored-commands.ts";

/** The results of applying a batch: one for each entry, and undefined for entries that are not commands. */
export type Results<Result> = readonly (Result | undefined)[];

/** The position of a state machine at the start of its node. */
export interface Resumed {
  readonly applied: LogIndex;
  /** The size of the commands that it has applied since the last snapshot. */
  readonly appliedBytes: number;
}

/** Calls the state machine, one method at a time, and wraps its errors. */
export class StateMachine<Result> {
  readonly #fsm: FSM<Result>;
  readonly #snapshots: SnapshotStore;
  readonly #hashEveryEntries: number;
  readonly #onHash: (index: LogIndex, hash: string) => void;
  #busy = false;

  /** @param onHash - called with the hash at each multiple of `hashEveryEntries`; 0 for never */
  constructor(
    fsm: FSM<Result>,
    snapshots: SnapshotStore,
    hashEveryEntries: number,
    onHash: (index: LogIndex, hash: string) => void,
  ) {
    this.#fsm = fsm;
    this.#snapshots = snapshots;
    this.#hashEveryEntries = fsm.hash === undefined ? 0 : hashEveryEntries;
    this.#onHash = onHash;
  }

  /** Whether a call is running; no other may start then. */
  get busy(): boolean {
    return this.#busy;
  }

  /** @throws {RaftError} RAFT_FSM_FAILED when the state machine fails; snapshot errors as they are */
  async run(application: Application): Promise<Results<Result>> {
    return await this.#exclusively(async () => {
      if (application.snapshot !== undefined) {
        await this.#fsm.restore(this.#snapshots.open(application.snapshot));
        return [];
      }
      return await this.#apply(application.entries);
    });
  }

  /** Restores the newest snapshot at the start, unless the state machine is on disk and at least as recent. */
  async resume(log: LogStore, lastIndex: LogIndex, snapshot: SnapshotMeta | undefined): Promise<Resumed> {
    return await this.#exclusively(async () => {
      const applied = isOnDisk(this.#fsm) ? await this.#fsm.appliedIndex!() : 0;
      if (!Number.isSafeInteger(applied) || applied < 0) {
        const got = describeValue(applied, "number");
        throw new RaftError(
          "RAFT_FSM_FAILED",
          `expected appliedIndex to return a log index or 0, got ${got}`,
        );
      }
      const after = snapshot?.index ?? 0;
      if (snapshot !== undefined && applied < after) {
        await this.#fsm.restore(this.#snapshots.open(snapshot));
        return { applied: after, appliedBytes: 0 };
      }
      if (applied === 0) return { applied, appliedBytes: 0 };
      assertInLog(applied, Math.max(lastIndex, after));
      let appliedBytes = 0;
      const commands = (async function* () {
        for await (const entries of storedCommands(log, after, applied)) {
          for (const entry of entries) appliedBytes += entrySize(entry);
          yield entries;
        }
      })();
      await this.#fsm.recover?.({ snapshot: snapshot && this.#snapshots.open(snapshot), commands });
      for await (const _ of commands) {
        // The commands that no wrapper has read are only counted.
      }
      return { applied, appliedBytes };
    });
  }

  /** Captures the current state. */
  async capture(): Promise<FsmSnapshot> {
    return await this.#exclusively(async () => await this.#fsm.snapshot());
  }

  /**
   * Applies entries, and splits the batch wherever a hash is due. Batches differ between members, but hash indexes must
   * not.
   */
  async #apply(entries: readonly Entry[]): Promise<Results<Result>> {
    const every = this.#hashEveryEntries;
    if (every === 0) {
      return await this.#applySome(entries);
    }
    const results: (Result | undefined)[] = [];
    let rest = entries;
    while (rest.length > 0) {
      const untilDue = every - (rest[0]!.index % every || every) + 1;
      const some = rest.slice(0, untilDue);
      results.push(...(await this.#applySome(some)));
      rest = rest.slice(untilDue);
      const { index } = some[some.length - 1]!;
      if (index % every === 0) {
        this.#onHash(index, this.#fsm.hash!());
      }
    }
    return results;
  }

  async #applySome(entries: readonly Entry[]): Promise<Results<Result>> {
    const commands = entries.filter(({ type }) => type === "command");
    if (commands.length === 0) {
      return entries.map(() => undefined);
    }
    const results = await this.#fsm.apply(commands);
    if (results.length !== commands.length) {
      throw new RaftError(
        "RAFT_FSM_FAILED",
        `the state machine returned ${results.length} results for ${commands.length} commands`,
      );
    }
    let next = 0;
    return entries.map(({ type }) => (type === "command" ? results[next++] : undefined));
  }

  async #exclusively<Value>(work: () => Promise<Value>): Promise<Value> {
    this.#busy = true;
    try {
      return await work();
    } catch (error) {
      if (error instanceof RaftError) {
        throw error;
      }
      const reason = error instanceof Error ? `: ${error.message}` : "";
      throw new RaftError("RAFT_FSM_FAILED", `the state machine threw an error${reason}`, {
        cause: error,
      });
    } finally {
      this.#busy = false;
    }
  }
}
