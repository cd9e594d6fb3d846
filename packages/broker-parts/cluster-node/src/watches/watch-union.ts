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

export interface WatchUnionDeps {
  readonly own: WatchHub;
  readonly watchPeer: WatchPeer;
  /** The other brokers. */
  readonly peers: () => readonly string[];
}

/** How often watches are opened to new brokers, and broken ones are reopened, in milliseconds. */
const connectPeriodMs = 1_000;
/** Maximum reports queued for a watcher. Further ones are counted as missed. */
const waitingMax = 1_000;
/** Maximum reports in one message. */
const reportsPerMessage = 100;

/**
 * Merges the watches of all brokers into one stream. Each report appears once, from the broker that acknowledged it. The reports
 * of a broker are missed while it is unreachable.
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
    const connectPeers = (): void => {
      for (const nodeId of peers()) {
        if (watched.has(nodeId)) continue;
        watched.add(nodeId);
        followPeer(nodeId).then(
          () => watched.delete(nodeId),
          // The broker does not respond or has left. The next check tries again.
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
    connectPeers();
    const timer = setInterval(connectPeers, connectPeriodMs);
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

/** The bounded queue of reports for one watcher. */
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
