import { setImmediate as nextTurn, setTimeout as rest } from "node:timers/promises";
import { TokenBucket } from "@mon/base/internal";
import { steadyClock } from "@mon/base/node";
import {
  type ClusterLosses,
  Copier,
  cursorAt,
  type ForeignPartitions,
  HandOver,
  type HandOverProgress,
  LossAudit,
  PartitionHandoff,
  type PeersById,
  Repair,
  type ReplicaServer,
  type ReplicaStore,
  ReplicationError,
  UnderReplicated,
} from "@mon/replication";
import { type Logger, Recurring } from "@mon/runtime";
import { blockMs, type Fragment, type Partition } from "@mon/store";
import type { ClusterRings } from "./cluster-rings.ts";
import { PairWatch } from "./pair-watch.ts";

export interface CopyUpkeepDeps {
  readonly nodeId: string;
  readonly store: ReplicaStore;
  readonly rings: ClusterRings;
  readonly peers: PeersById;
  readonly server: ReplicaServer;
  readonly foreign: ForeignPartitions;
  readonly losses: ClusterLosses;
  /** Whether a member is expected to store what it is sent. */
  readonly takesReports: (nodeId: string) => boolean;
  readonly dataDir: string;
  /** Whether a member answers heartbeats. */
  readonly isHeard: (nodeId: string) => boolean;
  /** Whether this broker's store refuses writes. */
  readonly refusesCopies: () => boolean;
  readonly retentionMs: () => number;
  /** Returns the cluster's time, which may differ from this broker's clock. */
  readonly knownNow: () => number;
  /** The rate limit for copying. */
  readonly copyBytesPerSecondMax: number;
  /** Whether this broker has more writes than it can store. */
  readonly isOverloaded: () => boolean;
  readonly logger: Logger;
}

const handOverPeriodMs = 1_000;
const sweepPeriodMs = 60_000;
/** A handoff exports partitions, and its owners have to store them, so an overloaded broker skips up to this many sweeps in a row. */
const skippedSweepsMax = 10;
/** How often missing copies are sent to owners that have returned, in milliseconds. */
const sharePeriodMs = 5_000;
const repairPeriodMs = 21_600_000;
/** How soon a confirmation of this broker's copies is repeated if it has failed, in milliseconds. */
const confirmPeriodMs = 10_000;
/** How often the store is asked for damage that it has found, in milliseconds. */
const damagePeriodMs = 5_000;
/** How long after its end a block counts as closed, and is compared with others'; milliseconds. */
const repairClosedAfterMs = 600_000;
/** Repair may read all stored data, so it alternates between working and resting for these times, in milliseconds. */
const repairWorkMs = 10;
const repairRestMs = 30;

/**
 * Schedules the background work of replication: hand-overs after a ring change, handoff of partitions that this broker no longer
 * owns, sending missing copies, and anti-entropy repair.
 */
export class CopyUpkeep {
  readonly #deps: CopyUpkeepDeps;
  readonly #handOver: HandOver;
  readonly #handoff: PartitionHandoff;
  readonly #repair: Repair;
  readonly #audit: LossAudit;
  readonly #pair: PairWatch;
  readonly #throttle: TokenBucket;
  readonly #underReplicated = new UnderReplicated();
  readonly #handingOver: Recurring = new Recurring((signal) => this.#step(signal), handOverPeriodMs);
  readonly #sweeping: Recurring = new Recurring((signal) => this.#sweep(signal), sweepPeriodMs);
  readonly #sharing: Recurring = new Recurring((signal) => this.#share(signal), sharePeriodMs);
  readonly #repairing: Recurring = new Recurring((signal) => this.#repairAll(signal), repairPeriodMs);
  readonly #confirming: Recurring = new Recurring((signal) => this.#confirm(signal), confirmPeriodMs);
  readonly #replacing: Recurring = new Recurring((signal) => this.#replaceDamaged(signal), damagePeriodMs);
  #skippedSweeps = 0;

  constructor(deps: CopyUpkeepDeps) {
    this.#deps = deps;
    const { nodeId, store, rings, peers, server, retentionMs, knownNow, copyBytesPerSecondMax } = deps;
    const clock = steadyClock;
    const book = rings.view;
    const throttle = new TokenBucket(copyBytesPerSecondMax, clock.now());
    this.#throttle = throttle;
    const copier = new Copier({ store, book, peers, clock, throttle });
    const shared = {
      nodeId,
      store,
      book,
      server,
      copier,
      clock,
      clusterTimeMs: knownNow,
      breathe: nextTurn,
      propose: rings.propose.bind(rings),
    };
    this.#handoff = new PartitionHandoff(
      { ...shared, foreign: deps.foreign, isHeard: deps.isHeard },
      { retentionMs },
    );
    const { losses } = deps;
    const absentSinceMs = (): number | undefined => this.#pair.absentSinceMs;
    const audit = new LossAudit({ ...shared, losses, handoff: this.#handoff, absentSinceMs });
    this.#audit = audit;
    this.#handOver = new HandOver({ ...shared, audit }, { retentionMs });
    const repairOptions = { retentionMs, closedAfterMs: repairClosedAfterMs };
    this.#repair = new Repair({ ...shared, audit, breathe: breatheSlowly(server) }, repairOptions);
    this.#pair = new PairWatch({ ...deps, losses, audit, repair: this.#repair });
  }

  /** The progress of the current or most recent hand-over. */
  get progress(): HandOverProgress | undefined {
    return this.#handOver.progress;
  }

  /** Changes the rate limit for copying. */
  setCopyRate(bytesPerSecond: number): void {
    this.#throttle.setRate(bytesPerSecond, steadyClock.now());
  }

  /** Remembers that a fragment was written in too few copies. */
  noteMissingCopies(fragment: Fragment): void {
    this.#underReplicated.note(fragment);
  }

  /** Triggers the next step of a hand-over, and keeps checking for further steps. */
  followRings(): void {
    this.#handingOver.wake();
  }

  /** Call this when a ring change has taken effect, so that the partitions that have moved away are removed, and the rest confirmed. */
  ringInForce(): void {
    if (this.#deps.server.isServing) this.#confirming.wake();
    this.#sweeping.wake();
  }

  /** Sends the partitions that readers would not find on this broker to their owners, for at most `timeoutMs`. */
  async offer(stopped: AbortSignal, timeoutMs: number): Promise<void> {
    const signal = AbortSignal.any([stopped, AbortSignal.timeout(timeoutMs)]);
    await this.#attempt("offer partitions to their owners", stopped, async () => {
      await this.#handoff.offer(signal, "hidden");
    });
  }

  /** Starts the periodic tasks that run while this broker serves. */
  async start(stopped: AbortSignal): Promise<void> {
    this.#pair.start();
    this.#sweeping.wake();
    this.#repairing.wake();
    this.#confirming.wake();
    this.#replacing.wake();
    await this.#attempt("look for missing copies", stopped, () => this.#noteOpen());
    this.#sharing.wake();
  }

  /** Aborts the running tasks. They can resume later from the state in the stores and in Raft. */
  async stop(): Promise<void> {
    const recurring = [
      this.#handingOver,
      this.#sweeping,
      this.#sharing,
      this.#repairing,
      this.#confirming,
      this.#replacing,
    ];
    await Promise.all([...recurring, this.#pair].map((each) => each?.stop()));
  }

  async #step(signal: AbortSignal): Promise<void> {
    const { logger, rings } = this.#deps;
    await this.#attempt("hand over", signal, async () => {
      for (;;) {
        const step = await this.#handOver.step(signal);
        if (step === "none" || step === "waiting") return;
        const copied = step === "copied" ? this.#handOver.progress : {};
        logger.info({ step, epoch: rings.view.epoch, ...copied }, "did a step of the hand-over");
      }
    });
  }

  async #sweep(signal: AbortSignal): Promise<void> {
    if (this.#deps.isOverloaded() && this.#skippedSweeps++ < skippedSweepsMax) return;
    this.#skippedSweeps = 0;
    await this.#attempt("hand partitions to their owners", signal, async () => {
      const swept = await this.#handoff.sweep(signal);
      if (swept.partitions + swept.kept > 0)
        this.#deps.logger.info(swept, "handed partitions to their owners");
    });
  }

  /** Marks all open partitions as under-replicated after a start, because that knowledge was lost. Repair covers the closed ones. */
  async #noteOpen(): Promise<void> {
    const { rings, knownNow, store } = this.#deps;
    const { copies, quorumMin } = rings.view.topology.inForce;
    if (quorumMin === copies) return;
    const openFromMs = knownNow() - blockMs - repairClosedAfterMs;
    for await (const partition of store.partitions(cursorAt(openFromMs)))
      this.#underReplicated.add(partition);
  }

  /** Sends returning owners the data that was written while they were down. */
  async #share(signal: AbortSignal): Promise<void> {
    const { rings, takesReports, logger } = this.#deps;
    const { inForce } = rings.view.topology;
    const areBack = ({ hostId, blockStartMs }: Partition): boolean =>
      inForce.owners(hostId, blockStartMs).every(takesReports);
    const partitions = this.#underReplicated.take(areBack);
    if (partitions.length === 0) return;
    let kept: readonly Partition[] = partitions;
    await this.#attempt("make copies that are missing", signal, async () => {
      kept = await this.#handoff.share(partitions, signal);
    });
    for (const partition of kept) this.#underReplicated.add(partition);
    const shared = partitions.length - kept.length;
    if (shared > 0) logger.info({ partitions: shared }, "made copies that were missing");
  }

  async #repairAll(signal: AbortSignal): Promise<void> {
    await this.#attempt("compare with other brokers", signal, async () => {
      const result = await this.#repair.round(signal);
      if (result.pieces > 0) this.#deps.logger.warn(result, "copied data that was missing here");
    });
  }

  async #confirm(signal: AbortSignal): Promise<void> {
    const { rings, takesReports, logger } = this.#deps;
    if (!rings.view.rings.ring.members.every(({ id }) => takesReports(id))) return;
    await this.#attempt("confirm the copies of older data", signal, async () => {
      const result = await this.#repair.confirm((command) => rings.propose(command), signal);
      if (result !== undefined) logger.info(result, "confirmed the copies of older data");
    });
  }

  async #replaceDamaged(signal: AbortSignal): Promise<void> {
    const { logger } = this.#deps;
    await this.#attempt("return lost data", signal, () => this.#audit.returnCopies(signal));
    await this.#attempt("repair damaged data", signal, async () => {
      for await (const result of this.#repair.replaceDamaged(signal)) {
        if (result.absent.length === 0) logger.info(result, "repaired damaged data from other brokers");
        else logger.debug(result, "could not repair damaged data yet");
      }
    });
  }

  /** Runs a task, and logs its failure instead of throwing it. */
  async #attempt(what: string, signal: AbortSignal, work: () => Promise<void>): Promise<void> {
    const { logger } = this.#deps;
    try {
      await work();
    } catch (error) {
      if (signal.aborted) return;
      if (error instanceof ReplicationError)
        logger.debug({ code: error.code, reason: error.message }, `could not ${what} yet`);
      else logger.warn({ err: error }, `could not ${what}`);
    }
  }
}

/** Returns a function that yields to the event loop and to queries, and rests after each `repairWorkMs` of work. */
function breatheSlowly(server: ReplicaServer): () => Promise<void> {
  let sinceMs = performance.now();
  return async () => {
    if (performance.now() - sinceMs < repairWorkMs) {
      await nextTurn();
      return;
    }
    await rest(repairRestMs, undefined, { ref: false });
    await server.yieldToQueries();
    sinceMs = performance.now();
  };
}
