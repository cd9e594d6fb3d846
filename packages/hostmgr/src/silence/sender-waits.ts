import { SequentialMap } from "@mon/base/internal";
import type { Host, HostSender } from "../registry/host.ts";
import { freshMs, type KeptRhythm } from "./report-deadlines.ts";

/** Asks how far the sender of a host has got. A sender is a program that forwards the reports of several hosts, such as a Prometheus. */
export interface SenderQuestion {
  readonly key: string;
  /** The sender's name, as the host's profile has it. */
  readonly sender: string;
  /** How often the host reports, in milliseconds. */
  readonly intervalMs: number;
  /** Other hosts of the sender, from the last response. A broker that has not heard the host itself may have heard these. */
  readonly witnesses: readonly string[];
}

/**
 * The progress of a host's sender. A report's _due time_ is its timestamp plus its host's usual delay, which is when it would have arrived
 * without a queue. All fields that end in `Ms` are durations until now.
 */
export interface SenderProgress {
  readonly sender: string;
  /** Some other hosts of the sender. A sender without any is the host's own agent. */
  readonly witnesses: readonly string[];
  /** The time since the sender's last request. */
  readonly quietMs: number;
  /** The time since the due time up to which all queues of the sender have delivered. */
  readonly behindMs: number;
  /** The time since the due time of the host's last sign of life; undefined if no broker remembers one. */
  readonly ownMs: number | undefined;
  /** The time since the newest timestamp of any of its hosts. */
  readonly newestMs: number;
  /** The time since the due time at which the timestamps of any of its hosts last continued after a gap. */
  readonly resumedMs: number;
}

/** What a sender's progress says about a host whose reports are missing. */
export type SenderState =
  /** The sender lags a little, or the brokers have not responded yet. The host is not overdue. */
  | "lagging"
  /** The sender is silent, far behind, or has just returned. The host is suspect. */
  | "waiting"
  /** The sender has passed the host's deadline, so the silence is the host's. */
  | "passed";

export interface SenderWaitsDeps {
  /** Whether nothing scrapes a host now. That has an alert of its own. */
  readonly isUnscraped: (key: string, overdueMs: number, intervalMs: number) => boolean;
  /** The monotonic clock. */
  readonly now: () => number;
  /** Resolves with the progress by host key, without hosts whose sender no broker knows. It must not reject. */
  readonly progressOf: (questions: readonly SenderQuestion[]) => Promise<ReadonlyMap<string, SenderProgress>>;
  readonly host: (key: string) => Host | undefined;
  readonly rhythm: (key: string) => KeptRhythm | undefined;
  /** Called when the state has changed, or the host's profile must change. `sender` is undefined if the host has none any more. */
  readonly changed: (key: string, sender: HostSender | undefined) => void;
}

interface Wait {
  state: SenderState;
  readonly sinceMs: number;
  /** When its sender's progress was last asked for. */
  askedMs: number;
  /** When the host's last report had arrived. A later report begins a new wait. */
  lastMs: number;
  /** The due time from which the host's deadline counts. */
  fromMs: number;
  /** The sender's progress at the last response, the time of that response, and whether the sender lagged by a whole interval. */
  progress: { readonly dueMs: number; readonly atMs: number; readonly isQueued: boolean } | undefined;
  witnesses: readonly string[];
}

/** A sender must pass this share of a host's timeout, which is between the host's first and second missing report. */
const deadlineShare = 0.6;
/** A lag of less than this many intervals does not explain a missing report. */
const lagIntervalsMin = 0.3;
/** A sender whose lag has grown by this many milliseconds is far behind. */
const farBehindMs = 60_000;
/** The progress of a working sender advances by at most one interval of its hosts at a time. */
const stepIntervalsMax = 1.05;
/** The time between two polls, in milliseconds: at least `least`, `perHost` for each question, and `perWait` for each host that waits. */
const pollMs = { least: 500, perHost: 0.2, perWait: 0.005 } as const;
/**
 * Every broker answers every question, and a stalled sender makes all its hosts wait. So a question is repeated only after `perWait`
 * milliseconds for each host that waits, or after `intervalsMax` of its host's interval. If the sender lags by a whole interval, it
 * is repeated only after that interval: the brokers may be the cause of the lag, and the questions would add to their load.
 */
const repeatAfter = { perWait: 10, intervalsMax: 0.2 } as const;
/** Further hosts take turns, because a broker answers the questions of a poll without a pause. */
const questionsMax = 5_000;

/**
 * Follows the senders of the hosts whose reports are missing. It asks for their progress only while there are such hosts, so a healthy
 * fleet causes no requests.
 */
export class SenderWaits {
  readonly #deps: SenderWaitsDeps;
  readonly #waits = new SequentialMap<Wait>();
  /** Where the next poll continues, if the last one has not reached all hosts. */
  #turn: Iterable<string> | undefined;
  #nextPollMs = Number.NEGATIVE_INFINITY;

  constructor(deps: SenderWaitsDeps) {
    this.#deps = deps;
  }

  /** Returns the state of a host whose report is late, and begins to follow its sender. It is undefined for a host that reports directly. */
  stateOf(key: string): SenderState | undefined {
    const rhythm = this.#deps.rhythm(key);
    if (rhythm === undefined || !isForwarded(this.#deps.host(key))) return undefined;
    const known = this.#waits.get(key);
    if (known?.lastMs === rhythm.lastMs) return known.state;
    const { lastMs } = rhythm;
    const fromMs = Number.NEGATIVE_INFINITY;
    this.#waits.set(key, {
      state: "lagging",
      sinceMs: this.#deps.now(),
      askedMs: Number.NEGATIVE_INFINITY,
      lastMs,
      fromMs,
      progress: undefined,
      witnesses: [],
    });
    return "lagging";
  }

  forget(key: string): void {
    this.#waits.delete(key);
  }

  /** Asks for the progress of the senders, unless that was done recently or is under way. It never rejects. */
  async poll(): Promise<void> {
    const { now, host, rhythm, progressOf } = this.#deps;
    const nowMs = now();
    if (nowMs < this.#nextPollMs) return;
    const isDue = ({ askedMs, progress }: Wait, { intervalMs }: KeptRhythm): boolean =>
      nowMs - askedMs >=
      (progress?.isQueued
        ? intervalMs
        : Math.min(repeatAfter.perWait * this.#waits.size, repeatAfter.intervalsMax * intervalMs));
    const asked: [SenderQuestion, Wait][] = [];
    const turn = this.#turn ?? this.#waits.keys();
    for (const key of turn) {
      const wait = this.#waits.get(key)!;
      const [found, pattern] = [host(key), rhythm(key)];
      const sender = found?.profile?.sender;
      const hasReported = pattern?.lastMs !== wait.lastMs && found?.reporting?.behindMs === undefined;
      if (sender === undefined || pattern === undefined || (hasReported && !sender.isLate)) this.forget(key);
      else if (
        (sender.isLate || (wait.state !== "passed" && found?.state !== "down")) &&
        isDue(wait, pattern)
      )
        asked.push([
          { key, sender: sender.name, intervalMs: pattern.intervalMs, witnesses: wait.witnesses },
          wait,
        ]);
      if (asked.length === questionsMax) break;
    }
    this.#turn = asked.length === questionsMax ? turn : undefined;
    this.#nextPollMs = now() + Math.floor(this.#waits.size * pollMs.perWait);
    if (asked.length === 0) return;
    this.#nextPollMs = Number.POSITIVE_INFINITY;
    for (const [, wait] of asked) wait.askedMs = nowMs;
    const responses = await progressOf(asked.map(([question]) => question));
    this.#nextPollMs = now() + Math.max(pollMs.least, asked.length * pollMs.perHost);
    for (const [question, wait] of asked)
      if (this.#waits.get(question.key) === wait) this.#update(question, wait, responses.get(question.key));
  }

  #update({ key, sender }: SenderQuestion, wait: Wait, progress: SenderProgress | undefined): void {
    const { now, host, rhythm, changed } = this.#deps;
    const pattern = rhythm(key);
    if (pattern === undefined) return;
    const before = wait.state;
    wait.state = progress === undefined ? "waiting" : advance(wait, progress, pattern, now());
    const isMissing =
      progress === undefined ? host(key)?.reporting?.is === "silent" : isSenderLate(progress, pattern);
    const isLate = isMissing && !this.#deps.isUnscraped(key, now() - wait.sinceMs, pattern.intervalMs);
    const name = progress?.sender ?? sender;
    const isAgent = progress?.witnesses.length === 0;
    if (isAgent || wait.state !== before || name !== sender || isLate !== host(key)?.profile?.sender?.isLate)
      changed(key, isAgent ? undefined : { name, isLate });
  }
}

/** Whether only a sender's progress can tell that a host is silent. The heartbeats of a host's own agent do not pass through the sender. */
export function isForwarded(host: Host | undefined): boolean {
  return (
    host?.profile?.sender !== undefined &&
    host.agentVersion === undefined &&
    host.lastHeartbeatMs === undefined
  );
}

function advance(wait: Wait, progress: SenderProgress, rhythm: KeptRhythm, nowMs: number): SenderState {
  const { quietMs, behindMs, ownMs, resumedMs, witnesses } = progress;
  const { intervalMs, silentAfterMs } = rhythm;
  const dueMs = nowMs - behindMs;
  const before = wait.progress;
  // A lagging sender is asked too rarely to tell a skip from its usual progress, so each gap counts as one.
  const steadyMs = before === undefined || before.isQueued ? 0 : 3 * (nowMs - before.atMs);
  // A sender that has restarted has no reports for the gap, and reaches each host within an interval. The deadline counts from there.
  const hasSkipped =
    before === undefined
      ? ownMs === undefined
      : nowMs - resumedMs > before.dueMs &&
        dueMs - before.dueMs > Math.max(stepIntervalsMax * intervalMs, steadyMs);
  wait.fromMs = Math.max(wait.fromMs, hasSkipped ? dueMs : nowMs - (ownMs ?? Number.POSITIVE_INFINITY));
  wait.progress = { dueMs, atMs: nowMs, isQueued: behindMs - quietMs >= intervalMs };
  wait.witnesses = witnesses;
  if (witnesses.length === 0 || dueMs >= wait.fromMs + deadlineShare * silentAfterMs) return "passed";
  const isLagging = behindMs - quietMs >= lagIntervalsMin * intervalMs && !isSenderLate(progress, rhythm);
  return isLagging ? "lagging" : "waiting";
}

/** A sender is silent by the same timeout as its host. Its samples are too old if rules do not see them any more. */
function isSenderLate(
  { quietMs, behindMs, newestMs }: SenderProgress,
  { silentAfterMs }: KeptRhythm,
): boolean {
  return quietMs >= silentAfterMs || behindMs - quietMs >= farBehindMs || newestMs - quietMs > freshMs;
}
