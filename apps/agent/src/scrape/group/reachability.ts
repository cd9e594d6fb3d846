import { TargetReach, TargetTrial } from "@mon/proto";
import type { Share, TargetList } from "./share.ts";

/** The outcome of a trial: the target has sent its metrics, has responded with an error, or has not responded. */
export type TrialOutcome = "succeeded" | "responded" | "unreachable";

/** The dependencies of a {@link Reachability}. */
export interface ReachabilityDeps {
  readonly share: Pick<Share, "has">;
  readonly monotonicNow: () => number;
  /** Returns a target's scrape interval, or undefined if the agent no longer has the target. */
  readonly intervalMsOf: (id: string) => number | undefined;
  /** Requests a target's metrics and discards them. It never rejects, and gives undefined if the attempt says nothing about the target. */
  readonly tryTarget: (id: string) => Promise<TrialOutcome | undefined>;
}

/** A target that has failed here, or that the brokers have asked about. The times are monotonic. */
interface Entry {
  reach: TargetReach;
  /** The earliest time of the next trial. */
  dueMs: number;
  /** The number of consecutive trials that have failed or succeeded. */
  failures: number;
  successes: number;
  /** Whether the brokers have asked for trials. An agent that is cut off also runs them unasked. */
  isRequested: boolean;
  /** Since when another agent is known to reach the target. A failure proves something only if its attempt began later. */
  reachedElsewhereMs: number | undefined;
}

/** The delay between trials doubles from one interval up to the greater of these. */
const backoffMax = { ms: 60_000, intervals: 4 } as const;
/** A target returns after this many successful trials in a row, so that it stays away from an unreliable connection. */
const successesMin = 3;
const runningMax = 256;

/**
 * Tracks the targets of a scrape group to which this agent cannot connect, and runs the trials that the brokers request. See ADR 98.
 *
 *     unspecified ⇄ failing ─▶ cut off ─▶ unspecified
 *          └──────────┴─▶ reached ─▶ unspecified
 */
export class Reachability {
  readonly #deps: ReachabilityDeps;
  readonly #entries = new Map<string, Entry>();
  readonly #running = new Set<string>();
  /** The targets whose trial is due, the most urgent last. */
  #queue: string[] = [];

  constructor(deps: ReachabilityDeps) {
    this.#deps = deps;
  }

  /** Returns the value of `GroupHeartbeat.reach`. */
  encode({ ids }: TargetList): Uint8Array {
    if (this.#entries.size === 0) return new Uint8Array();
    return Uint8Array.from(ids, (id) => this.#entries.get(id)?.reach ?? TargetReach.UNSPECIFIED);
  }

  /** Records the outcome of a scrape that has just ended. */
  noteScrape(id: string, isUnreachable: boolean, durationMs: number): void {
    if (!isUnreachable) this.#entries.delete(id);
    else this.#fail(this.#entryOf(id), this.#deps.monotonicNow() - durationMs);
  }

  /** Applies a broker's requests about a list, and starts the trials that are due. */
  apply({ ids }: TargetList, trials: ArrayLike<number>): void {
    const { share, monotonicNow, intervalMsOf } = this.#deps;
    const nowMs = monotonicNow();
    const requested = new Map<string, number>();
    for (let i = 0; i < trials.length && i < ids.length; i++)
      if (trials[i]) requested.set(ids[i]!, trials[i]!);
    for (const [id, trial] of requested) if (trial === TargetTrial.TRY) this.#entryOf(id);
    const due: [id: string, failures: number][] = [];
    for (const [id, entry] of this.#entries) {
      const trial = requested.get(id);
      const isCutOff = entry.reach === TargetReach.CUT_OFF;
      const isKept =
        trial !== undefined || isCutOff || (entry.reach === TargetReach.FAILING && share.has(id));
      if (!isKept || intervalMsOf(id) === undefined) {
        this.#entries.delete(id);
        continue;
      }
      // A new failure of the owner ends the back-off.
      if (trial !== undefined && !entry.isRequested) entry.dueMs = nowMs;
      entry.isRequested = trial !== undefined;
      const mustConfirm = trial === TargetTrial.CONFIRM && entry.reach === TargetReach.FAILING;
      entry.reachedElsewhereMs = mustConfirm ? (entry.reachedElsewhereMs ?? nowMs) : undefined;
      const isWanted = isCutOff ? !share.has(id) : trial !== undefined && entry.reach !== TargetReach.REACHED;
      if (mustConfirm) due.push([id, 0]);
      else if (isWanted && nowMs >= entry.dueMs) due.push([id, entry.failures]);
    }
    this.#queue = due
      .flatMap((each) => (this.#running.has(each[0]) ? [] : [each]))
      .sort((a, b) => b[1] - a[1])
      .map(([id]) => id);
    this.#startTrials();
  }

  #entryOf(id: string): Entry {
    const entry = this.#entries.get(id) ?? {
      reach: TargetReach.UNSPECIFIED,
      dueMs: Number.NEGATIVE_INFINITY,
      failures: 0,
      successes: 0,
      isRequested: false,
      reachedElsewhereMs: undefined,
    };
    this.#entries.set(id, entry);
    return entry;
  }

  #startTrials(): void {
    while (this.#running.size < runningMax && this.#queue.length > 0) void this.#try(this.#queue.pop()!);
  }

  async #try(id: string): Promise<void> {
    const { share, monotonicNow, intervalMsOf, tryTarget } = this.#deps;
    const entry = this.#entries.get(id);
    const intervalMs = intervalMsOf(id);
    if (entry === undefined || intervalMs === undefined) return;
    const startMs = monotonicNow();
    this.#running.add(id);
    const outcome = await tryTarget(id);
    this.#running.delete(id);
    this.#startTrials();
    if (outcome === undefined || this.#entries.get(id) !== entry) return;
    // An error response is no reason to give a target away, and no reason to take it.
    if (outcome !== "unreachable" && share.has(id)) this.#entries.delete(id);
    else if (outcome === "succeeded") {
      entry.failures = 0;
      entry.dueMs = monotonicNow() + intervalMs;
      if (entry.isRequested) entry.reach = TargetReach.REACHED;
      else if (entry.reach !== TargetReach.CUT_OFF || ++entry.successes >= successesMin)
        this.#entries.delete(id);
    } else {
      const delayMsMax = Math.max(backoffMax.ms, backoffMax.intervals * intervalMs);
      entry.dueMs = monotonicNow() + Math.min(intervalMs * 2 ** entry.failures++, delayMsMax);
      this.#fail(entry, startMs);
    }
  }

  #fail(entry: Entry, startMs: number): void {
    const isConfirmed = entry.reachedElsewhereMs !== undefined && startMs >= entry.reachedElsewhereMs;
    entry.successes = 0;
    if (entry.reach !== TargetReach.CUT_OFF)
      entry.reach = isConfirmed ? TargetReach.CUT_OFF : TargetReach.FAILING;
  }
}
