import { type Clock, monotonicNow } from "@mon/base/internal";
import type { Fragment, Kind, WriteFate } from "@mon/store";
import type { Appender } from "@mon/store/internal";
import {
  type DictionaryStore,
  hasColumns,
  hasDictionaries,
  lastRowOf,
  withConflictCheck,
  writeFragments,
} from "@mon/store/internal";
import { keepHosts } from "./allowed-hosts.ts";
import { type AnyReport, BatchReader, type ReadBatch } from "./batch.ts";
import { Batcher, type BatcherOptions, defaultBatcherOptions } from "./batcher.ts";
import type { Collisions } from "./collisions.ts";
import { attachColumns } from "./columns/attach-columns.ts";
import type { SampleTable } from "./columns/sample-table.ts";
import { submitTables } from "./columns/submit-tables.ts";
import { countHistograms, countOutcome, createCounters, type IntakeCounters } from "./counters.ts";
import { Deduplicator, hashOf, type RepeatKey, repeatKeyOf } from "./deduplicator.ts";
import { noteForwarded } from "./forwarded-epochs.ts";
import { FragmentWrite } from "./fragment-write.ts";
import { guardedWrite } from "./guarded-write.ts";
import type { HistogramOutcome, HistogramSeries } from "./histograms/histogram-series.ts";
import { submitHistograms } from "./histograms/submit-histograms.ts";
import { type HostLookup, InstanceGuard } from "./instance-guard.ts";
import { assertIntegers } from "./integer-bounds.ts";
import { LimitedSeriesLog } from "./limited-series.ts";
import { logOutcome, logQueuedWrite } from "./log-outcome.ts";
import type { Outcome } from "./outcome.ts";
import type { ProtocolIntake, ProtocolOptions, SubmitOptions } from "./protocol-intake.ts";
import type { SenderLink } from "./rejection-entry.ts";
import { RejectionLog } from "./rejection-log.ts";
import { defaultRules, type IntakeRules, resolveRules } from "./rules.ts";
import { HostDictionaries } from "./slots/host-dictionaries.ts";
import { storedOf } from "./stored-fragments.ts";
import { predictedOutcome, Submission, type WriteListener } from "./submission.ts";
import type { TimeJudge } from "./time-judge.ts";
import { isTranslated, translatedName } from "./translate.ts";

/** Options of an {@link Intake}. */
export interface IntakeOptions extends Partial<BatcherOptions> {
  /** Rules for reports; see {@link IntakeRules} for the defaults. */
  readonly rules?: Partial<IntakeRules>;
  /** Memory for the ids of recent fragments, in bytes. Default 32 MiB; 0 turns deduplication off. */
  readonly dedupBytesMax?: number;
  /**
   * Approximate size of the layout cache, in bytes. The dictionaries of scraped hosts that the store has none of take up to twice as much
   * again. Default 32 MiB; 0 disables both, and every report is validated in full.
   */
  readonly layoutBytesMax?: number;
}

/**
 * Routes fragments that are stored elsewhere, such as on another broker. A lane is one destination with its own flushes, so a
 * slow one does not delay the others. The number of lane names must be bounded, because lanes are never removed.
 */
export interface IntakeRoutes {
  /** Returns the name of a fragment's lane, or the empty string for the local store. Must not throw. */
  laneOf(fragment: Fragment): string;
  /** Whether the local store gets a host's samples at a timestamp, by any lane. By default it gets all. Must not throw. */
  isStoredHere?(hostId: string, timestampMs: number): boolean;
  /** Writes a flush to a lane other than the local store. */
  write(lane: string, fragments: readonly Fragment[]): Promise<readonly WriteFate[]>;
}

/** A queue for reports whose senders accept that they are stored later. */
export interface IntakeQueue {
  write(fragments: readonly Fragment[]): Promise<readonly WriteFate[]>;
  /** Whether it accepts reports now; if not, they go to the store. */
  readonly isOpen: boolean;
}

/** Dependencies of an {@link Intake}. */
export interface IntakeDeps {
  readonly store: Appender;
  /** Whether fragments may have columns now. If so, the routes and the callbacks must handle them. Default false. */
  readonly allowsColumns?: (() => boolean) | undefined;
  readonly clock: Clock;
  /** Called with newly submitted fragments, before they are written. It must not throw or retain their bytes. */
  readonly received?: (fragments: readonly Fragment[], link: SenderLink | undefined) => void;
  /** Called instead of `received` with imported fragments. */
  readonly receivedHistory?: (fragments: readonly Fragment[]) => void;
  /** Called with fragments that the store has just written. It must not throw or retain their bytes. */
  readonly stored?: (fragments: readonly Fragment[]) => void;
  /** Counts the series that occur twice in one report. */
  readonly collisions?: Pick<Collisions, "addRejections" | "forgetValues"> | undefined;
  /** If set, a sender that is restricted to some hosts cannot name another known host in the label `instance`. */
  readonly hostExists?: HostLookup | undefined;
  /** Absent when all fragments go to the store. */
  readonly routes?: IntakeRoutes | undefined;
  /** Absent when reports are never queued. */
  readonly queue?: IntakeQueue | undefined;
  /** The default judge, for reports that are submitted without one. If absent, timestamps are checked against the clock alone. */
  readonly judge?: TimeJudge | undefined;
  /** Returns why nothing may be acknowledged now, or undefined. Called before and after each write (R11). */
  readonly refusal?: (() => string | undefined) | undefined;
  /** Whether there is a refusal that is about to end. Writes then wait for up to 1.5 s, because a retry would only add load. */
  readonly isRefusalBrief?: (() => boolean) | undefined;
  /** The newest epoch of the ring that any member is known to have. What was forwarded under an older one is not written. */
  readonly newestEpoch?: (() => number) | undefined;
}

/** The readers for one set of overridden rules. */
interface Readers {
  floats: BatchReader;
  /** Reads the parts of native histograms. It is created on first use. */
  parts: BatchReader | undefined;
}

/** The resolved options of a protocol. */
interface Protocol extends Required<Omit<ProtocolOptions, "counters" | "judgeOf">> {
  readonly counters: IntakeCounters | undefined;
  readonly judge: TimeJudge | undefined;
  readonly judgeOf: ProtocolOptions["judgeOf"];
  readonly readers: Readers;
}

interface BatchOptions extends SubmitOptions {
  /** By default that of the sender. */
  readonly conflictCheck?: Fragment["conflictCheck"];
}

type FragmentBatcher = Batcher<Fragment, WriteFate>;

const noOptions = {};

/** Newer rows are always reports, because they are deduplicated and are signs of life of their host. */
const columnAgeMsMin = 600_000;

const histogramBucketsMax = 1_024;
/** No rule may reject only some parts of a histogram. The size of their batches is limited in bytes. */
const partRules: Partial<IntakeRules> = {
  histogramParts: true,
  ranges: [],
  nan: "keep",
  infinite: "keep",
  samplesMax: 1_000_000,
};

/**
 * Validates and cleans reports, drops duplicates, and writes the rest to a store in flushes. A batch gets its outcome when the
 * store has responded for all of its reports.
 */
export class Intake {
  readonly counters: IntakeCounters = createCounters();
  readonly #deps: IntakeDeps;
  /** Writes to the store. */
  #batcher: FragmentBatcher;
  /** The store, if it has dictionaries. */
  #dictionaryStore: DictionaryStore | undefined;
  /** Batchers of stores that {@link writeTo} has replaced. They are kept until their writes have finished. */
  readonly #replaced = new Set<FragmentBatcher>();
  #batcherOptions: BatcherOptions;
  readonly #lanes = new Map<string, FragmentBatcher>();
  readonly #deduplicator: Deduplicator;
  readonly #queueLane: FragmentBatcher | undefined;
  /** Queued reports have their own deduplicator: the result "queued" must not be given to a sender that asked for storage (R9). */
  readonly #queuedRepeats: Deduplicator;
  /** The series that were recently rejected for a series limit. */
  readonly limited: LimitedSeriesLog = new LimitedSeriesLog(() => monotonicNow(this.#deps.clock));
  /** What was recently refused, rejected or marked. Servers add what they turn away before it reaches the intake. */
  readonly rejected: RejectionLog = new RejectionLog(() => this.#deps.clock.now());
  readonly #layoutBytesMax: number;
  readonly #dictionaries: HostDictionaries;
  /**
   * A disabled deduplicator for imports, which would evict the fragments of live senders. The store is correct without it (R9).
   */
  readonly #noRepeats = new Deduplicator(0);
  readonly #instances: InstanceGuard | undefined;
  #rules: Partial<IntakeRules>;
  readonly #readers = new Map<Partial<IntakeRules>, Readers>();
  /** The entry for mon's own reports, to which the configured rules apply unchanged. */
  readonly native: ProtocolIntake;

  /** @throws {RangeError} if an option or rule is out of range */
  constructor(deps: IntakeDeps, options: IntakeOptions = {}) {
    const { store, clock, routes, queue, hostExists } = deps;
    const {
      rules = {},
      dedupBytesMax = 33_554_432,
      layoutBytesMax = 33_554_432,
      ...batcherOptions
    } = options;
    const bounds = [0, Number.MAX_SAFE_INTEGER] as const;
    assertIntegers({ dedupBytesMax, layoutBytesMax }, { dedupBytesMax: bounds, layoutBytesMax: bounds });
    this.#deps = deps;
    this.#instances = hostExists && new InstanceGuard(hostExists, () => monotonicNow(clock));
    this.#dictionaries = new HostDictionaries(2 * layoutBytesMax, (hostId, timestampMs) =>
      layoutBytesMax === 0 || routes?.isStoredHere?.(hostId, timestampMs) === false
        ? undefined
        : this.#dictionaryStore,
    );
    this.#batcherOptions = { ...defaultBatcherOptions, ...batcherOptions };
    this.#layoutBytesMax = layoutBytesMax;
    this.#rules = rules;
    this.native = this.forProtocol({});
    this.#deduplicator = new Deduplicator(dedupBytesMax, () => monotonicNow(clock));
    this.#batcher = this.#batcherFor(store);
    this.#queuedRepeats = new Deduplicator(queue === undefined ? 0 : dedupBytesMax / 4, () =>
      monotonicNow(clock),
    );
    const writeToQueue = queue && guardedWrite(deps, (fragments) => queue.write(fragments));
    this.#queueLane = writeToQueue && this.#newBatcher(writeToQueue);
  }

  /** Number of fragments that wait for a flush. */
  get queued(): number {
    return this.#batchers.reduce((sum, { queued }) => sum + queued, 0);
  }

  /**
   * Changes the rules for the next batches; submitted ones keep the old rules. Forgets the layouts, which were checked by the
   * old rules.
   *
   * @throws {RangeError} and changes nothing when a rule is out of range
   */
  configure(rules: Partial<IntakeRules>): void {
    resolveRules(rules);
    this.#rules = rules;
    for (const [overrides, readers] of this.#readers) {
      readers.floats = this.#readerOf(overrides);
      readers.parts = undefined;
    }
  }

  /**
   * Changes how reports are gathered into flushes, including reports that are already queued.
   *
   * @throws {RangeError} and changes nothing when an option is out of range
   */
  configureBatching(options: Partial<BatcherOptions>): void {
    const resolved = { ...defaultBatcherOptions, ...options };
    for (const batcher of this.#batchers) batcher.configure(resolved);
    this.#batcherOptions = resolved;
  }

  /** Returns the entry for a protocol. All protocols share the limits, the deduplication and the routing. */
  forProtocol(options: ProtocolOptions): ProtocolIntake {
    const { rules = {}, counters, isHistory = false, isDryRun = false, isCounted = !isHistory } = options;
    const readers = this.#readers.get(rules) ?? { floats: this.#readerOf(rules), parts: undefined };
    this.#readers.set(rules, readers);
    const live = this.#deps.judge;
    const judge = isHistory ? live && historyJudge(live) : live;
    const protocol: Protocol = {
      rules,
      counters,
      isHistory,
      isDryRun,
      isCounted,
      judge,
      judgeOf: options.judgeOf,
      readers,
    };
    return {
      submit: (reports, batch = noOptions) => this.#submit(protocol, reports, batch),
      submitTables: (tables, batch = noOptions) =>
        this.#submitTables(protocol, readers.floats, tables, batch),
      submitHistograms: (series, batch = noOptions) => this.#submitHistograms(protocol, series, batch),
      dictionaryOf: (hostId, timestampMs) => this.#dictionaries.find(hostId, timestampMs),
    };
  }

  /**
   * Stores fragments that another intake has read and routed here. Never rejects.
   *
   * @param forwardedEpoch - the epoch of that broker's ring
   * @returns a write result for each fragment, in the same order
   */
  take(fragments: readonly Fragment[], forwardedEpoch?: number): Promise<readonly WriteFate[]> {
    if (forwardedEpoch !== undefined) noteForwarded(fragments, forwardedEpoch);
    return new Promise((resolve) => {
      if (fragments.length === 0) resolve([]);
      const fates: WriteFate[] = [];
      let open = fragments.length;
      const listener: WriteListener = {
        settled: (index, fate) => {
          fates[index] = fate;
          this.limited.add(fragments[index]!, fate);
          if (--open === 0) resolve(fates);
        },
      };
      const writes = this.#withoutRepeats(fragments, listener, this.#deduplicator);
      if (writes.length > 0) this.#batcher.add(writes);
    });
  }

  /** Like {@link take}, for fragments from the queue. It also logs what the store rejects, because no outcome reports that. */
  async takeQueued(fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    const fates = await this.take(fragments);
    for (let i = 0; i < fates.length; i++) logQueuedWrite(this.rejected, fragments[i]!, fates[i]!);
    return fates;
  }

  /** Switches to another store. Resolves when all writes to the previous store have finished. */
  async writeTo(store: IntakeDeps["store"]): Promise<void> {
    const before = this.#batcher;
    this.#batcher = this.#batcherFor(store);
    this.#replaced.add(before);
    await before.drain();
    this.#replaced.delete(before);
  }

  /**
   * Returns the name under which a metric family is stored.
   *
   * @param kind - the kind that its samples are sent with
   */
  storedName(name: string, kind: Kind): string {
    const { names = defaultRules.names, units = defaultRules.units } = this.#rules;
    return names === "translate" && isTranslated(name) ? translatedName(name, kind, units) : name;
  }

  /** Forgets the recent fragments, see {@link Deduplicator.clear}. */
  forgetRepeats(): void {
    this.#deps.collisions?.forgetValues();
    this.#deduplicator.clear();
    this.#queuedRepeats.clear();
  }

  /** Resolves when every submitted batch has its outcome. */
  async drain(): Promise<void> {
    await Promise.all(this.#batchers.map((batcher) => batcher.drain()));
  }

  get #batchers(): readonly FragmentBatcher[] {
    return [this.#batcher, ...this.#replaced, ...this.#lanes.values(), this.#queueLane ?? []].flat();
  }

  #batcherFor(store: IntakeDeps["store"]): FragmentBatcher {
    const { stored } = this.#deps;
    this.#dictionaryStore = hasDictionaries(store) ? store : undefined;
    const writeToStore = guardedWrite(this.#deps, (fragments) => writeFragments(store, fragments));
    const write = async (fragments: readonly Fragment[]): Promise<readonly WriteFate[]> => {
      const fates = await writeToStore(fragments);
      // If the store returned the wrong number of results, the batcher turns that into an error.
      if (stored !== undefined && fates.length === fragments.length) stored(storedOf(fragments, fates));
      return fates;
    };
    return this.#newBatcher(write);
  }

  #newBatcher(write: IntakeQueue["write"], isRemote = false): FragmentBatcher {
    const failed = (reason: string): WriteFate => ({ status: "retry", reason, retryDelayMs: 1_000 });
    return new Batcher({ write, failed, isRemote }, this.#deps.clock, this.#batcherOptions);
  }

  #submit(protocol: Protocol, reports: readonly AnyReport[], options: BatchOptions): Promise<Outcome> {
    const reader = protocol.readers.floats;
    const valid = this.#validate(protocol, reader, reports, options);
    return valid instanceof Promise
      ? valid.then((batch) => this.#store(protocol, reader, batch, options))
      : this.#store(protocol, reader, valid, options);
  }

  #submitTables(
    protocol: Protocol,
    reader: BatchReader,
    tables: readonly SampleTable[],
    options: BatchOptions,
  ): Promise<Outcome> {
    const keepsColumns = !protocol.isDryRun && this.#deps.allowsColumns?.();
    return submitTables(tables, {
      columnsBeforeMs: keepsColumns ? this.#deps.clock.now() - columnAgeMsMin : Number.NEGATIVE_INFINITY,
      samplesMax: reader.rules.samplesMax,
      submit: async (reports, ranges) => {
        const batch = await this.#validate(protocol, reader, reports, options);
        const irregular = attachColumns(batch, ranges, reader.rules);
        if (irregular.size > 0) {
          reader.release(batch);
          return irregular;
        }
        const outcome = this.#store(protocol, reader, batch, options);
        // The last row shows how far a host's backlog has come, and whether its series have ended.
        if (!protocol.isHistory)
          this.#deps.received?.(batch.fragments.filter(hasColumns).map(lastRowOf), options.sender?.link);
        return await outcome;
      },
    });
  }

  async #submitHistograms(
    protocol: Protocol,
    series: readonly HistogramSeries[],
    { sender, ...options }: SubmitOptions,
  ): Promise<HistogramOutcome> {
    const { rules, readers, counters, isCounted } = protocol;
    readers.parts ??= this.#readerOf({ ...rules, ...partRules });
    const reader = readers.parts;
    // Histograms are counted and logged here, instead of each of their parts.
    const ofParts = { ...protocol, isCounted: false, counters: undefined };
    const outcome = await submitHistograms(series, {
      bucketsMax: reader.rules.histogramBucketsMax ?? histogramBucketsMax,
      submit: (tables) =>
        this.#submitTables(ofParts, reader, tables, { ...options, conflictCheck: sender?.conflictCheck }),
    });
    if (protocol.isDryRun) return outcome;
    if (isCounted) countHistograms(this.counters, outcome);
    if (counters !== undefined) countHistograms(counters, outcome);
    if (isCounted || sender !== undefined) this.rejected.add(outcome.rejections, sender);
    if (sender !== undefined && outcome.refusal !== undefined)
      this.rejected.record("unavailable", 1, { ...sender, message: outcome.refusal });
    return outcome;
  }

  /** Applies the rules and the sender's permissions. Returns a promise only if hosts have to be looked up. */
  #validate(
    protocol: Protocol,
    reader: BatchReader,
    reports: readonly AnyReport[],
    options: SubmitOptions,
  ): ReadBatch | Promise<ReadBatch> {
    const { mayReportFor, sender } = options;
    const judge =
      options.judge ?? (sender?.address ? protocol.judgeOf?.(sender.address) : undefined) ?? protocol.judge;
    const read = reader.read(reports, this.#deps.clock.now(), judge);
    const last = read.fragments.at(-1);
    if (last !== undefined) judge?.heard(last.hostId, last.timestampMs);
    if (mayReportFor === undefined) return read;
    const ofHosts = keepHosts(read, mayReportFor);
    return this.#instances?.check(ofHosts, mayReportFor) ?? ofHosts;
  }

  /** Stores a batch that has passed all checks. */
  #store(protocol: Protocol, reader: BatchReader, batch: ReadBatch, options: BatchOptions): Promise<Outcome> {
    const { counters, isCounted, isHistory, isDryRun } = protocol;
    if (isDryRun) {
      reader.release(batch);
      return Promise.resolve(predictedOutcome(batch));
    }
    const { mayQueue = false, sender, conflictCheck = sender?.conflictCheck } = options;
    if (conflictCheck !== undefined)
      for (let i = 0; i < batch.fragments.length; i++)
        batch.fragments[i] = withConflictCheck(batch.fragments[i]!, conflictCheck);
    if (options.forwardedEpoch !== undefined) noteForwarded(batch.fragments, options.forwardedEpoch);
    (isHistory ? this.#deps.receivedHistory : this.#deps.received)?.(batch.fragments, sender?.link);
    this.#instances?.noteHosts(batch.fragments);
    this.#deps.collisions?.addRejections(batch.rejections);
    return new Promise<Outcome>((resolve) => {
      const submission = new Submission(
        batch,
        (outcome) => {
          if (isCounted) countOutcome(this.counters, batch, outcome);
          if (sender !== undefined) logOutcome(this.rejected, sender, batch, outcome);
          else if (isCounted) this.rejected.add(outcome.rejections);
          if (counters !== undefined) countOutcome(counters, batch, outcome);
          // A refused fragment may still be in use by a write that timed out, so its memory is not reused.
          if (outcome.refusals.length === 0) reader.release(batch);
          resolve(outcome);
        },
        this.limited,
      );
      if (mayQueue && this.#queueLane !== undefined && this.#deps.queue?.isOpen === true)
        this.#enqueue(batch.fragments, submission, this.#queueLane);
      else this.#write(batch.fragments, submission, isHistory ? this.#noRepeats : this.#deduplicator);
    });
  }

  #readerOf(rules: Partial<IntakeRules>): BatchReader {
    return new BatchReader(
      resolveRules({ ...this.#rules, ...rules }),
      this.#layoutBytesMax,
      this.#dictionaries,
    );
  }

  /** Drops duplicates, and adds the other fragments to the batcher of their lane. */
  #write(fragments: readonly Fragment[], submission: Submission, deduplicator: Deduplicator): void {
    const writes = this.#withoutRepeats(fragments, submission, deduplicator);
    if (writes.length === 0) return;
    const routes = this.#deps.routes;
    if (routes === undefined) {
      this.#batcher.add(writes);
      return;
    }
    const byLane = new Map<string, FragmentWrite[]>();
    for (const write of writes) {
      const lane = routes.laneOf(write.item);
      const others = byLane.get(lane);
      if (others === undefined) byLane.set(lane, [write]);
      else others.push(write);
    }
    for (const [lane, group] of byLane) this.#lane(lane, routes).add(group);
  }

  /**
   * Sends fragments to the queue, except duplicates of queued or stored fragments. Storage is the stronger guarantee, so it
   * suffices.
   */
  #enqueue(fragments: readonly Fragment[], submission: Submission, lane: FragmentBatcher): void {
    const writes: FragmentWrite[] = [];
    for (let index = 0; index < fragments.length; index++) {
      const fragment = fragments[index]!;
      const key = repeatKeyOf(fragment);
      const hash = hashOf(key);
      const isKnown = [this.#deduplicator, this.#queuedRepeats].some((deduplicator) =>
        this.#isRepeat(key, hash, deduplicator, submission, index),
      );
      if (isKnown) continue;
      const repeats = this.#queuedRepeats;
      writes.push(new FragmentWrite(fragment, submission, index, repeats, repeats.add(key, hash)));
    }
    if (writes.length > 0) lane.add(writes);
  }

  #lane(name: string, routes: IntakeRoutes): FragmentBatcher {
    if (name === "") return this.#batcher;
    let lane = this.#lanes.get(name);
    if (lane === undefined) {
      const write = guardedWrite(this.#deps, (fragments) => routes.write(name, fragments));
      lane = this.#newBatcher(write, true);
      this.#lanes.set(name, lane);
    }
    return lane;
  }

  #withoutRepeats(
    fragments: readonly Fragment[],
    listener: WriteListener,
    deduplicator: Deduplicator,
  ): FragmentWrite[] {
    const writes: FragmentWrite[] = [];
    for (let index = 0; index < fragments.length; index++) {
      const fragment = fragments[index]!;
      // The id of a fragment with columns covers only its first row.
      const repeats = hasColumns(fragment) ? this.#noRepeats : deduplicator;
      const key = repeats === this.#noRepeats ? fragment : repeatKeyOf(fragment);
      const hash = repeats === this.#noRepeats ? 0 : hashOf(key);
      if (!this.#isRepeat(key, hash, repeats, listener, index))
        writes.push(new FragmentWrite(fragment, listener, index, repeats, repeats.add(key, hash)));
    }
    return writes;
  }

  /** Whether a fragment is a duplicate. If it is, the listener gets the write result of the original. */
  #isRepeat(
    key: RepeatKey,
    hash: number,
    deduplicator: Deduplicator,
    listener: WriteListener,
    index: number,
  ): boolean {
    const known = deduplicator.find(key, hash);
    if (known < 0) return false;
    this.counters.reportsRepeated++;
    const fate = deduplicator.fateOf(known);
    if (fate !== undefined) listener.settled(index, fate);
    else deduplicator.wait(known, listener, index);
    return true;
  }
}

/** Returns a judge that applies the retention like the live one, but learns nothing about the clock. */
function historyJudge(live: TimeJudge): TimeJudge {
  return {
    heard: () => {},
    get ageClockMs() {
      return live.ageClockMs;
    },
    behind: undefined,
  };
}
