import { type Clock, monotonicNow } from "@mon/base";
import type { Fragment, Kind, MetricStore, WriteFate } from "@mon/store";
import { keepHosts } from "./allowed-hosts.ts";
import { BatchReader, type ReadBatch } from "./batch.ts";
import { Batcher, type BatcherOptions, defaultBatcherOptions } from "./batcher.ts";
import type { Collisions } from "./collisions.ts";
import { countOutcome, createCounters, type IntakeCounters } from "./counters.ts";
import { Deduplicator, hashOf } from "./deduplicator.ts";
import { FragmentWrite } from "./fragment-write.ts";
import { guardedWrite } from "./guarded-write.ts";
import { type HostLookup, InstanceGuard } from "./instance-guard.ts";
import { assertIntegers } from "./integer-bounds.ts";
import { LimitedSeriesLog } from "./limited-series.ts";
import type { Outcome } from "./outcome.ts";
import type { PlainReport } from "./plain-report.ts";
import { RejectionLog } from "./rejection-log.ts";
import { defaultRules, type IntakeRules, resolveRules } from "./rules.ts";
import { storedOf } from "./stored-fragments.ts";
import { type FateListener, Submission } from "./submission.ts";
import type { TimeJudge } from "./time-judge.ts";
import { isTranslated, translatedName } from "./translate.ts";

/** How an intake is set up. */
export interface IntakeOptions extends Partial<BatcherOptions> {
  /** Rules for reports; see {@link IntakeRules} for the defaults. */
  readonly rules?: Partial<IntakeRules>;
  /** Memory for the ids of recent fragments, in bytes. Default 32 MiB; 0 turns deduplication off. */
  readonly dedupBytesMax?: number;
  /** Approximate memory for the layouts of reports, in bytes. Default 32 MiB; 0 reads each report as a new one. */
  readonly layoutBytesMax?: number;
}

/**
 * Routes for fragments that are stored elsewhere, such as on another broker. Each lane has its own flushes, so a slow one does
 * not delay the others. The number of lane names must be bounded: a lane is kept as long as the intake.
 */
export interface IntakeRoutes {
  /** The name of a fragment's lane; the empty name is the store. Must not throw. */
  laneOf(fragment: Fragment): string;
  /** Writes a flush of any lane but the store's. */
  write(lane: string, fragments: readonly Fragment[]): Promise<readonly WriteFate[]>;
}

/** A queue for reports whose senders accept that they are stored later. */
export interface IntakeQueue extends Pick<MetricStore, "write"> {
  /** Whether it accepts reports now; if not, they go to the store. */
  readonly isOpen: boolean;
}

/** What an intake works with. */
export interface IntakeDeps {
  readonly store: Pick<MetricStore, "write">;
  readonly clock: Clock;
  /** Called with fragments that a sender has just submitted, whatever becomes of them; must not throw, nor keep their bytes. */
  readonly received?: (fragments: readonly Fragment[]) => void;
  /** Called instead of `received` with the fragments of {@link Intake.forHistory}. */
  readonly receivedHistory?: (fragments: readonly Fragment[]) => void;
  /** Called with fragments that the store has just written; must not throw, nor keep their bytes. */
  readonly stored?: (fragments: readonly Fragment[]) => void;
  /** Counts the series that a report has twice. */
  readonly collisions?: Pick<Collisions, "addRejections"> | undefined;
  /** With it, a sender that may report for some hosts only cannot name another known host in the label `instance`. */
  readonly hostExists?: HostLookup | undefined;
  /** Absent when all fragments go to the store. */
  readonly routes?: IntakeRoutes | undefined;
  /** Absent when there is none. */
  readonly queue?: IntakeQueue | undefined;
  /** Judges the times of reports that are submitted without a judge. By default the clock alone decides. */
  readonly judge?: TimeJudge | undefined;
  /** Returns why nothing may be acknowledged now, or undefined. Called before and after each write (R11). */
  readonly refusal?: (() => string | undefined) | undefined;
}

/** An {@link Intake} as one protocol uses it. */
export interface ProtocolIntake {
  /** Those that are its own. */
  readonly rules: Partial<IntakeRules>;
  /** As {@link Intake.submit}. @param counters - count this as well as those of the intake */
  submit(
    reports: readonly (Uint8Array | PlainReport)[],
    mayReportFor?: ((hostId: string) => boolean) | undefined,
    counters?: IntakeCounters | undefined,
  ): Promise<Outcome>;
}

/** How a batch is taken; see {@link Intake.submit}. */
interface SubmitOptions {
  readonly mayReportFor?: ((hostId: string) => boolean) | undefined;
  readonly mayQueue?: boolean;
  readonly judge?: TimeJudge | undefined;
  readonly counters?: IntakeCounters | undefined;
  readonly isCounted?: boolean;
  readonly isHistory?: boolean;
}

/**
 * The way of reports into a store: reads and cleans them, leaves out repeats, and writes the rest in flushes. Each batch gets
 * its outcome when the store has answered for all of it.
 */
export class Intake {
  readonly counters: IntakeCounters = createCounters();
  readonly #clock: Clock;
  /** Writes to the store. */
  #batcher: Batcher;
  /** The same of stores that {@link writeTo} has replaced, while they have writes under way. */
  readonly #replaced = new Set<Batcher>();
  #batcherOptions: BatcherOptions;
  readonly #routes: IntakeRoutes | undefined;
  readonly #refusal: () => string | undefined;
  readonly #stored: IntakeDeps["stored"];
  readonly #lanes = new Map<string, Batcher>();
  readonly #deduplicator: Deduplicator;
  /** Queued reports have a deduplicator of their own: being queued is no answer for senders who want them stored (R9). */
  readonly #queue: IntakeQueue | undefined;
  readonly #queueLane: Batcher | undefined;
  readonly #queuedRepeats: Deduplicator;
  /** The series that were recently rejected for a series limit. */
  readonly limited: LimitedSeriesLog = new LimitedSeriesLog(() => monotonicNow(this.#clock));
  /** What was recently rejected of the reports that {@link counters} count. */
  readonly rejected: RejectionLog = new RejectionLog(() => this.#clock.now());
  readonly #layoutBytesMax: number;
  readonly #judge: TimeJudge | undefined;
  readonly #received: ((fragments: readonly Fragment[]) => void) | undefined;
  readonly #receivedHistory: IntakeDeps["receivedHistory"];
  /** Remembers nothing. History would evict the fragments of live senders, and the store is correct without deduplication (R9). */
  readonly #noRepeats = new Deduplicator(0);
  readonly #collisions: IntakeDeps["collisions"];
  readonly #instances: InstanceGuard | undefined;
  #rules: Partial<IntakeRules>;
  #reader: BatchReader;
  /** Readers of protocols that have rules of their own. */
  readonly #protocols = new Map<ProtocolIntake, BatchReader>();

  /** @throws {RangeError} that names the option and the value it got */
  constructor(deps: IntakeDeps, options: IntakeOptions = {}) {
    const {
      store,
      clock,
      received,
      stored,
      routes,
      queue,
      judge,
      hostExists,
      refusal = () => undefined,
    } = deps;
    const {
      rules = {},
      dedupBytesMax = 33_554_432,
      layoutBytesMax = 33_554_432,
      ...batcherOptions
    } = options;
    const bounds = [0, Number.MAX_SAFE_INTEGER] as const;
    assertIntegers({ dedupBytesMax, layoutBytesMax }, { dedupBytesMax: bounds, layoutBytesMax: bounds });
    this.#clock = clock;
    this.#judge = judge;
    this.#received = received;
    this.#receivedHistory = deps.receivedHistory;
    this.#collisions = deps.collisions;
    this.#instances = hostExists && new InstanceGuard(hostExists, () => monotonicNow(clock));
    this.#routes = routes;
    this.#refusal = refusal;
    this.#stored = stored;
    this.#batcherOptions = { ...defaultBatcherOptions, ...batcherOptions };
    this.#layoutBytesMax = layoutBytesMax;
    this.#rules = rules;
    this.#reader = new BatchReader(resolveRules(rules), layoutBytesMax);
    this.#deduplicator = new Deduplicator(dedupBytesMax);
    this.#batcher = this.#batcherFor(store);
    this.#queuedRepeats = new Deduplicator(queue === undefined ? 0 : dedupBytesMax / 4);
    this.#queue = queue;
    const writeToQueue = queue && guardedWrite(refusal, (fragments) => queue.write(fragments));
    this.#queueLane = writeToQueue && new Batcher(writeToQueue, clock, this.#batcherOptions);
  }

  /** Fragments that wait for a flush. */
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
    this.#reader = new BatchReader(resolveRules(rules), this.#layoutBytesMax);
    this.#rules = rules;
    for (const protocol of this.#protocols.keys())
      this.#protocols.set(protocol, this.#readerOf(protocol.rules));
  }

  /**
   * Changes how reports are gathered into flushes, also for those that wait.
   *
   * @throws {RangeError} and changes nothing when an option is out of range
   */
  configureBatching(options: Partial<BatcherOptions>): void {
    const resolved = { ...defaultBatcherOptions, ...options };
    for (const batcher of this.#batchers) batcher.configure(resolved);
    this.#batcherOptions = resolved;
  }

  /**
   * This intake for a protocol whose reports differ: what it does not say of the rules is as configured. Limits, deduplication,
   * routing and counters are the same.
   *
   * @param isCounted - false for what a broker stores of itself: the counters say what senders deliver
   */
  forProtocol(rules: Partial<IntakeRules>, isCounted = true): ProtocolIntake {
    return this.#addProtocol(rules, { isCounted, judge: this.#judge });
  }

  /**
   * As {@link forProtocol}, for samples that are imported from another system. They show neither that a host is alive nor what its
   * clock says, and the intake's counters, on which alerts are based, leave them out.
   */
  forHistory(rules: Partial<IntakeRules>): ProtocolIntake {
    const live = this.#judge;
    const judge: TimeJudge | undefined = live && {
      heard: () => {},
      get ageClockMs() {
        return live.ageClockMs;
      },
      behind: undefined,
    };
    return this.#addProtocol(rules, { isCounted: false, isHistory: true, judge });
  }

  #addProtocol(rules: Partial<IntakeRules>, options: SubmitOptions): ProtocolIntake {
    const protocol: ProtocolIntake = {
      rules,
      submit: (reports, mayReportFor, counters) =>
        this.#submit(this.#protocols.get(protocol)!, reports, { ...options, mayReportFor, counters }),
    };
    this.#protocols.set(protocol, this.#readerOf(rules));
    return protocol;
  }

  /**
   * Stores a batch of reports. Each is an encoded `mon.v1.Report` or a {@link PlainReport}; both are treated the same. Never
   * rejects: errors are in the outcome. The caller bounds how much is under way, and does not change the bytes before it has the
   * outcome.
   *
   * @param mayReportFor - whether the sender may report for a host; by default for all
   * @param mayQueue - whether the sender accepts that reports are only queued; without a queue they are stored
   * @param judge - judges the times of this sender's reports; by default `IntakeDeps.judge`
   * @param protocol - one from {@link forProtocol} whose rules apply; by default the intake's own
   */
  submit(
    reports: readonly (Uint8Array | PlainReport)[],
    mayReportFor?: ((hostId: string) => boolean) | undefined,
    mayQueue = false,
    judge: TimeJudge | undefined = this.#judge,
    protocol?: ProtocolIntake | undefined,
  ): Promise<Outcome> {
    const reader = (protocol && this.#protocols.get(protocol)) ?? this.#reader;
    return this.#submit(reader, reports, { mayReportFor, mayQueue, judge });
  }

  /**
   * Stores fragments that another intake has read and routed here. Never rejects.
   *
   * @returns their fates, in their order
   */
  take(fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    return new Promise((resolve) => {
      if (fragments.length === 0) resolve([]);
      const fates: WriteFate[] = [];
      let open = fragments.length;
      const listener: FateListener = {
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

  /** Writes to another store from now on. Resolves when nothing is under way to the one before. */
  async writeTo(store: IntakeDeps["store"]): Promise<void> {
    const before = this.#batcher;
    this.#batcher = this.#batcherFor(store);
    this.#replaced.add(before);
    await before.drain();
    this.#replaced.delete(before);
  }

  /** The name under which the samples of a metric family are stored. @param kind - of its samples as they are sent */
  storedName(name: string, kind: Kind): string {
    const { names = defaultRules.names, units = defaultRules.units } = this.#rules;
    return names === "translate" && isTranslated(name) ? translatedName(name, kind, units) : name;
  }

  /** Forgets the recent fragments, see {@link Deduplicator.clear}. */
  forgetRepeats(): void {
    this.#deduplicator.clear();
    this.#queuedRepeats.clear();
  }

  /** Resolves when every submitted batch has its outcome. */
  async drain(): Promise<void> {
    await Promise.all(this.#batchers.map((batcher) => batcher.drain()));
  }

  get #batchers(): readonly Batcher[] {
    return [this.#batcher, ...this.#replaced, ...this.#lanes.values(), this.#queueLane ?? []].flat();
  }

  #batcherFor(store: IntakeDeps["store"]): Batcher {
    const stored = this.#stored;
    const writeToStore = guardedWrite(this.#refusal, (fragments) => store.write(fragments));
    const write = async (fragments: readonly Fragment[]): Promise<readonly WriteFate[]> => {
      const fates = await writeToStore(fragments);
      // The batcher reports a store that answers for another number of fragments.
      if (stored !== undefined && fates.length === fragments.length) stored(storedOf(fragments, fates));
      return fates;
    };
    return new Batcher(write, this.#clock, this.#batcherOptions);
  }

  #submit(
    reader: BatchReader,
    reports: readonly (Uint8Array | PlainReport)[],
    options: SubmitOptions,
  ): Promise<Outcome> {
    const { mayReportFor, judge } = options;
    const read = reader.read(reports, this.#clock.now(), judge, options.isHistory);
    const last = read.fragments.at(-1);
    if (last !== undefined) judge?.heard(last.hostId, last.timestampMs);
    if (mayReportFor === undefined) return this.#store(reader, read, options);
    const ofHosts = keepHosts(read, mayReportFor);
    const allowed = this.#instances?.check(ofHosts, mayReportFor) ?? ofHosts;
    return allowed instanceof Promise
      ? allowed.then((batch) => this.#store(reader, batch, options))
      : this.#store(reader, allowed, options);
  }

  /** Stores a batch that has passed all checks. */
  #store(
    reader: BatchReader,
    batch: ReadBatch,
    { mayQueue = false, counters, isCounted = true, isHistory = false }: SubmitOptions,
  ): Promise<Outcome> {
    (isHistory ? this.#receivedHistory : this.#received)?.(batch.fragments);
    this.#instances?.noteHosts(batch.fragments);
    this.#collisions?.addRejections(batch.rejections);
    return new Promise<Outcome>((resolve) => {
      const submission = new Submission(
        batch,
        (outcome) => {
          if (isCounted) {
            countOutcome(this.counters, batch, outcome);
            this.rejected.add(outcome.rejections);
          }
          if (counters !== undefined) countOutcome(counters, batch, outcome);
          // What was refused may still be in use.
          if (outcome.refusals.length === 0) reader.release(batch);
          resolve(outcome);
        },
        this.limited,
      );
      if (mayQueue && this.#queueLane !== undefined && this.#queue?.isOpen === true)
        this.#enqueue(batch.fragments, submission, this.#queueLane);
      else this.#write(batch.fragments, submission, isHistory ? this.#noRepeats : this.#deduplicator);
    });
  }

  #readerOf(rules: Partial<IntakeRules>): BatchReader {
    return new BatchReader(resolveRules({ ...this.#rules, ...rules }), this.#layoutBytesMax);
  }

  /** Sends fragments where their route goes, except for repeats. */
  #write(fragments: readonly Fragment[], submission: Submission, deduplicator: Deduplicator): void {
    const writes = this.#withoutRepeats(fragments, submission, deduplicator);
    if (writes.length === 0) return;
    const routes = this.#routes;
    if (routes === undefined) {
      this.#batcher.add(writes);
      return;
    }
    const byLane = new Map<string, FragmentWrite[]>();
    for (const write of writes) {
      const lane = routes.laneOf(write.fragment);
      const others = byLane.get(lane);
      if (others === undefined) byLane.set(lane, [write]);
      else others.push(write);
    }
    for (const [lane, group] of byLane) this.#lane(lane, routes).add(group);
  }

  /** Sends fragments to the queue, except for repeats: those of stored fragments count too, as stored is more than queued. */
  #enqueue(fragments: readonly Fragment[], submission: Submission, lane: Batcher): void {
    const writes: FragmentWrite[] = [];
    for (let index = 0; index < fragments.length; index++) {
      const fragment = fragments[index]!;
      const hash = hashOf(fragment);
      const isKnown = [this.#deduplicator, this.#queuedRepeats].some((deduplicator) =>
        this.#isRepeat(fragment, hash, deduplicator, submission, index),
      );
      if (!isKnown) writes.push(new FragmentWrite(fragment, hash, submission, index, this.#queuedRepeats));
    }
    if (writes.length > 0) lane.add(writes);
  }

  #lane(name: string, routes: IntakeRoutes): Batcher {
    if (name === "") return this.#batcher;
    let lane = this.#lanes.get(name);
    if (lane === undefined) {
      const write = guardedWrite(this.#refusal, (fragments) => routes.write(name, fragments));
      lane = new Batcher(write, this.#clock, this.#batcherOptions);
      this.#lanes.set(name, lane);
    }
    return lane;
  }

  #withoutRepeats(
    fragments: readonly Fragment[],
    listener: FateListener,
    deduplicator: Deduplicator,
  ): FragmentWrite[] {
    const writes: FragmentWrite[] = [];
    for (let index = 0; index < fragments.length; index++) {
      const fragment = fragments[index]!;
      const hash = deduplicator === this.#noRepeats ? 0 : hashOf(fragment);
      if (!this.#isRepeat(fragment, hash, deduplicator, listener, index))
        writes.push(new FragmentWrite(fragment, hash, listener, index, deduplicator));
    }
    return writes;
  }

  /** Whether a fragment repeats another. The listener then gets the fate of that one. */
  #isRepeat(
    fragment: Fragment,
    hash: number,
    deduplicator: Deduplicator,
    listener: FateListener,
    index: number,
  ): boolean {
    const known = deduplicator.find(fragment, hash);
    if (known < 0) return false;
    this.counters.reportsRepeated++;
    const fate = deduplicator.fateOf(known);
    if (fate !== undefined) listener.settled(index, fate);
    else deduplicator.wait(known, listener, index);
    return true;
  }
}
