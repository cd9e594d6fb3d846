import { type CutOff, type CutOffOptions, cutOffOf, defaultCutOffOptions } from "./cut-off.ts";
import { ListeningTime, returnTimeMs } from "./listening-time.ts";
import { type KnownRhythm, ReportRhythm } from "./report-rhythm.ts";
import { ShortLivedKinds } from "./short-lived.ts";

/** Whether the reports of a host come as usual. */
export interface Reporting {
  readonly is:
    | "regular"
    /** The next report is late. */
    | "late"
    /** At least two reports are missing, and no broker has heard from the host. */
    | "silent";
  /** When its last report arrived. */
  readonly lastMs: number;
  /** The usual time between two reports; undefined while it is not known. */
  readonly intervalMs: number | undefined;
}

/** A report of a host, or several that arrived together. */
export interface HeardReport {
  /** When it arrived, by the monotonic clock. */
  readonly atMs: number;
  /** The time since its timestamp. */
  readonly delayMs?: number | undefined;
  /** What the broker that received it has learned of the host. */
  readonly known?: KnownRhythm | undefined;
  /** Whether its sender announces that no more will follow. */
  readonly isLast?: boolean | undefined;
}

/** What a broker keeps of a host's rhythm for its next start. */
export interface KeptRhythm {
  readonly intervalMs: number;
  readonly silentAfterMs: number;
  /** When the last report arrived. */
  readonly lastMs: number;
}

/** A rhythm from before a restart. */
export interface FormerRhythm extends KeptRhythm {
  /** For how long the broker was away, at most. */
  readonly awayMs: number;
}

export interface SilenceDetectorOptions extends CutOffOptions {
  /** How often {@link SilenceDetector.scan} is called, 250 ms. */
  readonly scanMs: number;
  /** How long a report may take from the broker that receives it to this one, 0 ms. */
  readonly newsDelayMs: number;
  /**
   * A host that reported for less than this may be short-lived, as jobs and replaced instances are, 600,000 ms. Where
   * {@link MayEnd} does not know a host, its name decides: see `ShortLivedKinds`.
   */
  readonly shortLivedMs: number;
}

export const defaultSilenceDetectorOptions: SilenceDetectorOptions = Object.freeze({
  ...defaultCutOffOptions,
  scanMs: 250,
  newsDelayMs: 0,
  shortLivedMs: 600_000,
});

/**
 * Whether a host has ended when its reports stop, and is not silent; undefined when this is not known.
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

/** Older samples are no sign of life, in milliseconds. This is the time that a PromQL query looks back. */
export const freshMs = 300_000;

/** A host is late after this part of the time after which it is silent, but not within seconds: a busy machine may need them. */
const lateShare = 0.7;
const lateMsMin = 5_000;
/** After this time a host that stopped early is not expected to return, in milliseconds. */
const awayMs = 3_600_000;
/** A sender that can connect again reports within so many intervals. */
const returnedIntervals = 1.5;
/** A gap between reports says nothing of the rhythm when the listening time ran for less than this share of it. */
const listenedShareMin = 0.75;

/**
 * Finds hosts that have stopped reporting, each by its own interval. Pure: it is given all times, by a monotonic clock.
 *
 * Only time in which this broker can hear hosts counts as silence, see `ListeningTime`. When nearly all hosts fall silent at
 * once, the network of this broker is the likelier cause, and none is called silent; see `cutOffOf`.
 */
export class SilenceDetector {
  #options: SilenceDetectorOptions;
  readonly #time: ListeningTime;
  readonly #hosts = new Map<string, Listened>();
  readonly #shortLived = new ShortLivedKinds();
  readonly #mayEnd: MayEnd;
  #cutOff: CutOff | undefined;
  /** Before this listening time a scan finds nothing. */
  #dueMs = Number.NEGATIVE_INFINITY;

  constructor(
    nowMs: number,
    options: Partial<SilenceDetectorOptions> = {},
    mayEnd: MayEnd = () => undefined,
  ) {
    this.#mayEnd = mayEnd;
    this.#options = { ...defaultSilenceDetectorOptions, ...options };
    this.#time = new ListeningTime(nowMs, this.#options.scanMs);
  }

  /** Changes {@link SilenceDetectorOptions.shortLivedMs} for hosts that stop from now on. */
  setShortLivedMs(shortLivedMs: number): void {
    this.#options = { ...this.#options, shortLivedMs };
  }

  /** Hosts that are listened for. */
  get size(): number {
    return this.#hosts.size;
  }

  /** Set while nearly all hosts are silent, and none is called so. */
  get cutOff(): CutOff | undefined {
    return this.#cutOff;
  }

  /** Undefined for a host that has not reported, or too few times to know how often it does. */
  reporting(key: string): Reporting | undefined {
    const host = this.#hosts.get(key);
    return host?.isKnown === true
      ? { is: host.is, lastMs: host.lastMs, intervalMs: host.intervalMs }
      : undefined;
  }

  /** The rhythms that are known, by key. */
  *rhythms(): Generator<readonly [key: string, rhythm: KeptRhythm]> {
    for (const [key, { intervalMs, silentAfterMs, lastMs }] of this.#hosts)
      if (intervalMs !== undefined) yield [key, { intervalMs, silentAfterMs, lastMs }];
  }

  /** Counts a report. O(1). @returns whether the host was late, silent or not known until now */
  heard(key: string, { atMs, delayMs = 0, known, isLast = false }: HeardReport): boolean {
    const host = this.#hosts.get(key);
    const timestampMs = atMs - delayMs;
    if (isLast) {
      // The history of a host may contain ends from long ago.
      if (host !== undefined && (delayMs <= freshMs || timestampMs > host.timestampMs))
        host.endMs = timestampMs;
      this.#dueMs = Number.NEGATIVE_INFINITY;
      return false;
    }
    // An old report counts only as a backlog: it continues the reports of a host that is not silent yet.
    const isBacklog = host !== undefined && host.is !== "silent" && timestampMs > host.timestampMs;
    if (delayMs > freshMs && !isBacklog) return false;
    const listenedMs = this.#time.at(atMs);
    if (host === undefined) {
      const rhythm = new ReportRhythm(listenedMs, delayMs, known);
      const heard = new Listened(rhythm, atMs, false);
      heard.timestampMs = timestampMs;
      this.#hosts.set(key, heard);
      this.#dueMs = Math.min(this.#dueMs, heard.lateMs);
      return heard.isKnown;
    }
    // Samples from before the silence do not end it, even if they arrive now.
    if (host.is === "silent" && timestampMs <= host.timestampMs) return false;
    host.timestampMs = timestampMs;
    const wasKnown = host.isKnown;
    // The host has another rhythm than before the restart.
    if (host.is === "silent" && !host.isExpected) host.former = undefined;
    if (host.isExpected || (known !== undefined && host.rhythm.intervalMs === undefined))
      host.rhythm = new ReportRhythm(listenedMs, delayMs, known);
    else if (listenedMs - host.rhythm.lastMs < (atMs - host.lastMs) * listenedShareMin)
      host.rhythm.skipTo(listenedMs, delayMs);
    else host.rhythm.heard(listenedMs, delayMs);
    if (atMs > host.lastMs) host.lastMs = atMs;
    if (timestampMs > host.endMs) host.endMs = Number.POSITIVE_INFINITY;
    host.isExpected = false;
    host.judgeAgain();
    this.#dueMs = Math.min(this.#dueMs, host.lateMs);
    // News of a report from before the silence does not end it.
    if (host.is === "regular" || this.#time.now >= host.lateMs) return host.isKnown !== wasKnown;
    host.is = "regular";
    return true;
  }

  /**
   * Listens for a host that reported before this broker began to.
   *
   * @param isSilent - whether it was silent already
   * @param former - applies until the rhythm is learned again. Without it the host may be silent for 15 minutes
   */
  expect(key: string, lastMs: number, isSilent: boolean, former?: FormerRhythm): void {
    const known = this.#hosts.get(key);
    if (known !== undefined) {
      known.isSettled = true;
      return;
    }
    const host = new Listened(new ReportRhythm(this.#time.now), lastMs, true);
    if (isSilent) host.is = "silent";
    host.isExpected = true;
    host.former = former;
    host.judgeAgain();
    this.#dueMs = Math.min(this.#dueMs, host.lateMs);
    this.#hosts.set(key, host);
  }

  forget(key: string): void {
    this.#hosts.delete(key);
  }

  /**
   * Finds the hosts that are late or silent now. O(hosts), and O(1) until the first of them can be late.
   *
   * @param canHear - whether all that hosts report to other brokers reaches this one
   * @param isForced - whether to call hosts silent however many they are
   */
  scan(nowMs: number, canHear = true, isForced = false): SilenceScan {
    this.#time.advance(nowMs, canHear && this.#cutOff === undefined);
    const listenedMs = this.#time.now - this.#options.newsDelayMs;
    const changed: string[] = [];
    const ended: string[] = [];
    if (listenedMs < this.#dueMs) return { changed, ended };
    this.#dueMs = Number.POSITIVE_INFINITY;
    const overdue: string[] = [];
    const away: string[] = [];
    const lapsed: string[] = [];
    for (const [key, host] of this.#hosts) {
      this.#dueMs = Math.min(this.#dueMs, host.dueMs);
      if (listenedMs < host.lateMs) continue;
      if (host.is === "silent") {
        // The announcement may come late.
        if (host.hasEnded) ended.push(key);
        else if (!host.isSettled && listenedMs >= host.silentMs + awayMs) away.push(key);
      } else if (listenedMs >= host.silentMs) {
        const fate = this.#fateOf(key, host);
        (fate === "ended" ? ended : fate === "lapsed" ? lapsed : overdue).push(key);
      } else if (host.is === "regular" && !host.hasEnded && this.#mayEnd(key, host.lastMs) !== true) {
        host.is = "late";
        changed.push(key);
      }
    }
    if (away.length > 0) ended.push(...this.#shortLived.learn(away));
    for (const key of [...ended, ...lapsed]) this.#hosts.delete(key);
    // A broker that is cut off has to notice when hosts return, and its listening time stands still.
    if (overdue.length > 0) this.#dueMs = Number.NEGATIVE_INFINITY;
    this.#cutOff = isForced
      ? undefined
      : cutOffOf(this.#hosts, overdue, nowMs, this.#options, this.#cutOff, this.#mayEnd);
    const is = isForced || (this.#cutOff === undefined && this.#time.isRunning) ? "silent" : "late";
    for (const key of overdue) {
      const host = this.#hosts.get(key)!;
      if (host.is !== is) changed.push(key);
      host.is = is;
    }
    return { changed, ended, lapsed };
  }

  /** Decides on a host whose reports have stopped. */
  #fateOf(key: string, host: Listened): "ended" | "lapsed" | "overdue" {
    if (host.hasEnded) return "ended";
    const mayEnd = this.#mayEnd(key, host.lastMs);
    if (mayEnd === undefined) {
      host.isSettled ||= host.rhythm.ageMs >= this.#options.shortLivedMs;
      return !host.isSettled && this.#shortLived.has(key) ? "ended" : "overdue";
    }
    if (!host.isKnown) return "lapsed";
    host.isSettled = true;
    return mayEnd ? "ended" : "overdue";
  }
}

/** A host that reports. */
class Listened {
  is: Reporting["is"] = "regular";
  rhythm: ReportRhythm;
  /** When its last report arrived, by the monotonic clock; the other times are listening time. */
  lastMs: number;
  /** The timestamp of its last report, by the monotonic clock. */
  timestampMs: number;
  /** Whether it has reported for so long that it is no short-lived instance. */
  isSettled: boolean;
  /** The timestamp of the report that announced the end; infinite while there is none. */
  endMs: number = Number.POSITIVE_INFINITY;
  /** Whether it is known from before this broker listened, and has not reported since. */
  isExpected = false;
  former: FormerRhythm | undefined;
  lateMs = 0;
  silentMs = 0;

  constructor(rhythm: ReportRhythm, lastMs: number, isSettled: boolean) {
    this.rhythm = rhythm;
    this.lastMs = lastMs;
    this.timestampMs = lastMs;
    this.isSettled = isSettled;
    this.judgeAgain();
  }

  /** Whether it is known how often it reports, or that it did before this broker listened. */
  get isKnown(): boolean {
    return this.isSettled || this.rhythm.intervalMs !== undefined;
  }

  get intervalMs(): number | undefined {
    return this.rhythm.intervalMs ?? this.former?.intervalMs;
  }

  get silentAfterMs(): number {
    const { rhythm, former } = this;
    return (rhythm.intervalMs === undefined ? (former ?? rhythm) : rhythm).silentAfterMs;
  }

  /** From when on a scan may find something new about it. */
  get dueMs(): number {
    if (this.is !== "silent" || this.hasEnded) return this.is === "late" ? this.silentMs : this.lateMs;
    return this.isSettled ? Number.POSITIVE_INFINITY : this.silentMs + awayMs;
  }

  get hasEnded(): boolean {
    return this.endMs !== Number.POSITIVE_INFINITY;
  }

  /** Follows the rhythm after a report. */
  judgeAgain(): void {
    const { lastMs } = this.rhythm;
    const former = this.isExpected ? this.former : undefined;
    const returnedMs = former ? returnTimeMs(former.awayMs) + returnedIntervals * former.intervalMs : 0;
    const silentAfterMs = Math.max(this.silentAfterMs, returnedMs);
    this.silentMs = lastMs + silentAfterMs;
    this.lateMs = lastMs + Math.max(silentAfterMs * lateShare, Math.min(silentAfterMs, lateMsMin));
  }
}
