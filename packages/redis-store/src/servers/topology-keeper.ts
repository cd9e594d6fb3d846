import { setTimeout as delay } from "node:timers/promises";
import { ServerError, type ServerFault } from "./server-error.ts";
import { nameOf } from "./server-links.ts";
import type { Topology } from "./topology.ts";
import type { TopologySource } from "./topology-source.ts";
import { UnusablePrimary } from "./unusable-primary.ts";

/** The usual times, besides the interval of the periodic refresh. Sentinels and cluster nodes gossip only every second or two. */
export const keeperTimes = { hintGapMs: 200, answerTimeoutMs: 1_000, steadyMs: 5_000 } as const;

/** The ways in which a primary fails once it has been replaced. */
const signsOfReplacement: ReadonlySet<ServerFault> = new Set([
  "disconnected",
  "broken-circuit",
  "cut",
  "read-only",
  "busy",
  "too-few-replicas",
  "too-few-copies",
]);

export interface TopologyKeeperOptions {
  /** The interval of the periodic refresh. */
  readonly refreshIntervalMs: number;
  /** The shortest interval between two reads of the topology, however many signs of a change there are. */
  readonly hintGapMs: number;
  /** How long to wait for a response before the next request. A late response is still applied. */
  readonly answerTimeoutMs: number;
  /** How long all responses must report a lower epoch before the epochs may be considered reset. */
  readonly steadyMs: number;
}

/**
 * Refreshes the topology periodically, and soon after each sign of a change. A view with an older epoch is dropped, so that a
 * server that has just come back does not undo what the others have agreed on.
 *
 * When sentinels or a cluster are rebuilt, their epochs restart, so the newest view looks old. Such a view is accepted if there
 * has been no other response for a while, a quorum supports it, and no known primary contradicts it: either it names all known
 * primaries, or one of those that it omits has become a replica or is unreachable.
 */
export class TopologyKeeper {
  readonly #source: TopologySource;
  readonly #options: TopologyKeeperOptions;
  readonly #onTopology: (topology: Topology) => void;
  #timer: NodeJS.Timeout | undefined;
  /** Whether a request is in flight. It starts as true, so that hints wait for the first response. */
  #isAsking = true;
  #isHinted = false;
  #isClosed = false;
  #askedAtMs = Number.NEGATIVE_INFINITY;
  #topology: Topology | undefined;
  /** Why the last refresh has failed. */
  #failure: ServerError | undefined;
  /** The lower epoch that responses currently report, and when it was first seen. */
  #lower: { readonly epoch: number; readonly sinceMs: number } | undefined;

  /** @param onTopology - called with every view that is not out of date, even if nothing has changed */
  constructor(
    source: TopologySource,
    options: TopologyKeeperOptions,
    onTopology: (topology: Topology) => void,
  ) {
    this.#source = source;
    this.#options = options;
    this.#onTopology = onTopology;
  }

  /**
   * Reads the topology for the first time, and starts refreshing it.
   *
   * @throws {ServerError} if no server returns a topology, or the deployment is of another kind
   */
  async start(): Promise<void> {
    this.#take(await this.#source.discover());
    this.#isAsking = false;
    this.#schedule(this.#isHinted ? this.#options.hintGapMs : this.#options.refreshIntervalMs);
  }

  /** Why the last refresh has failed, if an operator has to act. */
  get refusal(): string | undefined {
    return (
      this.#successorRefusal ?? (this.#failure?.isRetryable === false ? this.#failure.message : undefined)
    );
  }

  /** Gives the error of a former primary the reason why the new one is not used. Other errors are returned as they are. */
  explain(error: ServerError): ServerError {
    const refusal = this.#successorRefusal;
    if (refusal === undefined || !signsOfReplacement.has(error.fault)) return error;
    return new ServerError(error.code, refusal, error, { cause: error });
  }

  get #successorRefusal(): string | undefined {
    const failure = this.#failure;
    if (!(failure instanceof UnusablePrimary) || this.#topology === undefined) return undefined;
    const { epoch, shards } = this.#topology;
    if (failure.epoch < epoch || shards.some(({ primary }) => nameOf(primary) === failure.primary))
      return undefined;
    return `the sentinels name a new primary that cannot be used: ${failure.message}`;
  }

  /** Requests an early refresh, because the topology may have changed. */
  hint(): void {
    if (this.#isHinted || this.#isClosed) return;
    this.#isHinted = true;
    if (!this.#isAsking) this.#schedule(this.#askedAtMs + this.#options.hintGapMs - performance.now());
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    this.#source.close();
  }

  #schedule(afterMs: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => void this.#ask(), Math.max(0, afterMs)).unref();
  }

  async #ask(): Promise<void> {
    this.#isAsking = true;
    this.#isHinted = false;
    this.#askedAtMs = performance.now();
    const isKnown = await Promise.race([
      this.#discover(),
      // Without this timeout, a server that hangs but is still part of the topology would block all later refreshes.
      delay(this.#options.answerTimeoutMs, false, { ref: false }),
    ]);
    this.#isAsking = false;
    if (this.#isClosed) return;
    const { hintGapMs, refreshIntervalMs } = this.#options;
    this.#schedule(this.#isHinted || !isKnown ? hintGapMs : refreshIntervalMs);
  }

  /** Reads the topology once. Returns false if the request should be retried soon. */
  async #discover(): Promise<boolean> {
    try {
      const topology = await this.#source.discover();
      this.#failure = undefined;
      const isOld = this.#topology !== undefined && topology.epoch < this.#topology.epoch;
      if ((!isOld || (await this.#haveEpochsRestarted(topology))) && !this.#isClosed) this.#take(topology);
      return true;
    } catch (error) {
      // If no server responds, callers notice that on their own links.
      this.#failure = error as ServerError;
      return !this.#failure.isRetryable;
    }
  }

  /** Whether a view with a lower epoch is nevertheless newer than the current view. */
  async #haveEpochsRestarted({ epoch, shards, isAgreed }: Topology): Promise<boolean> {
    const nowMs = performance.now();
    if (this.#lower?.epoch !== epoch) this.#lower = { epoch, sinceMs: nowMs };
    const lower = this.#lower;
    if (!isAgreed || nowMs - lower.sinceMs < this.#options.steadyMs) return false;
    const named = new Set(shards.map(({ primary }) => nameOf(primary)));
    const others = this.#topology!.shards.filter(({ primary }) => !named.has(nameOf(primary)));
    const arePrimaries = await Promise.all(others.map(({ primary }) => this.#source.isPrimary(primary)));
    // Another response may have arrived meanwhile.
    return lower === this.#lower && (others.length === 0 || arePrimaries.includes(false));
  }

  #take(topology: Topology): void {
    this.#topology = topology;
    this.#lower = undefined;
    this.#onTopology(topology);
  }
}
