import { type DoubtOptions, defaultDoubtOptions } from "../decision/broker-condition.ts";
import { reconnectMs, returnedIntervals } from "../decision/down-decision.ts";
import { defineNumberRow, NumberTable } from "../number-row.ts";
import { delayJitterMs, ReportPace } from "./report-pace.ts";
import { type KnownRhythm, ReportRhythm } from "./report-rhythm.ts";
import { ShortLivedKinds } from "./short-lived.ts";

/** Whether a host is reporting normally. */
export interface Reporting {
  readonly is:
    | "regular"
    /** The next report is late. */
    | "late"
    /** At least two reports are missing, and no broker has received one since. */
    | "silent";
  /** When its last report arrived. */
  readonly lastMs: number;
  /** The usual time between two reports; undefined while it is not known. */
  readonly intervalMs: number | undefined;
  /** How far the host's clock is behind. It is set only if that is more than `freshMs`. */
  readonly behindMs?: number;
}

/** A report of a host, or several that arrived together. */
export interface HeardReport {
  /** When it arrived, by the monotonic clock. */
  readonly atMs: number;
  /** The time from the report's timestamp to its arrival. */
  readonly delayMs?: number | undefined;
  /** The host's interval, as learned by the broker that received the report. */
  readonly known?: KnownRhythm | undefined;
  /** Whether its sender announces that no more will follow. */
  readonly isLast?: boolean | undefined;
}

/** A host's reporting pattern, which a broker saves for its next start. */
export interface KeptRhythm {
  readonly intervalMs: number;
  readonly silentAfterMs: number;
  /** When the last report arrived. */
  readonly lastMs: number;
}

/** A reporting pattern that was saved before a restart. */
export interface FormerRhythm extends KeptRhythm {
  /** An upper bound on how long the broker was down. */
  readonly awayMs: number;
}

export interface SilenceOptions extends DoubtOptions {
  /** The interval at which hosts are scanned for overdue reports. Default 250 ms. */
  readonly scanMs: number;
  /** How long it may take until this broker learns of a report that another broker received. Default 0 ms. */
  readonly newsDelayMs: number;
  /**
   * A host that has reported for less than this may be short-lived, like a job or a replaced instance. Default 600,000 ms. If
   * {@link MayEnd} does not know a host, its name decides: see `ShortLivedKinds`.
   */
  readonly shortLivedMs: number;
}

export const defaultSilenceOptions: SilenceOptions = Object.freeze({
  ...defaultDoubtOptions,
  scanMs: 250,
  newsDelayMs: 0,
  shortLivedMs: 600_000,
});

/**
 * Whether a host counts as ended instead of silent when its reports stop; undefined if that is unknown.
 *
 * @param lastMs - when its last report arrived, by the monotonic clock
 */
export type MayEnd = (key: string, lastMs: number) => boolean | undefined;

/** The result of a scan. */
export interface SilenceScan {
  /** Hosts whose {@link Reporting.is} has changed. */
  readonly changed: readonly string[];
  /** Hosts that have stopped as announced, or are short-lived. They are forgotten. */
  readonly ended: readonly string[];
  /** Hosts that stopped before their interval was known. They are forgotten, too. */
  readonly lapsed?: readonly string[];
}

/** Samples older than this many milliseconds do not by themselves show that a host is alive. It equals the lookback of PromQL. */
export const freshMs = 300_000;

/** A host is late after 70% of its silence timeout, but not before 5 s, because a busy machine may pause that long. */
const lateShare = 0.7;
const lateMsMin = 5_000;
/** After this time a host that stopped early is not expected to return, in milliseconds. */
const awayMs = 3_600_000;
/** A gap of more than this many intervals means that a report was lost. */
const lostIntervals = 1.5;
/** How long a host may be late while its interval may have changed, in milliseconds. */
const allowanceMsMax = 300_000;
/** How long other brokers may take to notice a takeover, and repeat their last reports for the new owner, in milliseconds. */
const repeatMs = 1_000;
/** The pause after a scan, in milliseconds. It limits the CPU time of scans in a large fleet, and is shorter than `scanMs` in others. */
const restMs = { perHost: 0.004, perOverdue: 0.01 } as const;
/** A scan leaves further changes to the next one, so that a mass failure does not block the event loop. */
const changesMax = 10_000;

export interface ReportDeadlinesDeps {
  readonly mayEnd: MayEnd;
  /** Whether a silent host has been marked as down. */
  readonly isDown: (key: string) => boolean;
  /** Whether this broker may have missed reports since a time. */
  readonly mayHaveMissed: (sinceMs: number) => boolean;
  /** Whether a host's late report is still in the queue of its sender. By default none is. */
  readonly isQueued?: (key: string) => boolean;
  /** Whether a host that has been silent since a time must neither end nor count as silent yet. By default none is spared. */
  readonly isSpared?: (key: string, silentMs: number) => boolean;
}

/** What is known of a host that was reporting before this broker began to watch it. */
export interface Expectation {
  readonly lastMs: number;
  readonly is: Reporting["is"];
  /** Its saved pattern, which applies until the interval is learned again. Without it the host may be silent for 15 minutes. */
  readonly former: FormerRhythm | undefined;
  /** Whether no broker has received a report since `lastMs`. Otherwise the wait for the next report begins now. */
  readonly isLastKnown?: boolean;
  /** When its previous owner was lost. A live host reports to another broker within one interval of that. */
  readonly ownerLostMs?: number | undefined;
}

/**
 * Finds hosts whose reports are late or have stopped, each by its own interval. It states the facts whatever their cause, and
 * `decideDown` draws the conclusion. It does no I/O, and the caller supplies monotonic times.
 */
export class ReportDeadlines {
  #options: SilenceOptions;
  readonly #deps: ReportDeadlinesDeps;
  readonly #hosts = new TrackedHosts();
  readonly #host = new TrackedHost(this.#hosts);
  /** The methods that only read have their own cursor, because dependencies call them during a scan. */
  readonly #read = new TrackedHost(this.#hosts);
  readonly #shortLived = new ShortLivedKinds();
  #scannedMs: number;
  /** The earliest time at which any host can change its state. Earlier scans return at once. */
  #dueMs = Number.NEGATIVE_INFINITY;
  #restUntilMs = Number.NEGATIVE_INFINITY;

  constructor(nowMs: number, options: SilenceOptions, deps: ReportDeadlinesDeps) {
    this.#scannedMs = nowMs;
    this.#options = options;
    this.#deps = deps;
  }

  /** Changes {@link SilenceOptions.shortLivedMs} for hosts that stop from now on. */
  setShortLivedMs(shortLivedMs: number): void {
    this.#options = { ...this.#options, shortLivedMs };
  }

  /** The number of tracked hosts. */
  get size(): number {
    return this.#hosts.keys.size;
  }

  has(key: string): boolean {
    return this.#hosts.keys.indexOf(key) >= 0;
  }

  /** Returns a host's reporting state; undefined if it has not reported often enough for its interval to be known. */
  reporting(key: string): Reporting | undefined {
    const host = this.#read.find(key);
    if (host?.isKnown !== true) return undefined;
    const { is, lastMs, intervalMs, behindMs } = host;
    return behindMs === undefined ? { is, lastMs, intervalMs } : { is, lastMs, intervalMs, behindMs };
  }

  /** Returns a host's usual rhythm; undefined while it is not known. */
  rhythm(key: string): KeptRhythm | undefined {
    const host = this.#read.find(key);
    if (host?.intervalMs === undefined) return undefined;
    return { intervalMs: host.intervalMs, silentAfterMs: host.usualSilentAfterMs, lastMs: host.lastMs };
  }

  /** The rhythms that are known, by key. */
  *rhythms(): Generator<readonly [key: string, rhythm: KeptRhythm]> {
    for (const key of this.#hosts.keys.keys()) {
      const rhythm = this.rhythm(key);
      if (rhythm !== undefined) yield [key, rhythm];
    }
  }

  /** Counts a report. O(1). @returns whether the host's {@link reporting} has changed in more than its times */
  heard(key: string, report: HeardReport): boolean {
    const { atMs, delayMs = 0, known, isLast = false } = report;
    const host = this.#host.find(key);
    const timestampMs = atMs - delayMs;
    if (isLast) {
      // Imported history may contain end markers from long ago, which must not end a host that is reporting now.
      if (host !== undefined && (delayMs <= freshMs || timestampMs > host.timestampMs))
        host.endMs = timestampMs;
      this.#dueMs = Number.NEGATIVE_INFINITY;
      return false;
    }
    if (host === undefined) {
      if (delayMs > freshMs) return false;
      const heard = this.#host.add(key, atMs);
      heard.rhythm.restart(atMs, delayMs, known);
      heard.timestampMs = timestampMs;
      heard.updateDeadlines();
      this.#dueMs = Math.min(this.#dueMs, heard.lateMs);
      return heard.isKnown;
    }
    const { is, behindMs } = host;
    const isDown = is === "silent" && this.#deps.isDown(key);
    // The margin keeps a clock that is just at the limit from changing the state with every report.
    if (delayMs <= freshMs - delayJitterMs) host.pace = host.behindMs = undefined;
    // Samples from before the silence do not end it, even if they arrive now.
    const isLifeSign =
      delayMs > freshMs ? this.#heardOld(host, report, isDown) : !isDown || timestampMs > host.timestampMs;
    const hasChanged = isLifeSign && this.#count(host, report, isDown);
    return hasChanged || host.is !== is || host.behindMs !== behindMs;
  }

  /** Follows an old report. @returns whether it is part of a backlog or comes from a clock that is behind, rather than from a backfill */
  #heardOld(host: TrackedHost, { atMs, delayMs = 0 }: HeardReport, isDown: boolean): boolean {
    host.pace ??= new ReportPace();
    const pace = host.pace.heard(atMs, delayMs);
    const isBacklog = !isDown && atMs - delayMs > host.timestampMs;
    // While current reports arrive too, the old ones are those of another sender.
    const isBehind = isDown || isBacklog ? pace === "steady" : pace !== "none" && host.hasMissed(atMs);
    if (isBehind && Math.abs(delayMs - (host.behindMs ?? 0)) > delayJitterMs) {
      host.behindMs = delayMs;
      host.rhythm.rebase(atMs, delayMs);
    }
    if (isBehind || isBacklog) return true;
    if (!isDown) host.postponeSilence(atMs);
    this.#dueMs = Math.min(this.#dueMs, host.dueMs);
    return false;
  }

  /** Counts a sign of life. @returns whether the host was late, silent or not known until now */
  #count(host: TrackedHost, { atMs, delayMs = 0, known }: HeardReport, isDown: boolean): boolean {
    const timestampMs = atMs - delayMs;
    host.timestampMs = timestampMs;
    const wasKnown = host.isKnown;
    // A gap is not learned from if this broker may have caused it, or if too few others are known to recognize it as an outage.
    // Further ones in a row are, since the interval may have changed.
    const isGapDoubtful =
      !host.isExpected &&
      atMs - host.lastMs > lostIntervals * (host.intervalMs ?? Number.POSITIVE_INFINITY) &&
      (host.rhythm.intervalMs === undefined || this.#deps.mayHaveMissed(host.lastMs));
    const isGapSkipped = isGapDoubtful && !host.wasGapDoubtful;
    host.wasGapDoubtful = isGapDoubtful;
    // The host was wrongly taken for silent, so its saved interval no longer applies.
    if (isDown && !host.isExpected && !isGapSkipped) host.former = undefined;
    if (host.isExpected || (known !== undefined && host.rhythm.intervalMs === undefined))
      host.rhythm.restart(atMs, delayMs, known, host.former?.intervalMs);
    else if (isGapSkipped) host.rhythm.skipTo(atMs, delayMs);
    else host.rhythm.heard(atMs, delayMs);
    if (atMs > host.lastMs) host.lastMs = atMs;
    if (timestampMs > host.endMs) host.endMs = Number.POSITIVE_INFINITY;
    host.isExpected = false;
    host.isSilencePostponed = false;
    host.updateDeadlines();
    this.#dueMs = Math.min(this.#dueMs, host.lateMs);
    // A delayed notification of an old report does not make a late or silent host regular again.
    if (host.is === "regular" || this.#scannedMs >= host.lateMs) return host.isKnown !== wasKnown;
    host.is = "regular";
    return true;
  }

  /** Starts tracking a host that was reporting before this broker began to watch it. */
  expect(
    key: string,
    { lastMs, is, former, isLastKnown, ownerLostMs }: Expectation,
    nowMs: number = this.#scannedMs,
  ): void {
    const known = this.#host.find(key);
    if (known !== undefined) {
      known.isSettled = true;
      return;
    }
    const host = this.#host.add(key, lastMs);
    host.rhythm.restart(nowMs);
    host.isSettled = true;
    host.is = is;
    host.isExpected = true;
    host.former = former;
    host.updateDeadlines();
    if (isLastKnown === true) host.lateMs -= nowMs - lastMs;
    else if (ownerLostMs !== undefined && former !== undefined)
      host.lateMs = Math.min(host.lateMs, Math.max(ownerLostMs + former.intervalMs, nowMs) + repeatMs);
    this.#dueMs = Math.min(this.#dueMs, host.lateMs);
  }

  forget(key: string): void {
    this.#hosts.delete(key);
  }

  /** Finds the hosts that are late or silent now. O(hosts), and O(1) until the first of them can be late. */
  scan(nowMs: number): SilenceScan {
    this.#scannedMs = nowMs;
    const knownMs = nowMs - this.#options.newsDelayMs;
    const changed: string[] = [];
    const ended: string[] = [];
    if (knownMs < this.#dueMs || nowMs < this.#restUntilMs) return { changed, ended };
    this.#dueMs = Number.POSITIVE_INFINITY;
    const away: string[] = [];
    const lapsed: string[] = [];
    let overdue = 0;
    this.#hosts.keys.forEach((_, key, index) => {
      if (changed.length + ended.length + lapsed.length >= changesMax) return;
      const host = this.#host.moveTo(index);
      this.#dueMs = Math.min(this.#dueMs, host.dueMs);
      if (knownMs < host.lateMs) return;
      if (host.is !== "silent") overdue++;
      if (host.is === "regular" && !host.hasEnded && this.#deps.isQueued?.(key) === true) return;
      if (host.is === "silent") {
        // The end marker may arrive after the host was already marked as silent.
        if (host.hasEnded) ended.push(key);
        else if (!host.isSettled && knownMs >= host.silentMs + awayMs) away.push(key);
      } else if (knownMs >= host.silentMs) {
        if (!host.hasEnded && this.#deps.isSpared?.(key, host.silentMs) === true) return;
        const outcome = this.#classify(key, host);
        (outcome === "ended" ? ended : outcome === "lapsed" ? lapsed : changed).push(key);
        host.is = "silent";
      } else if (host.is === "regular" && !host.hasEnded && this.#deps.mayEnd(key, host.lastMs) !== true) {
        host.is = "late";
        changed.push(key);
      }
    });
    if (changed.length + ended.length + lapsed.length >= changesMax) this.#dueMs = Number.NEGATIVE_INFINITY;
    else this.#restUntilMs = nowMs + Math.floor(overdue * restMs.perOverdue + this.size * restMs.perHost);
    for (const key of this.#shortLived.learn(away)) ended.push(key);
    for (const key of [...ended, ...lapsed]) this.#hosts.delete(key);
    return { changed, ended, lapsed };
  }

  /** Decides on a host whose reports have stopped. */
  #classify(key: string, host: TrackedHost): "ended" | "lapsed" | "overdue" {
    if (host.hasEnded) return "ended";
    const mayEnd = this.#deps.mayEnd(key, host.lastMs);
    if (mayEnd === undefined) {
      host.isSettled ||= host.rhythm.ageMs >= this.#options.shortLivedMs;
      return !host.isSettled && this.#shortLived.has(key) ? "ended" : "overdue";
    }
    if (!host.isKnown) return "lapsed";
    host.isSettled = true;
    return mayEnd ? "ended" : "overdue";
  }
}

const states: readonly Reporting["is"][] = ["regular", "late", "silent"];

const TrackedRow = defineNumberRow({
  lateMs: 0,
  silentMs: 0,
  /** An index of {@link states}. */
  state: 0,
  /** The timestamp of the report that announced the end; infinite while there is none. */
  endMs: Number.POSITIVE_INFINITY,
  /** Whether the host has reported for long enough not to count as short-lived. */
  isSettled: false as boolean,
  /** When its last report arrived, by the monotonic clock. */
  lastMs: 0,
  /** The timestamp of its last report, by the monotonic clock. */
  timestampMs: 0,
  /** Whether the host was taken over by `expect`, and has not reported since. */
  isExpected: false as boolean,
  /** Whether the gap before the last report may have been an outage that the rhythm cannot recognize. */
  wasGapDoubtful: false as boolean,
  /** Whether an old report has postponed the silence since the last report that counted. */
  isSilencePostponed: false as boolean,
  behindMs: undefined as number | undefined,
  /** The usual timeout when the interval was last known. It applies while the interval is learned again. */
  usualMs: undefined as number | undefined,
});
const trackedNumbers = new TrackedRow().numbers;

/** The tracking state of all reporting hosts. A row has the numbers of a `TrackedRow`, followed by those of a rhythm. */
class TrackedHosts extends NumberTable {
  /** What only some hosts have, by the index of their row. */
  readonly paces = new Map<number, ReportPace>();
  readonly formers = new Map<number, FormerRhythm>();

  constructor() {
    super([...trackedNumbers, ...new ReportRhythm(0).row.numbers]);
  }

  override delete(key: string): void {
    const index = this.keys.indexOf(key);
    this.paces.delete(index);
    this.formers.delete(index);
    super.delete(key);
  }
}

/** A cursor on the tracking state of one host. */
class TrackedHost extends TrackedRow {
  readonly rhythm = new ReportRhythm(0);
  readonly #hosts: TrackedHosts;
  #index = 0;

  constructor(hosts: TrackedHosts) {
    super();
    this.#hosts = hosts;
  }

  moveTo(index: number): this {
    const { row } = this.rhythm;
    this.#index = index;
    this.#hosts.move(this, index);
    row.numbers = this.numbers;
    row.at = this.at + trackedNumbers.length;
    return this;
  }

  find(key: string): this | undefined {
    const index = this.#hosts.keys.indexOf(key);
    return index < 0 ? undefined : this.moveTo(index);
  }

  /** Moves to a new host. The caller must restart its rhythm, and update its deadlines. */
  add(key: string, lastMs: number): this {
    this.moveTo(this.#hosts.add(key));
    this.lastMs = this.timestampMs = lastMs;
    return this;
  }

  get is(): Reporting["is"] {
    return states[this.state]!;
  }

  set is(is: Reporting["is"]) {
    this.state = states.indexOf(is);
  }

  /** Follows the old reports that have arrived since the last fresh one. */
  get pace(): ReportPace | undefined {
    return this.#hosts.paces.get(this.#index);
  }

  set pace(pace: ReportPace | undefined) {
    const { paces } = this.#hosts;
    if (pace !== undefined) paces.set(this.#index, pace);
    else if (paces.size > 0) paces.delete(this.#index);
  }

  get former(): FormerRhythm | undefined {
    return this.#hosts.formers.get(this.#index);
  }

  set former(former: FormerRhythm | undefined) {
    if (former === undefined) this.#hosts.formers.delete(this.#index);
    else this.#hosts.formers.set(this.#index, former);
  }

  /** Whether the host's interval is known, or the host is already known to be long-lived. */
  get isKnown(): boolean {
    return this.isSettled || this.rhythm.intervalMs !== undefined;
  }

  get intervalMs(): number | undefined {
    return this.rhythm.intervalMs ?? this.former?.intervalMs;
  }

  get usualSilentAfterMs(): number {
    return this.rhythm.intervalMs === undefined ? this.silentAfterMs : this.rhythm.usualSilentAfterMs;
  }

  get silentAfterMs(): number {
    const { rhythm } = this;
    return (rhythm.intervalMs === undefined ? (this.former ?? rhythm) : rhythm).silentAfterMs;
  }

  /** The earliest time at which a scan can change the host's state. */
  get dueMs(): number {
    if (this.is !== "silent" || this.hasEnded) return this.is === "late" ? this.silentMs : this.lateMs;
    return this.isSettled ? Number.POSITIVE_INFINITY : this.silentMs + awayMs;
  }

  get hasEnded(): boolean {
    return this.endMs !== Number.POSITIVE_INFINITY;
  }

  /** Whether a report is missing at this time. */
  hasMissed(atMs: number): boolean {
    return this.isExpected || atMs - this.lastMs > lostIntervals * (this.intervalMs ?? 0);
  }

  /** Waits for the reports that would show a clock to be set back. A backfill can do this only once, and the host is late meanwhile. */
  postponeSilence(atMs: number): void {
    if (this.isSilencePostponed) return;
    this.isSilencePostponed = true;
    this.silentMs = Math.max(this.silentMs, atMs + Math.min(this.usualSilentAfterMs, allowanceMsMax));
    if (this.is === "silent") this.is = "late";
  }

  /** Recomputes when the host becomes late and silent. */
  updateDeadlines(): void {
    const { lastMs } = this.rhythm;
    const former = this.isExpected ? this.former : undefined;
    const returnedMs = former ? reconnectMs(former.awayMs) + returnedIntervals * former.intervalMs : 0;
    if (this.intervalMs !== undefined) this.usualMs = this.usualSilentAfterMs;
    const { silentAfterMs } = this;
    const usualMs = Math.min(this.usualMs ?? silentAfterMs, silentAfterMs);
    this.lateMs = lastMs + Math.max(usualMs * lateShare, Math.min(usualMs, lateMsMin));
    // Allowances do not postpone the lateness, and postpone the silence by a limited time (P10, P11).
    const allowedMs = Math.min(lastMs + silentAfterMs, this.lateMs + allowanceMsMax);
    this.silentMs = Math.max(allowedMs, lastMs + usualMs, lastMs + returnedMs);
  }
}
