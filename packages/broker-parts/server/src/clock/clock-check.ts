import type { TimeJudge } from "@mon/intake";
import { lengthOfTime } from "@mon/runtime";
import { type ClockVotes, ReportTimes, type Sender } from "./report-times.ts";

/** What is known about the time, kept over restarts. */
export interface KnownTime {
  /** A time that is certainly past, in milliseconds since the Unix epoch. */
  readonly knownMs: number;
  /** How long the broker has run with a clock in doubt, in milliseconds; 0 when it is not in doubt. */
  readonly doubtedMs: number;
}

/** What the check works with. */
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

/** The state of the clock, with a message for people when it is wrong. */
type Verdict = { readonly is: "right" } | { readonly is: "ahead" | "behind"; readonly problem: string };

const minute = 60_000;
const hour = 60 * minute;
const day = 24 * hour;

/** When this program was written: an earlier time is wrong. */
const writtenMs = Date.UTC(2026, 0, 1);
/** A clock that jumps ahead by more is in doubt. Time when the broker was off counts as a jump, too. */
const jumpMsMax = 2 * day;
/** How long a broker runs before it accepts a clock that has jumped ahead: if other machines agree, and if there are none. */
const believedAfterMs = { confirmed: 5 * minute, alone: day } as const;

const right = { is: "right" } as const;

/**
 * Detects that the machine's clock is wrong, so that no data is deleted or rejected because of it. Compares the clock with the last
 * known time and with the times of reports, see {@link ReportTimes}.
 */
export class ClockCheck {
  readonly #deps: ClockCheckDeps;
  readonly #reports = new ReportTimes();
  /** The lead of the clock when it was last right; undefined until then. */
  #knownLeadMs: number | undefined;
  /** Whether that was in this process. */
  #isOwnKnowledge = false;
  /** Since when the clock is in doubt, by the monotonic clock; undefined while it is not. */
  #doubtedSinceMs: number | undefined;

  constructor(deps: ClockCheckDeps) {
    this.#deps = deps;
  }

  /** Continues with what was known before a restart. */
  begin({ knownMs, doubtedMs }: KnownTime): void {
    const atMs = this.#deps.monotonicNow();
    this.#knownLeadMs = knownMs - atMs;
    this.#isOwnKnowledge = false;
    this.#doubtedSinceMs = doubtedMs > 0 ? atMs - doubtedMs : undefined;
  }

  /** What to keep for the next start; undefined while nothing is known. */
  get known(): KnownTime | undefined {
    this.#check();
    if (this.#knownLeadMs === undefined) return undefined;
    const atMs = this.#deps.monotonicNow();
    return { knownMs: this.#knownLeadMs + atMs, doubtedMs: atMs - (this.#doubtedSinceMs ?? atMs) };
  }

  /** What is wrong with the clock, for people; undefined when it is right. */
  get problem(): string | undefined {
    const verdict = this.#check();
    return verdict.is === "right" ? undefined : verdict.problem;
  }

  /** Whether the clock may be ahead, so that data may be newer than it seems. */
  get isAhead(): boolean {
    return this.#check().is === "ahead";
  }

  /** The time that ages are counted from: the clock's, or the last known time while the clock may be ahead. */
  get ageClockMs(): number {
    return this.isAhead ? Math.round(this.#knownLeadMs! + this.#deps.monotonicNow()) : this.#deps.now();
  }

  /** A judge for the reports of one sender. The broker's own reports have no sender: they prove nothing about its clock. */
  judgeOf(sender: Sender | undefined): TimeJudge {
    const clock = this;
    return {
      heard(hostId, timestampMs) {
        if (sender !== undefined) clock.#reports.add(sender, hostId, timestampMs, clock.#deps.monotonicNow());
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
  #afterJump(jumpMs: number, atMs: number, { agree, earlier }: ClockVotes): Verdict {
    const isConfirmed = agree > earlier;
    // The waiting time starts again while other machines contradict the clock.
    if (earlier > 0 && !isConfirmed) this.#doubtedSinceMs = atMs;
    if (this.#doubtedMs(atMs) >= believedAfterMs[isConfirmed ? "confirmed" : "alone"]) return right;
    const problem = `this clock is ${lengthOfTime(jumpMs)} ahead of the last known time: no data is deleted by it until reports of other machines agree with it, or the broker has run for 24 hours`;
    return { is: "ahead", problem };
  }

  /** Checks a clock that may be behind, by majority. The last known time and the machine itself have a vote each. */
  #behind(leadMs: number, atMs: number, votes: ClockVotes): Verdict {
    const toleranceMs = this.#toleranceMs;
    const behindMs = (this.#knownLeadMs ?? leadMs) - leadMs;
    const unwrittenMs = writtenMs - (leadMs + atMs);
    const isSetBack = behindMs > toleranceMs;
    // If the clock was corrected while the broker ran, other programs on the machine follow it.
    const isFollowed = this.#isOwnKnowledge && this.#reports.isFollowed(leadMs, atMs, toleranceMs);
    const later = votes.later + (isSetBack ? 1 : 0);
    const agree = votes.agree + (isSetBack && !isFollowed ? 0 : 1);
    const isBelieved = votes.later === 0 && this.#doubtedMs(atMs) >= believedAfterMs.alone;
    if (unwrittenMs <= 0 && (later <= agree || isBelieved)) return right;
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
