import { type BrokerView, type Failure, isInterrupted, reconnectMs } from "./down-decision.ts";

/** When a broker doubts that failing hosts are down, and for how long. */
export interface DoubtOptions {
  /** The minimum number of hosts that must fail together before a cut-off is suspected. Default 5. */
  readonly silentHostsMin: number;
  /** The fraction of hosts that may fail at once. Default 0.75. Beyond it, a standalone broker suspects its own network. */
  readonly silentShareMax: number;
  /** The hosts on this broker's machine. Default: none. They say nothing about the network, which their reports do not cross. */
  readonly localHosts: readonly string[];
  /** The longest time for which a doubt keeps a failing host suspect. Default 300,000 ms. */
  readonly doubtTimeoutMs?: number;
}

export const defaultDoubtOptions: Required<DoubtOptions> = Object.freeze({
  silentHostsMin: 5,
  silentShareMax: 0.75,
  localHosts: Object.freeze([]),
  doubtTimeoutMs: 300_000,
});

/** The other brokers that watch hosts. A standalone broker has none. */
export interface PeerCounts {
  readonly all: number;
  readonly reachable: number;
}

/** The remote hosts that a broker watches, apart from those that are down or were never up. */
export interface Census {
  readonly standing: number;
  /** How many of them are late or failing. */
  readonly overdue: number;
  readonly failures: Iterable<Failure>;
}

/** A timer that is more than this many milliseconds late indicates a stall of the event loop. */
const toleranceMs = 250;
/**
 * A host fails only if an interruption and the reconnect together last for one of its intervals. Its next report therefore follows the
 * reconnect within this multiple of the interruption's length.
 */
const explainedLengths = 3;
/** A member that has lost its peers first, and its hosts later, is isolated when it has heard no host for this many milliseconds. */
const isolatedQuietMs = 60_000;
const never = Number.NEGATIVE_INFINITY;

/** Records what happens to a broker itself, and derives the {@link BrokerView} from that. The caller supplies monotonic times. */
export class BrokerCondition {
  doubtTimeoutMs: number;
  readonly #options: DoubtOptions;
  readonly #periodMs: number;
  #observedMs: number;
  #contactMs: number;
  #hasPeers = false;
  #interruptedSinceMs: number | undefined;
  #reachablePeers = 0;
  #lastPeerLossMs: number | undefined;
  #peersLostMs: number | undefined;
  #isolatedSinceMs: number | undefined;
  #cutOff: { readonly sinceMs: number; readonly contactMs: number } | undefined;
  #stalledMs: number = never;
  #resumeMs: number = never;
  #rejoinedMs: number = never;
  #reconnectedMs: number = never;
  #explainedUntilMs: number = never;

  /** @param periodMs - the longest time between two calls of {@link observe} while the broker is not stalled */
  constructor(nowMs: number, periodMs: number, options: DoubtOptions) {
    this.doubtTimeoutMs = options.doubtTimeoutMs ?? defaultDoubtOptions.doubtTimeoutMs;
    this.#options = options;
    this.#periodMs = periodMs;
    this.#observedMs = nowMs;
    this.#contactMs = nowMs;
  }

  get hasPeers(): boolean {
    return this.#hasPeers;
  }

  /** When a peer last became unreachable; undefined while all are reachable. */
  get peerLostMs(): number | undefined {
    return this.#lastPeerLossMs;
  }

  get isolatedSinceMs(): number | undefined {
    return this.#isolatedSinceMs;
  }

  /** When the last host reported before most hosts failed; undefined unless they are failing now. */
  get unheardSinceMs(): number | undefined {
    return this.#cutOff?.contactMs;
  }

  isLocal(key: string): boolean {
    return this.#options.localHosts.includes(key);
  }

  /** Whether this broker may have missed reports since a time. */
  mayHaveMissed(sinceMs: number): boolean {
    return this.#cutOff !== undefined || sinceMs < this.#reconnectedMs;
  }

  /** Whether an interruption of this broker still explains a silence that began at a time. */
  explains(sinceMs: number, intervalMs: number): boolean {
    const nowMs = this.#observedMs;
    const times = { nowMs, reconnectedMs: this.#reconnectedMs, explainedUntilMs: this.#explainedUntilMs };
    return nowMs < sinceMs + this.doubtTimeoutMs && isInterrupted(times, intervalMs);
  }

  /** Records a report, a heartbeat, or a response to a check. */
  heard(key: string, atMs: number): void {
    if (atMs > this.#contactMs && !this.isLocal(key)) this.#contactMs = atMs;
  }

  /** Records a period in which this broker could not receive reports. */
  interrupted(sinceMs: number, untilMs: number): void {
    const lengthMs = untilMs - sinceMs;
    const reconnectedMs = untilMs + reconnectMs(lengthMs);
    this.#reconnectedMs = Math.max(this.#reconnectedMs, reconnectedMs);
    this.#explainedUntilMs = Math.max(this.#explainedUntilMs, reconnectedMs + explainedLengths * lengthMs);
  }

  /**
   * Records the broker's present condition.
   *
   * @param canHear - whether the broker accepts reports
   * @returns false for one period after a stall, in which the broker should read the reports that arrived meanwhile
   */
  observe(nowMs: number, canHear: boolean, { all, reachable }: PeerCounts): boolean {
    const dueMs = this.#observedMs + this.#periodMs;
    if (nowMs - dueMs > toleranceMs) {
      this.interrupted(dueMs, nowMs);
      // Of several stalls in a row only the first counts, or an overloaded broker would never evaluate its hosts.
      if (this.#observedMs - this.#stalledMs > 2 * this.#periodMs) this.#resumeMs = nowMs + this.#periodMs;
      this.#stalledMs = nowMs;
    }
    if (canHear && reachable === all) this.#interruptedSinceMs = undefined;
    else {
      this.#interruptedSinceMs ??= this.#observedMs;
      this.interrupted(this.#interruptedSinceMs, nowMs);
    }
    if (reachable === all) this.#lastPeerLossMs = undefined;
    else if (reachable < this.#reachablePeers) this.#lastPeerLossMs = nowMs;
    this.#reachablePeers = reachable;
    this.#hasPeers = all > 0;
    this.#peersLostMs = all > 0 && reachable === 0 ? (this.#peersLostMs ?? nowMs) : undefined;
    this.#observedMs = nowMs;
    return nowMs >= this.#resumeMs;
  }

  /**
   * Updates the isolation and the cut-off from the state of the hosts, and returns the view as of the last {@link observe}.
   *
   * @param direct - the census of the hosts that report directly. The silence of many others may be that of one sender
   */
  assess(census: Census, direct: Census, isForced: boolean): BrokerView {
    const nowMs = this.#observedMs;
    // A peer that responds shows that this broker's network works, so only a standalone broker has to infer that from its hosts.
    const mayInfer = !this.#hasPeers && direct.standing >= this.#options.silentHostsMin;
    const quietMs = mayInfer ? nowMs - this.#contactMs : 0;
    this.#assessIsolation(census, nowMs);
    if (isForced || this.#hasPeers) this.#cutOff = undefined;
    else this.#assessCutOff(direct, quietMs, nowMs);
    return {
      nowMs,
      doubtTimeoutMs: this.doubtTimeoutMs,
      isForced,
      isIsolated: this.#isolatedSinceMs !== undefined,
      rejoinedMs: this.#rejoinedMs,
      reconnectedMs: this.#reconnectedMs,
      explainedUntilMs: this.#explainedUntilMs,
      cutOffSinceMs: this.#cutOff?.sinceMs,
      quietMs,
    };
  }

  #assessIsolation({ standing, overdue }: Census, nowMs: number): void {
    const lostMs = this.#peersLostMs;
    const areHostsLost =
      overdue >= standing && nowMs - this.#contactMs >= Math.min(isolatedQuietMs, this.doubtTimeoutMs);
    if (lostMs === undefined || standing === 0 || (this.#contactMs >= lostMs && !areHostsLost)) {
      this.#isolatedSinceMs = undefined;
      return;
    }
    this.#isolatedSinceMs ??= nowMs;
    const lengthMs = nowMs - this.#isolatedSinceMs;
    const returnMs = Math.min(reconnectMs(lengthMs) + explainedLengths * lengthMs, this.doubtTimeoutMs);
    this.#rejoinedMs = Math.max(this.#rejoinedMs, nowMs + returnMs);
  }

  #assessCutOff({ standing, overdue, failures }: Census, quietMs: number, nowMs: number): void {
    const { silentHostsMin, silentShareMax } = this.#options;
    let sinceMs = Number.POSITIVE_INFINITY;
    let isCutOff = false;
    for (const failure of overdue >= silentHostsMin ? failures : []) {
      sinceMs = Math.min(sinceMs, failure.sinceMs);
      isCutOff ||= overdue > standing * silentShareMax || quietMs > failure.intervalMs;
    }
    const before = this.#cutOff;
    this.#cutOff = isCutOff
      ? (before ?? { sinceMs, contactMs: Math.min(sinceMs, this.#contactMs) })
      : undefined;
    // A cut-off that ends before its deadline has ended because hosts are returning, and the others need time to follow.
    if (!isCutOff && before !== undefined && nowMs < before.sinceMs + this.doubtTimeoutMs)
      this.interrupted(before.contactMs, nowMs);
  }
}
