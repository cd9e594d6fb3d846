import { LRUCache } from "lru-cache";

/** Where a report comes from: a program on the broker's machine has the same clock. */
export type Sender = "same machine" | "elsewhere";

/** How many of the last reports of other machines agree with a clock, and how many are later or earlier. */
export interface ClockVotes {
  readonly agree: number;
  readonly later: number;
  readonly earlier: number;
  /** By how much the latest is ahead, in milliseconds. */
  readonly laterMs: number;
}

/** The lead of a report's time over the monotonic clock, and when it came by that clock. */
interface ReportTime {
  readonly leadMs: number;
  readonly atMs: number;
}

/** Hosts that are kept, and how long a report counts, in milliseconds. */
const hostsMax = 100;
const countsMs = 3_600_000;
/** How old a report may be that was sent without delay by its program, in milliseconds. */
const delayMsMax = 3_600_000;

/**
 * The times of the last reports, each as its **lead** over the monotonic clock. The lead of a clock changes only when the clock is
 * set, so reports from before can be compared with the clock of now.
 */
export class ReportTimes {
  /** By host. */
  readonly #others = new LRUCache<string, ReportTime>({ max: hostsMax });
  #own: ReportTime | undefined;

  add(sender: Sender, hostId: string, timestampMs: number, atMs: number): void {
    const time = { leadMs: timestampMs - atMs, atMs };
    if (sender === "same machine") {
      this.#own = time;
      return;
    }
    this.#others.set(hostId, time);
  }

  /** Compares a clock with other machines. @param toleranceMs - how far clocks may be apart */
  votesOn(leadMs: number, atMs: number, toleranceMs: number): ClockVotes {
    const votes = { agree: 0, later: 0, earlier: 0, laterMs: 0 };
    for (const time of this.#others.values()) {
      if (atMs - time.atMs > countsMs) continue;
      const laterMs = time.leadMs - leadMs;
      if (laterMs > toleranceMs) votes.later++;
      else if (laterMs < -delayMsMax) votes.earlier++;
      else votes.agree++;
      votes.laterMs = Math.max(votes.laterMs, laterMs);
    }
    return votes;
  }

  /** Whether the last report from this machine agrees with a clock. */
  isFollowed(leadMs: number, atMs: number, toleranceMs: number): boolean {
    if (this.#own === undefined || atMs - this.#own.atMs > countsMs) return false;
    const laterMs = this.#own.leadMs - leadMs;
    return laterMs <= toleranceMs && laterMs >= -delayMsMax;
  }
}
