import { Backoff } from "@mon/base/internal";
import { StoreError } from "@mon/store";
import type { JournalMark } from "./journal-mark.ts";
import { Rounds } from "./rounds.ts";
import type { Heartbeat, SharedStorage, StoredRoster } from "./shared-storage.ts";

/** What a member tells the others with each heartbeat. */
export interface MemberState {
  /** The marks of its journals, by name. */
  readonly marks: Readonly<Record<string, JournalMark>>;
  /** The ids of its requests that all members flush their journals, and of those of others that it has fulfilled. */
  readonly requests: readonly string[];
  readonly fulfilled: readonly string[];
  /** The replaced segments that it still reads. */
  readonly pinned: readonly string[];
  /** Whether the others must not begin a merge. */
  readonly isMerging: boolean;
}

export interface Roster extends Pick<StoredRoster, "holderId" | "isLockAwaited"> {
  /** The other members. */
  readonly others: ReadonlyMap<string, MemberState>;
  readonly former: ReadonlyMap<string, MemberState>;
}

export interface MembershipDeps {
  readonly storage: SharedStorage;
  readonly memberId: string;
  readonly state: () => MemberState;
  readonly lastBatch: () => number;
  readonly onRoster: (roster: Roster) => void;
  /** Applies all that the others have written. */
  readonly catchUp: () => Promise<void>;
  /** Ends the use of the store, and returns the error to throw. */
  readonly fail: (cause: "refused") => StoreError;
  readonly wait: (ms: number, signal: AbortSignal) => Promise<void>;
  readonly signal: AbortSignal;
}

/** A process waits for others at most this many times as long as it takes to expel one. */
const patience = 8;
/** The bounds of the interval at which it asks meanwhile. */
const pollMs = { msMin: 2, msMax: 50 } as const;

/**
 * Keeps a process among the members of a shared store, and gives it the lock under which records change. The lock has no lease: it
 * is freed when its holder is expelled. The storage refuses the changes of an expelled member, so a wrong verdict harms no data.
 */
export class Membership {
  roster: Roster = { others: new Map(), former: new Map(), holderId: undefined, isLockAwaited: false };
  /** Whether this process has the lock, and has applied all changes of the others. */
  isLocked = false;
  readonly #deps: MembershipDeps;
  readonly #beats = new Rounds(() => this.#beat());
  #serial = 0;
  /** For each other member, its last serial, and the checks for which that has not changed. */
  #silences = new Map<string, { readonly serial: number; checks: number }>();
  /** The tasks that have the lock or wait for it. */
  #users = 0;
  #asksForLock = false;
  #locking: Promise<void> | undefined;
  #unlocked = Promise.withResolvers<void>();

  constructor(deps: MembershipDeps) {
    this.#deps = deps;
  }

  /** Publishes this member's state. The first call joins. @returns the roster as of after the call */
  beat(): Promise<Roster> {
    return this.#beats.run();
  }

  async #beat(): Promise<Roster> {
    const { storage, memberId, state, lastBatch, onRoster, fail, signal } = this.#deps;
    signal.throwIfAborted();
    const lock: Heartbeat["lock"] = this.#asksForLock ? "take" : this.#users > 0 ? "keep" : "free";
    this.#asksForLock = false;
    const { members, former, ...ofLock } = await storage.beat({
      memberId,
      serial: ++this.#serial,
      state: JSON.stringify(state()),
      lock,
      batch: lastBatch(),
    });
    if (!members.has(memberId)) throw fail("refused");
    const others = [...members].filter(([id]) => id !== memberId);
    const silences = this.#silences;
    this.#silences = new Map(
      others.map(([id, { serial }]) => [
        id,
        silences.get(id)?.serial === serial ? silences.get(id)! : { serial, checks: 0 },
      ]),
    );
    this.roster = {
      ...ofLock,
      others: new Map(others.map(([id, member]) => [id, JSON.parse(member.state)])),
      former: new Map(Array.from(former, ([id, text]) => [id, JSON.parse(text)])),
    };
    onRoster(this.roster);
    return this.roster;
  }

  /**
   * Expels the members that have been silent for too long. Call it after each periodic heartbeat. It counts those instead of reading
   * a clock, so that neither an outage of the storage nor a stall of this process counts against the others.
   */
  async expelSilent(): Promise<void> {
    const { storage } = this.#deps;
    const { followMs, silentMs } = storage.times;
    for (const [id, silence] of this.#silences)
      if (++silence.checks * followMs > silentMs) await storage.expel(id, silence.serial);
  }

  /** Sends heartbeats until the roster passes a test. @throws {StoreError} STORE_UNAVAILABLE if that takes too long */
  async until(what: string, isDone: () => Promise<boolean>): Promise<void> {
    const { storage, wait, signal } = this.#deps;
    const backoff = new Backoff(pollMs);
    for (let waitedMs = 0; !(await isDone()); ) {
      if (waitedMs > patience * storage.times.silentMs)
        throw new StoreError("STORE_UNAVAILABLE", `another process of the store has not ${what} in time`);
      const ms = backoff.next();
      waitedMs += ms;
      await wait(ms, signal).catch(() => signal.throwIfAborted());
    }
  }

  /** Runs a task while no other process changes records. The tasks of this process share the lock, and may be nested. */
  async locked<T>(task: () => Promise<T>): Promise<T> {
    this.#users++;
    try {
      if (!this.isLocked) {
        this.#locking ??= this.#lock().finally(() => {
          this.#locking = undefined;
        });
        await this.#locking;
      }
      return await task();
    } finally {
      if (--this.#users === 0) this.#unlock();
    }
  }

  /** As {@link locked}, for tasks that are not nested, and so frequent that their overlaps could keep others from the lock. */
  async lockedInTurn<T>(task: () => Promise<T>): Promise<T> {
    if (this.isLocked && this.roster.isLockAwaited) await this.#unlocked.promise;
    return await this.locked(task);
  }

  async #lock(): Promise<void> {
    const { memberId, catchUp } = this.#deps;
    await this.until("released its lock", async () => {
      this.#asksForLock = true;
      return (await this.beat()).holderId === memberId;
    });
    await catchUp();
    this.isLocked = true;
  }

  #unlock(): void {
    this.isLocked = false;
    this.#unlocked.resolve();
    this.#unlocked = Promise.withResolvers();
    // If it fails, the next heartbeat frees the lock.
    this.beat().catch(() => {});
  }

  /** Ends the membership, after the signal has aborted. It never rejects: the others expel a member that could not leave. */
  async leave(state: MemberState): Promise<void> {
    const { storage, memberId } = this.#deps;
    await this.#beats.idle();
    if (this.#serial > 0) await storage.leave(memberId, JSON.stringify(state)).catch(() => {});
  }
}
