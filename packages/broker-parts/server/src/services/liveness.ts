import { LRUCache } from "lru-cache";

/** Hosts whose last heartbeat is kept; the oldest is dropped first. */
const hostsMax = 250_000;
/** How long a heartbeat's facts about its sender stay valid. They expire because the sender may have moved to another broker. */
const validMs = 120_000;

/** What a sender reports about itself in a heartbeat. */
export interface SenderFacts {
  /** How far the sender's clock is ahead of the broker's; undefined if it did not send its time. */
  readonly clockOffsetMs: number | undefined;
  /** The number of reports that the sender has dropped since it started. */
  readonly reportsDropped: number;
}

interface Heartbeat {
  readonly atMs: number;
  readonly sender: SenderFacts | undefined;
}

/**
 * Tracks when hosts last sent a heartbeat or registered, by this broker's clock. This is kept only in memory: storing each
 * heartbeat would cost a sync for data that is obsolete half a minute later, and after a restart connected agents send the next
 * one within their interval.
 */
export class Liveness {
  /** Limited by `maxSize`, because `max` would allocate the memory for all hosts at the start. */
  readonly #heartbeats = new LRUCache<string, Heartbeat>({ maxSize: hostsMax, sizeCalculation: () => 1 });
  readonly #onBeat: (hostId: string, nowMs: number) => void;

  /** @param onBeat - called for each heartbeat and registration; must not throw */
  constructor(onBeat: (hostId: string, nowMs: number) => void = () => {}) {
    this.#onBeat = onBeat;
  }

  /** @param sender - undefined for a registration */
  beat(hostId: string, nowMs: number, sender?: SenderFacts): void {
    this.#heartbeats.set(hostId, { atMs: nowMs, sender });
    this.#onBeat(hostId, nowMs);
  }

  /** Returns the time of a host's last heartbeat in milliseconds since the Unix epoch, or 0 if there was none. */
  lastHeartbeatMs(hostId: string): number {
    return this.#heartbeats.peek(hostId)?.atMs ?? 0;
  }

  /** Yields the facts from the last heartbeat of each host that sent one recently. O(hosts). */
  *senders(nowMs: number): Generator<readonly [hostId: string, sender: SenderFacts]> {
    for (const [hostId, { atMs, sender }] of [...this.#heartbeats].reverse())
      if (sender !== undefined && nowMs - atMs < validMs) yield [hostId, sender];
  }
}
