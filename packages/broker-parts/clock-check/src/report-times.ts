import { LRUCache } from "lru-cache";

/**
 * Where a report comes from. A program on the broker's machine shares its clock, so it is no independent evidence. An `unverified` sender
 * has another address, but may run in a container on this machine.
 */
export type Sender = "same machine" | "elsewhere" | "unverified";

/** How many of the last reports of other machines agree with a clock, and how many are later or earlier. */
export interface ClockVotes {
  readonly agree: number;
  /** Whether a sender that agrees is known to run on another machine. */
  readonly isVerified: boolean;
  readonly later: number;
  readonly earlier: number;
  /** How far the latest report is ahead of the clock, in milliseconds. */
  readonly laterMs: number;
}

/** The lead of a report's timestamp over the monotonic clock, and the report's arrival time on that clock. */
interface ReportTime {
  readonly leadMs: number;
  readonly atMs: number;
  readonly sender: Sender;
}

/** Maximum number of hosts that are tracked, and how long a report counts as a vote, in milliseconds. */
const hostsMax = 100;
const countsMs = 3_600_000;
/** A report up to this old still agrees with the clock, because senders may deliver late. In milliseconds. */
const delayMsMax = 3_600_000;

/**
 * The timestamps of recent reports, each kept as its **lead**: its offset from the monotonic clock. A clock's lead changes only
 * when the clock is set, so earlier reports can be compared with the current clock.
 */
export class ReportTimes {
  /** The last report of each host on another machine. */
  readonly #others = new LRUCache<string, ReportTime>({ max: hostsMax });
  #own: ReportTime | undefined;

  add(sender: Sender, hostId: string, timestampMs: number, atMs: number): void {
    const time = { leadMs: timestampMs - atMs, atMs, sender };
    if (sender === "same machine") {
      this.#own = time;
      return;
    }
    this.#others.set(hostId, time);
  }

  /** Compares a clock with other machines. @param toleranceMs - how far clocks may be apart */
  votesOn(leadMs: number, atMs: number, toleranceMs: number): ClockVotes {
    const votes = { agree: 0, isVerified: false, later: 0, earlier: 0, laterMs: 0 };
    for (const time of this.#others.values()) {
      if (atMs - time.atMs > countsMs) continue;
      const laterMs = time.leadMs - leadMs;
      if (laterMs > toleranceMs) votes.later++;
      else if (laterMs < -delayMsMax) votes.earlier++;
      else {
        votes.agree++;
        votes.isVerified ||= time.sender === "elsewhere";
      }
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
