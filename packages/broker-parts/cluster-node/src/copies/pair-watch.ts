import type { Repair } from "@mon/replication";
import { Absence, type ClusterLosses, type LossAudit } from "@mon/replication";
import { type Logger, Recurring } from "@mon/runtime";
import type { ClusterRings } from "./cluster-rings.ts";
import { readPresence, writePresence } from "./presence-file.ts";

export interface PairWatchDeps {
  readonly nodeId: string;
  readonly dataDir: string;
  readonly rings: ClusterRings;
  readonly repair: Repair;
  readonly audit: LossAudit;
  readonly losses: ClusterLosses;
  /** Whether a member answers heartbeats. */
  readonly isHeard: (nodeId: string) => boolean;
  /** Whether this broker's store refuses writes. */
  readonly refusesCopies: () => boolean;
  readonly knownNow: () => number;
  readonly logger: Logger;
}

const periodMs = 1_000;
/** A comparison decodes the open blocks, so a broker that keeps stalling rests this many times as long as one took. */
const restsPerCatchUp = 4;

/** In a cluster of two, tracks whether this broker may lack samples that the other has acknowledged alone, and fetches them. */
export class PairWatch {
  readonly #deps: PairWatchDeps;
  readonly #absence: Absence;
  readonly #observing: Recurring = new Recurring(async () => this.#observe(), periodMs);
  readonly #catchingUp: Recurring = new Recurring((signal) => this.#catchUp(signal), periodMs);
  #observedAtMs = performance.now();
  #restUntilMs = 0;

  constructor(deps: PairWatchDeps) {
    this.#deps = deps;
    this.#absence = new Absence(readPresence(deps.dataDir), deps.knownNow());
  }

  /** Since when the other broker may have the only copy of new samples; undefined if this broker has all of them. */
  get absentSinceMs(): number | undefined {
    return this.#absence.sinceMs;
  }

  /** Call it once the rings are current. */
  start(): void {
    this.#observedAtMs = performance.now();
    this.#observing.wake();
    this.#catchingUp.wake();
  }

  async stop(): Promise<void> {
    await Promise.all([this.#observing.stop(), this.#catchingUp.stop()]);
  }

  /** The other member of a ring in which one of two members may acknowledge alone. */
  get #peerId(): string | undefined {
    const { nodeId, rings } = this.#deps;
    const { quorum, quorumMin, ring } = rings.view.topology.inForce;
    const others = ring.members.filter(({ id }) => id !== nodeId);
    return quorumMin < quorum && others.length === 1 ? others[0]!.id : undefined;
  }

  #observe(): void {
    const { dataDir, rings, audit, isHeard, refusesCopies, knownNow, logger } = this.#deps;
    const elapsedMs = performance.now() - this.#observedAtMs;
    this.#observedAtMs += elapsedMs;
    const peerId = this.#peerId;
    if (peerId === undefined) {
      this.#absence.beginCatchUp()();
      return;
    }
    const nowMs = Math.floor(knownNow());
    const observed = { nowMs, elapsedMs, isPeerSilent: !isHeard(peerId), refusesCopies: refusesCopies() };
    const record = this.#absence.observe(observed);
    audit.checkLoneCopies(rings.view.rings);
    try {
      if (record !== undefined) writePresence(dataDir, record);
    } catch (error) {
      logger.warn({ err: error }, "could not record whether this broker has caught up");
    }
  }

  async #catchUp(signal: AbortSignal): Promise<void> {
    const { rings, repair, audit, losses, isHeard, refusesCopies, logger } = this.#deps;
    const peerId = this.#peerId;
    const startedAtMs = performance.now();
    if (peerId === undefined || this.absentSinceMs === undefined || startedAtMs < this.#restUntilMs) return;
    if (!isHeard(peerId) || refusesCopies()) return;
    const end = this.#absence.beginCatchUp();
    try {
      if (!(await repair.catchUp(peerId, signal)) || !(await losses.exchangeWith(peerId))) return;
      // The other broker may have had nothing to give, because it has lost its store.
      audit.checkLoneCopies(rings.view.rings);
      end();
      logger.info({ peerId }, "caught up with the other broker");
    } catch (error) {
      if (!signal.aborted) logger.warn({ err: error }, "could not catch up with the other broker");
    } finally {
      this.#restUntilMs = performance.now() + restsPerCatchUp * (performance.now() - startedAtMs);
    }
  }
}
