import type { TimeJudge } from "@mon/intake";
import { lengthOfTime } from "@mon/runtime";
import { type ClockVotes, ReportTimes, type Sender } from "./report-times.ts";

/** The last known time, which is persisted across restarts. */
export interface KnownTime {
  /** A time that is certainly past, in milliseconds since the Unix epoch. */
  readonly knownMs: number;
  /** How long the broker has run with a suspect clock, in milliseconds; 0 if the clock is trusted. */
  readonly doubtedMs: number;
}

/** Dependencies of {@link ClockCheck}. */
export interface ClockCheckDeps {
  /** The wall clock, in milliseconds since the Unix epoch. It may be set at any time. */
  readonly now: () => number;
  /** A monotonic clock, in milliseconds. */
  readonly monotonicNow: () => number;
  /** How far ahead of the clock reports may be, in milliseconds. */
  readonly aheadMs: () => number;
  /** How long data is kept, in milliseconds. */
  readonly retentionMs: () => number;
}

/** The state of the clock, with a readable message if it is wrong. */
type Verdict =
  | { readonly is: "right" }
  | { readonly is: "ahead" | "behind"; readonly problem: string; readonly isPlausible?: boolean };

const minute = 60_000;
const hour = 60 * minute;
const day = 24 * hour;

/** When this program was written: an earlier time is wrong. */
const writtenMs = Date.UTC(2026, 0, 1);
/** A larger forward jump makes the clock suspect. Time during which the broker was stopped also counts as a jump. */
const jumpMsMax = 2 * day;
/** How long a broker runs before it trusts a clock that jumped ahead: if other machines confirm it, and if none reports. */
const trustedAfterMs = { confirmed: 5 * minute, alone: day } as const;

const right = { is: "right" } as const;

/**
 * Detects that the machine's clock is wrong, so that no data is deleted or rejected because of it. It compares the clock with
 * the last known time and with the timestamps of reports. All comparisons use a clock's lead, which is its offset from the
 * monotonic clock; see {@link ReportTimes}.
 */
export class ClockCheck {
  readonly #deps: ClockCheckDeps;
  readonly #reports = new ReportTimes();
  /** The wall clock's lead over the monotonic clock when it was last right; undefined until then. */
  #knownLeadMs: number | undefined;
  /** Whether the clock has been found right by this process, rather than only before a restart. */
  #isOwnKnowledge = false;
  /** Since when the clock has been suspect, on the monotonic clock; undefined while it is trusted. */
  #doubtedSinceMs: number | undefined;

  constructor(deps: ClockCheckDeps) {
    this.#deps = deps;
  }

  /** Restores the known time from before a restart. */
  begin({ knownMs, doubtedMs }: KnownTime): void {
    const atMs = this.#deps.monotonicNow();
    this.#knownLeadMs = knownMs - atMs;
    this.#isOwnKnowledge = false;
    this.#doubtedSinceMs = doubtedMs > 0 ? atMs - doubtedMs : undefined;
  }

  /** The known time to persist for the next start; undefined while there is none. */
  get known(): KnownTime | undefined {
    this.#check();
    if (this.#knownLeadMs === undefined) return undefined;
    const atMs = this.#deps.monotonicNow();
    return { knownMs: this.#knownLeadMs + atMs, doubtedMs: atMs - (this.#doubtedSinceMs ?? atMs) };
  }

  /** A readable description of what is wrong with the clock; undefined if it is right. */
  get problem(): string | undefined {
    const verdict = this.#check();
    return verdict.is === "right" ? undefined : verdict.problem;
  }

  /**
   * Like {@link problem}, but undefined once all that is known speaks for the clock. Operators then have nothing to do, although no data is
   * deleted yet.
   */
  get doubt(): string | undefined {
    const verdict = this.#check();
    return verdict.is === "right" || verdict.isPlausible === true ? undefined : verdict.problem;
  }

  /** Whether the clock may be ahead, so that data may be newer than it seems. */
  get isAhead(): boolean {
    return this.#check().is === "ahead";
  }

  /** The time that ages are counted from: the clock's, or the last known time while the clock may be ahead. */
  get ageClockMs(): number {
    return this.isAhead ? Math.round(this.#knownLeadMs! + this.#deps.monotonicNow()) : this.#deps.now();
  }

  /**
   * Creates the {@link TimeJudge} for one sender's reports. The broker's own reports have no sender, because they prove nothing
   * about its clock.
   *
   * @param voter - names a sender that stamps the reports of many hosts with its one clock. By default each host has a vote
   */
  judgeOf(sender: Sender | undefined, voter?: string): TimeJudge {
    const clock = this;
    return {
      heard(hostId, timestampMs) {
        if (sender !== undefined)
          clock.#reports.add(sender, voter ?? hostId, timestampMs, clock.#deps.monotonicNow());
      },
      get ageClockMs() {
        return clock.ageClockMs;
      },
      get behind() {
        const verdict = clock.#check();
        return verdict.is === "behind" ? verdict.problem : undefined;
      },
    };
  }

  #check(): Verdict {
    const atMs = this.#deps.monotonicNow();
    const leadMs = this.#deps.now() - atMs;
    const jumpMs = leadMs - (this.#knownLeadMs ?? leadMs);
    const votes = this.#reports.votesOn(leadMs, atMs, this.#toleranceMs);
    const isJump = jumpMs > Math.min(jumpMsMax, this.#deps.retentionMs());
    const verdict = isJump ? this.#afterJump(jumpMs, atMs, votes) : this.#behind(leadMs, atMs, votes);
    if (verdict.is === "right") {
      this.#knownLeadMs = leadMs;
      this.#isOwnKnowledge = true;
      this.#doubtedSinceMs = undefined;
    } else {
      this.#doubtedSinceMs ??= atMs;
    }
    return verdict;
  }

  /** Checks a clock that is far ahead of the last known time. */
  #afterJump(jumpMs: number, atMs: number, { agree, isVerified, earlier }: ClockVotes): Verdict {
    const isConfirmed = agree > earlier;
    // The waiting time starts again while other machines contradict the clock.
    if (earlier > 0 && !isConfirmed) this.#doubtedSinceMs = atMs;
    const isPlausible = isConfirmed && this.#doubtedMs(atMs) >= trustedAfterMs.confirmed;
    // A sender that shares this machine's clock would confirm any jump, and all data would then expire.
    if ((isPlausible && isVerified) || this.#doubtedMs(atMs) >= trustedAfterMs.alone) return right;
    const problem = `this clock is ${lengthOfTime(jumpMs)} ahead of the last known time: no data is deleted by it until agents on other machines agree with it, or the broker has run for 24 hours`;
    return { is: "ahead", problem, isPlausible };
  }

  /**
   * Decides by majority vote whether the clock is behind. Besides the reporting hosts, the last known time and this machine
   * have one vote each.
   */
  #behind(leadMs: number, atMs: number, votes: ClockVotes): Verdict {
    const toleranceMs = this.#toleranceMs;
    const behindMs = (this.#knownLeadMs ?? leadMs) - leadMs;
    const unwrittenMs = writtenMs - (leadMs + atMs);
    const isSetBack = behindMs > toleranceMs;
    // If the clock was corrected while the broker ran, other programs on the machine follow it.
    const isFollowed = this.#isOwnKnowledge && this.#reports.isFollowed(leadMs, atMs, toleranceMs);
    const later = votes.later + (isSetBack ? 1 : 0);
    const agree = votes.agree + (isSetBack && !isFollowed ? 0 : 1);
    const isTrusted = votes.later === 0 && this.#doubtedMs(atMs) >= trustedAfterMs.alone;
    if (unwrittenMs <= 0 && (later <= agree || isTrusted)) return right;
    const length = lengthOfTime(Math.max(behindMs, votes.laterMs, unwrittenMs));
    const problem = `this clock is ${length} behind: reports that are too new for it are refused until it is right`;
    return { is: "behind", problem };
  }

  #doubtedMs(atMs: number): number {
    return atMs - (this.#doubtedSinceMs ?? atMs);
  }

  /** How far clocks may be apart. */
  get #toleranceMs(): number {
    return Math.max(this.#deps.aheadMs(), minute);
  }
}
