import { LRUCache } from "lru-cache";

/** Hosts whose last heartbeat is kept; the oldest is dropped first. */
const hostsMax = 100_000;
/** How long what a heartbeat said of its sender holds: the sender may have moved to another broker since. */
const validMs = 120_000;

/** What a heartbeat says of its sender. */
export interface SenderFacts {
  /** How far its clock is ahead of the broker's; undefined where it does not say. */
  readonly clockOffsetMs: number | undefined;
  /** Since its start. */
  readonly reportsDropped: number;
}

interface Heartbeat {
  readonly atMs: number;
  readonly sender: SenderFacts | undefined;
}

/**
 * When hosts last sent a heartbeat or registered, by this broker's clock. Only in memory: storing each would cost a sync for what is
 * worthless half a minute later, and after a restart connected agents send the next one within their interval.
 */
export class Liveness {
  /** Limited by `maxSize`, because `max` would allocate the memory for all hosts at the start. */
  readonly #heartbeats = new LRUCache<string, Heartbeat>({ maxSize: hostsMax, sizeCalculation: () => 1 });
  readonly #onBeat: (hostId: string, nowMs: number) => void;

  /** @param onBeat - called with each; must not throw */
  constructor(onBeat: (hostId: string, nowMs: number) => void = () => {}) {
    this.#onBeat = onBeat;
  }

  /** @param sender - undefined for a registration */
  beat(hostId: string, nowMs: number, sender?: SenderFacts): void {
    this.#heartbeats.set(hostId, { atMs: nowMs, sender });
    this.#onBeat(hostId, nowMs);
  }

  /** In milliseconds since the Unix epoch; 0 when none came. */
  lastHeartbeatMs(hostId: string): number {
    return this.#heartbeats.peek(hostId)?.atMs ?? 0;
  }

  /** What the last heartbeats said, of hosts that sent one of late. O(hosts). */
  *senders(nowMs: number): Generator<readonly [hostId: string, sender: SenderFacts]> {
    for (const [hostId, { atMs, sender }] of [...this.#heartbeats].reverse())
      if (sender !== undefined && nowMs - atMs < validMs) yield [hostId, sender];
  }
}
