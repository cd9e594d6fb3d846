import type { Report } from "@mon/proto";
import type { Sighting, WatchHub } from "@mon/rpc";
import type { Matcher } from "@mon/store";

/** Watches what another broker acknowledges. @throws {ConnectError} when that does not answer */
export type WatchPeer = (
  nodeId: string,
  hostIds: readonly string[] | undefined,
  matchers: readonly Matcher[],
  signal: AbortSignal,
) => AsyncIterable<Sighting>;

/** What a union works with. */
export interface WatchUnionDeps {
  readonly own: WatchHub;
  readonly watchPeer: WatchPeer;
  /** The other brokers. */
  readonly peers: () => readonly string[];
}

/** How often new brokers are watched, and broken watches are begun again, in milliseconds. */
const lookPeriodMs = 1_000;
/** Reports that wait for a watcher; it misses what is beyond. */
const waitingMax = 1_000;
/** Reports a message. */
const reportsPerMessage = 100;

/**
 * Shows reports as brokers acknowledge them, whichever of them does: each report once, by the broker that took it in. While
 * a broker is not reached what it takes in is not shown.
 */
export class WatchUnion implements Pick<WatchHub, "watch"> {
  readonly #deps: WatchUnionDeps;

  constructor(deps: WatchUnionDeps) {
    this.#deps = deps;
  }

  /**
   * Watches until the signal aborts, which ends the iteration.
   *
   * @throws {StoreError} STORE_MATCHER_INVALID
   */
  async *watch(
    hostIds: readonly string[] | undefined,
    matchers: readonly Matcher[],
    signal: AbortSignal,
  ): AsyncGenerator<Sighting> {
    const { own, watchPeer, peers } = this.#deps;
    const ended = new AbortController();
    const both = AbortSignal.any([signal, ended.signal]);
    const queue = new SightingQueue();
    const watched = new Set<string>();
    let failure: unknown;
    const follow = async (source: AsyncIterable<Sighting>): Promise<void> => {
      for await (const sighting of source) queue.add(sighting);
    };
    const followPeer = async (nodeId: string): Promise<void> => {
      await follow(watchPeer(nodeId, hostIds, matchers, both));
    };
    const look = (): void => {
      for (const nodeId of peers()) {
        if (watched.has(nodeId)) continue;
        watched.add(nodeId);
        followPeer(nodeId).then(
          () => watched.delete(nodeId),
          // It does not answer, or has left; the next look tries again.
          () => watched.delete(nodeId),
        );
      }
    };
    follow(own.watch(hostIds, matchers, both)).then(
      () => queue.wake(),
      (error: unknown) => {
        failure = error;
        queue.wake();
      },
    );
    look();
    const timer = setInterval(look, lookPeriodMs);
    try {
      while (!signal.aborted && failure === undefined) {
        const sighting = queue.take();
        if (sighting === undefined) await queue.filled();
        else yield sighting;
      }
      if (failure !== undefined) throw failure;
    } finally {
      clearInterval(timer);
      ended.abort();
    }
  }
}

/** What waits for a watcher. */
class SightingQueue {
  #reports: Report[] = [];
  #missed = 0;
  #wake: (() => void) | undefined;

  add({ reports, missed }: Sighting): void {
    const room = waitingMax - this.#reports.length;
    this.#reports.push(...reports.slice(0, room));
    this.#missed += missed + Math.max(0, reports.length - room);
    this.wake();
  }

  take(): Sighting | undefined {
    if (this.#reports.length === 0 && this.#missed === 0) return undefined;
    const missed = this.#missed;
    this.#missed = 0;
    return { reports: this.#reports.splice(0, reportsPerMessage), missed };
  }

  /** Resolves when something was added, or {@link wake} was called. */
  filled(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  wake(): void {
    this.#wake?.();
    this.#wake = undefined;
  }
}
