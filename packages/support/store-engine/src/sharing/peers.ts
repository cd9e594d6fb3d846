import { randomUUID } from "node:crypto";
import { StoreError } from "@mon/store";
import type { Deleter } from "../deletes/deleter.ts";
import type { Generation } from "../head/generation.ts";
import { recordOfSegment } from "../segments/segment-list.ts";
import type { DeleteHistory } from "./delete-history.ts";
import type { FollowedJournal } from "./followed-journal.ts";
import { Follower, type FollowerDeps } from "./follower.ts";
import { emptyMark, type JournalMark, journalName, markOf, writerOf } from "./journal-mark.ts";
import type { MemberState, Roster } from "./membership.ts";
import { commitsOf } from "./own-commits.ts";
import { Rounds } from "./rounds.ts";
import type { Session } from "./session.ts";
import { flushShared, type SharedFlushDeps } from "./shared-flush.ts";
import type { JournalRecord } from "./shared-records.ts";
import { hasGoneBack, type Predecessor, succeed } from "./succession.ts";
import { Sweeper, type SweeperDeps } from "./sweeper.ts";

export interface PeersDeps
  extends Omit<FollowerDeps, "memberId" | "log" | "head" | "isLocked" | "fail" | "retirer">,
    Omit<SharedFlushDeps, "retirer">,
    Omit<SweeperDeps, "onChange"> {
  readonly session: Session;
  readonly storeId: string;
  readonly retirer: FollowerDeps["retirer"] & SharedFlushDeps["retirer"];
  readonly deleter: Pick<Deleter, "follow" | "finish" | "repeat" | "deletedMs">;
  readonly history: DeleteHistory;
  readonly predecessor: Predecessor | undefined;
  /** Flushes the whole journal of this process. */
  readonly flush: () => Promise<void>;
  /** Is told that another process may be deleting samples, until the promise resolves. */
  readonly onDelete: (ended: Promise<void>) => void;
  /** Called when work in the background has failed. It is repeated. */
  readonly onRetry: (error: unknown) => void;
  readonly onFailure: (failure: StoreError) => void;
  readonly wait: (ms: number, signal: AbortSignal) => Promise<void>;
}

/** The heartbeats between two checks of this process's journal, and between two rounds of upkeep. */
const beats = { ofCheck: 4, ofUpkeep: 40 } as const;

/**
 * Does what a process owes the others of a shared store: it follows them, flushes its journal when one asks for that, and adopts
 * the journals of those that are gone.
 */
export class Peers {
  readonly follower: Follower;
  readonly #deps: PeersDeps;
  readonly #sweeper: Sweeper;
  readonly #adoptions = new Rounds(() => this.#adoptOrphans(false));
  readonly #sweeps = new Rounds(() => this.#sweep());
  /** The work that the heartbeats have started, by kind. */
  readonly #background = new Map<string, Promise<void>>();
  #beating: Promise<void> | undefined;
  readonly #requests = new Set<string>();
  #fulfilled: readonly string[] = [];
  /** Resolves when no other process has a request. */
  #othersDeleting: PromiseWithResolvers<void> | undefined;
  /** Undefined once the store accounts for all that it knew. */
  #predecessor: Predecessor | undefined;
  #isBehindPredecessor = false;
  /** For each lossy journal of a former member, the heartbeat at which this process first had to adopt it. */
  readonly #lossySince = new WeakMap<FollowedJournal, number>();
  #beats = 0;
  /** Since when all attempts to catch up have failed. */
  #cutOffMs: number | undefined;
  /**
   * The commits that this process has made in earlier openings, until their journals are flushed. It may have to open the store again
   * before that, because each journal that another process restores has records that this one could not read.
   */
  readonly #inherited: Predecessor["commits"];

  constructor(deps: PeersDeps, journals: ReadonlyMap<string, JournalRecord>) {
    const { memberId, log, membership, fail } = deps.session;
    const isLocked = (): boolean => membership.isLocked;
    this.#deps = deps;
    this.#predecessor = deps.predecessor;
    this.#inherited = deps.predecessor?.commits ?? new Map();
    this.follower = new Follower(
      { ...deps, memberId, log, head: deps.journal.head, isLocked, fail },
      journals,
      this.#inherited,
    );
    this.#sweeper = new Sweeper(deps);
  }

  /** Reads the journals of the others for the first time. It writes nothing. */
  async load(): Promise<void> {
    const { storage, storeId } = this.#deps;
    const former = this.#predecessor;
    this.#isBehindPredecessor = former !== undefined && (await hasGoneBack(storage, storeId, former));
    this.#deps.session.isRestoring = this.#isBehindPredecessor;
    this.#noteMarks([...(await storage.formerStates()).values()].map((text) => JSON.parse(text)));
    for (const [name, mark] of former?.journals ?? []) this.follower.journals.get(name)?.noteMark(mark);
    await this.follower.catchUp();
  }

  /** Joins the others. */
  async begin(): Promise<void> {
    const { storage, session } = this.#deps;
    const former = this.#predecessor;
    if (former !== undefined) await storage.leave(former.memberId, JSON.stringify(former.state));
    await session.join();
    this.#beating = this.#beat();
    if (former !== undefined)
      await succeed({ ...this.#deps, follower: this.follower }, former, this.#isBehindPredecessor);
    this.#predecessor = undefined;
    session.isRestoring = false;
    for (const name of this.#inherited.keys())
      if (!this.follower.journals.has(name)) this.#inherited.delete(name);
    if (former !== undefined) this.#start("adopt", () => this.#adoptions.run());
  }

  /** Applies all that the others have acknowledged (P5). @throws {StoreError} STORE_UNAVAILABLE if reads might lack some of it */
  async catchUp(): Promise<void> {
    if (this.#predecessor !== undefined && this.#isBehindPredecessor)
      throw new StoreError(
        "STORE_UNAVAILABLE",
        "the server has lost earlier writes, which are being restored",
      );
    try {
      await this.#deps.session.catchUp();
      this.#cutOffMs = undefined;
    } catch (error) {
      this.#cutOffMs ??= this.#deps.now();
      throw error;
    }
  }

  /** Whether the last attempt to reach the log has failed. */
  get isCutOff(): boolean {
    return this.#cutOffMs !== undefined;
  }

  /**
   * Whether the contents may be read although they cannot catch up. They must have no sample that was deleted (P9). During a failover,
   * reads rather fail, because a partial result can raise an alert. It never rejects.
   */
  async allowsPartialReads(): Promise<boolean> {
    const { storage, session, deleter, now } = this.#deps;
    if (now() - (this.#cutOffMs ?? now()) < storage.times.silentMs) return false;
    const postedMs = await storage.notices?.lastMs().catch(() => undefined);
    if (session.failure !== undefined || this.#predecessor !== undefined) return false;
    return postedMs !== undefined && postedMs <= deleter.deletedMs;
  }

  /** See {@link MemberState}. */
  state(isFinal = false): MemberState {
    const { session, journal, segments, now } = this.#deps;
    const marks = journal.head.generations.map((one) => [
      journalName(session.memberId, one),
      markOf(one, now(), isFinal),
    ]);
    return {
      marks: Object.fromEntries(marks),
      requests: [...this.#requests],
      fulfilled: this.#fulfilled,
      pinned: segments.stillRead,
      isMerging: session.isMerging || session.isRestoring,
    };
  }

  noteRoster({ others, former }: Roster): void {
    this.#noteMarks([...others.values(), ...former.values()]);
    if (this.#othersRequests.length === 0) this.#endOthersDeleting();
    else if (this.#othersDeleting === undefined) {
      this.#othersDeleting = Promise.withResolvers();
      this.#deps.onDelete(this.#othersDeleting.promise);
    }
  }

  #noteMarks(states: readonly MemberState[]): void {
    for (const [name, mark] of states.flatMap(({ marks }) => Object.entries(marks)))
      this.follower.journals.get(name)?.noteMark(mark);
  }

  #endOthersDeleting(): void {
    this.#othersDeleting?.resolve();
    this.#othersDeleting = undefined;
  }

  get #othersRequests(): string[] {
    return [...this.#deps.session.membership.roster.others.values()].flatMap(({ requests }) => requests);
  }

  /** Flushes a closed generation of this process. */
  async flush(generation: Generation, drop: () => void): Promise<void> {
    const { session, journal } = this.#deps;
    await journal.sync();
    await generation.file;
    // If another process adopts it, the session fails.
    const name = journalName(session.memberId, generation);
    await flushShared(this.#deps, { name, generation, isListed: () => true, drop });
  }

  /**
   * Runs a task once the segments have all that any process has acknowledged before the call. Sealing the journals of the others
   * would fail their writes, so they are asked to flush. One that does not respond is expelled, and its journal is adopted.
   */
  async afterFlushOfAll(task: () => Promise<void>): Promise<void> {
    const { membership } = this.#deps.session;
    const id = randomUUID();
    this.#requests.add(id);
    try {
      const asked = [...(await membership.beat()).others.keys()];
      await this.#deps.flush();
      await membership.until("flushed its journal", async () => {
        const { others } = await membership.beat();
        return asked.every((memberId) => others.get(memberId)?.fulfilled.includes(id) ?? true);
      });
      await this.#adoptOrphans(true);
      await task();
    } finally {
      this.#requests.delete(id);
      await membership.beat().catch(() => {});
    }
  }

  /** Flushes the journals of the processes that are gone. */
  adoptOrphans(): Promise<void> {
    return this.#adoptions.run();
  }

  /** Deletes what is no longer needed. */
  sweep(): Promise<void> {
    return this.#sweeps.run();
  }

  async #beat(): Promise<void> {
    const { storage, session, deleter, cache, wait, signal } = this.#deps;
    const { membership } = session;
    while (!signal.aborted) {
      try {
        await wait(storage.times.followMs, signal);
        await membership.beat();
        await membership.expelSilent();
      } catch {
        // Reads and writes report a storage that cannot be reached.
        this.#cutOffMs ??= this.#deps.now();
        continue;
      }
      const count = ++this.#beats;
      this.#start("follow", () => this.catchUp().catch(() => {}));
      if (this.#othersRequests.some((id) => !this.#fulfilled.includes(id)))
        this.#start("fulfil", () => this.#fulfil());
      if (cache.isFull) this.#start("evict", () => cache.makeRoom([], true));
      if (count % beats.ofCheck === 0) this.#start("check", () => this.#checkJournal().catch(() => {}));
      if (count % beats.ofUpkeep === 0) this.#start("blobs", () => this.#sweeper.check().catch(() => {}));
      // One process is enough for the rest, but another may be the only one that has a journal in memory.
      const isFirst = [...membership.roster.others.keys()].every((memberId) => memberId > session.memberId);
      const orphans = this.#orphans([...this.follower.journals.values()]);
      const isEager = isFirst || orphans.some(({ name }) => this.#inherited.has(name));
      if (orphans.length > 0 && count % (isEager ? beats.ofCheck : beats.ofUpkeep) === 0)
        this.#start("adopt", () => this.#adoptions.run());
      if (!isFirst || count % beats.ofUpkeep !== 0) continue;
      this.#start("sweep", () => this.#sweeps.run());
      if (this.#othersDeleting === undefined) this.#start("delete", () => deleter.finish());
    }
  }

  #start(kind: string, task: () => Promise<void>): void {
    const { onRetry, signal } = this.#deps;
    if (this.#background.has(kind)) return;
    const run = task()
      .catch((error: unknown) => {
        if (!signal.aborted) onRetry(error);
      })
      .finally(() => this.#background.delete(kind));
    this.#background.set(kind, run);
  }

  async #fulfil(): Promise<void> {
    const requests = this.#othersRequests;
    await this.#deps.flush();
    this.#fulfilled = requests;
    await this.#deps.session.membership.beat();
  }

  /** A commit notices that the journal has lost its end, but an idle writer makes none. */
  async #checkJournal(): Promise<void> {
    const { storage, session, journal, onFailure } = this.#deps;
    const { active } = journal.head;
    const name = journalName(session.memberId, active);
    if ((await storage.isWritable(await active.file)) || journal.head.active !== active) return;
    onFailure(
      new StoreError("STORE_UNAVAILABLE", `the journal ${name} was sealed, or the server has lost its end`),
    );
  }

  #orphans(journals: readonly FollowedJournal[]): FollowedJournal[] {
    const { others } = this.#deps.session.membership.roster;
    return journals.filter(({ name }) => !others.has(writerOf(name)));
  }

  /** @param needsAll - whether it must not wait for a writer that may still have more */
  async #adoptOrphans(needsAll: boolean): Promise<void> {
    const { session } = this.#deps;
    await session.catchUp();
    // A writer joins before it lists a journal, so the roster must be the newer of the two.
    const journals = [...this.follower.journals.values()];
    if (journals.length > 0) await session.membership.beat();
    for (const journal of this.#orphans(journals))
      if (needsAll || !this.#mayBeRescued(journal)) await this.#adopt(journal);
  }

  /** Whether a journal lacks commits that its writer may still have in memory, because it is opening the store again. */
  #mayBeRescued(journal: FollowedJournal): boolean {
    const { followMs, silentMs } = this.#deps.storage.times;
    if (journal.loss === undefined || !journal.mark?.isFinal) return false;
    if (!this.#lossySince.has(journal)) this.#lossySince.set(journal, this.#beats);
    return (this.#beats - this.#lossySince.get(journal)!) * followMs < silentMs;
  }

  async #adopt(journal: FollowedJournal): Promise<void> {
    const { storage, session, catalogue } = this.#deps;
    const { follower } = this;
    await storage.seal(journal.name);
    await session.catchUp();
    const { name, generation, loss } = journal;
    // An interrupted flush may have put these samples into a segment, where a new series would pass for a retired one.
    for (const hostId of generation?.hosts.keys() ?? []) {
      const retired = catalogue.host(hostId)?.retired;
      if (retired !== undefined && generation!.minMs <= retired.untilMs) retired.invalidateCount();
    }
    const isListed = (): boolean => follower.journals.get(name) === journal;
    await flushShared(this.#deps, { name, generation, loss, isListed, drop: () => follower.drop(journal) });
  }

  async #sweep(): Promise<void> {
    const { storage, session } = this.#deps;
    const former = [...session.membership.roster.former.keys()];
    await this.#sweeper.sweep();
    const writers = new Set(Array.from(this.follower.journals.keys(), writerOf));
    const done = former.filter((memberId) => !writers.has(memberId));
    if (done.length > 0) await storage.forget(done);
  }

  /** Waits for running work, after the signal has aborted. */
  async idle(): Promise<void> {
    await this.#beating;
    await Promise.all(this.#background.values());
    await Promise.all([this.#adoptions.idle(), this.#sweeps.idle()]);
    await this.follower.idle();
    this.#endOthersDeleting();
  }

  /** Leaves the others, when nothing more is written. @returns what the next opening has to know */
  async leave(): Promise<Predecessor> {
    const { session, storeId, journal, segments, deleter, now } = this.#deps;
    const { memberId, log, membership } = session;
    const state = this.state(true);
    await membership.leave(state);
    const journals = new Map<string, JournalMark>(Object.entries(state.marks));
    // This process may have read more than their writers have acknowledged, so only those can mark them.
    for (const { name, mark } of this.follower.journals.values())
      journals.set(name, mark ?? emptyMark(now()));
    return (
      this.#predecessor ?? {
        storeId,
        memberId,
        state,
        cursor: log.newest,
        journals,
        commits: new Map([
          ...this.#inherited,
          ...journal.head.generations.map((one) => [journalName(memberId, one), commitsOf(one)] as const),
        ]),
        segments: segments.all.map(recordOfSegment),
        replaced: [...log.replaced.values()],
        deletedMs: deleter.deletedMs,
      }
    );
  }
}
