import type { Clock } from "@mon/base/internal";
import type { ClusterCommand, RingChange } from "@mon/cluster";
import type { Partition } from "@mon/store";
import { atOnce } from "./at-once.ts";
import { areInCoveredZone } from "./completeness.ts";
import type { Copier } from "./copier.ts";
import { ReplicationError } from "./errors.ts";
import { isGone, oldHolders } from "./old-holders.ts";
import { groupPartitions, inCopyOrder, partitionsPerTurn } from "./partition-groups.ts";
import { partitionPages, partitionsPerPage } from "./partition-pages.ts";
import type { ReplicaServer } from "./replica-server.ts";
import { retentionOf } from "./retention.ts";
import type { RingView } from "./ring-view.ts";
import type { Rings } from "./rings.ts";
import { Placement, Topology } from "./topology.ts";

/** Proposes a command to the cluster. Rejects if it was not committed, or if the outcome is unknown. */
export type Propose = (command: ClusterCommand) => Promise<void>;

/** Checks the old holders after their data has been copied, and before the new ring may take effect. */
export interface HandOverAudit {
  /** @returns the holders that could not be asked, and those that have lost samples */
  checkChange(
    rings: Rings,
  ): Promise<{ readonly silent: readonly string[]; readonly damaged: readonly string[] }>;
}

export interface HandOverDeps {
  readonly nodeId: string;
  readonly book: RingView;
  readonly server: ReplicaServer;
  readonly copier: Copier;
  readonly propose: Propose;
  /** Records what the ring change loses. Without it, damage in the old holders is not considered. */
  readonly audit?: HandOverAudit | undefined;
  readonly clock: Clock;
  /** The cluster's time, in milliseconds since the Unix epoch. */
  readonly clusterTimeMs: () => number;
  /** Yields to the event loop while many partitions are sorted. */
  readonly breathe?: () => Promise<void>;
}

export interface HandOverOptions {
  /** Data older than this is not copied, in milliseconds. By default everything is copied. */
  readonly retentionMs?: number | (() => number);
  /** Partitions listed in one message. Default 16,384. */
  readonly pageSize?: number;
  /** Maximum partitions in one request. Default 64. */
  readonly groupMax?: number;
  /** Groups of partitions that are copied concurrently, to keep both disks and peers busy. Default 4. */
  readonly groupsAtOnce?: number;
}

interface HeldByOthers extends Partition {
  readonly holders: string[];
}

/** Progress that is kept between attempts under one epoch. If each attempt started over, a large copy might never finish. */
interface EpochWork {
  readonly epoch: number;
  readonly beganMs: number;
  /** The partitions that move to this broker, by source. The lists stay valid, because later writes already go to the new owners. */
  readonly listed: Map<string, Partition[]>;
  /** The completed copies, keyed by source and partition. */
  readonly copied: Set<string>;
  bytes: number;
}

/** The state of a hand-over, as seen from one broker. */
export type HandOverStep =
  /** No ring change is pending. */
  | "none"
  /** This broker has done its part, or has to wait for others. */
  | "waiting"
  /** This broker has reported that no write under the old ring is in flight. */
  | "drained"
  /** This broker has reported that it has copied all data that it owns under the new ring. */
  | "copied";

/** The progress of one broker's copying. */
export interface HandOverProgress {
  readonly epoch: number;
  readonly partitions: number;
  /** Partitions to be copied, counted once for each holder. */
  readonly partitionsTotal: number;
  readonly bytes: number;
  readonly bytesPerSecond: number;
  /** The remaining time, estimated from the rate so far. It is undefined until a partition has been copied. */
  readonly leftMs: number | undefined;
  /** Sources that do not respond. Copying continues without a minority of them, and waits if more are absent. */
  readonly absent: readonly string[];
}

/**
 * Performs one broker's part of a hand-over, which moves data after a ring change (R24). Raft records the steps in `RingChange`.
 *
 *     pending epoch → each source: refuse older epochs, drain, `drained`
 *                   → each target: for all old holders: manifest, fetch what is lacking, receipts; `copied`
 *                   → in force → each old holder: see PartitionHandoff
 *
 * All durable state is in Raft and in the stores, so {@link step} resumes after any crash. If the change is aborted, the old ring
 * gets a new epoch, and partition handoff returns the data that was written under the pending ring to its owners.
 */
export class HandOver {
  readonly #deps: HandOverDeps;
  readonly #retentionMs: () => number;
  readonly #pageSize: number;
  readonly #groupMax: number;
  readonly #groupsAtOnce: number;
  #running: Promise<HandOverStep> | undefined;
  #progress: HandOverProgress | undefined;
  #work: EpochWork | undefined;

  constructor(deps: HandOverDeps, options: HandOverOptions = {}) {
    this.#deps = deps;
    this.#retentionMs = retentionOf(options);
    this.#pageSize = options.pageSize ?? partitionsPerPage;
    this.#groupMax = options.groupMax ?? 64;
    this.#groupsAtOnce = options.groupsAtOnce ?? 4;
  }

  /** The progress of this broker's current or most recent copy. */
  get progress(): HandOverProgress | undefined {
    return this.#progress;
  }

  /**
   * Performs this broker's next step, if there is one. Call it when the cluster state changes and about once a second, also after
   * a failure. Concurrent calls share one run.
   *
   * @throws {ReplicationError} if a step failed; data that was already copied is kept
   */
  step(signal?: AbortSignal): Promise<HandOverStep> {
    this.#running ??= this.#step(signal).finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  async #step(signal: AbortSignal | undefined): Promise<HandOverStep> {
    const { book, nodeId, server, propose } = this.#deps;
    const { rings } = book;
    const { change } = rings;
    if (change === undefined) return "none";
    const { epoch } = change.ring;
    if (change.undrained.includes(nodeId)) {
      await server.drained(epoch);
      await propose({ kind: "drained", epoch, nodeId, atMs: this.#deps.clusterTimeMs() });
      return "drained";
    }
    if (change.undrained.length > 0 || !change.uncopied.includes(nodeId)) return "waiting";
    const { partitions, bytes } = await this.#copy(rings, change, signal);
    await propose({ kind: "copied", epoch, nodeId, partitions, bytes, atMs: this.#deps.clusterTimeMs() });
    this.#work = undefined;
    return "copied";
  }

  /** Copies the partitions that move to this broker from every member that may hold them. */
  async #copy(rings: Rings, change: RingChange, signal: AbortSignal | undefined): Promise<HandOverProgress> {
    const { copier, clock } = this.#deps;
    const { epoch } = change.ring;
    const absent = new Set<string>();
    if (this.#work?.epoch !== epoch)
      this.#work = { epoch, beganMs: clock.now(), listed: new Map(), copied: new Set(), bytes: 0 };
    const work = this.#work;
    const found = await this.#find(rings, change, absent, work);
    let partitions = work.copied.size;
    const partitionsTotal = found.reduce((sum, { holders }) => sum + holders.length, partitions);
    const note = (): HandOverProgress => {
      const { beganMs, bytes } = work;
      const elapsedMs = clock.now() - beganMs;
      const leftMs = partitions === 0 ? undefined : (elapsedMs / partitions) * (partitionsTotal - partitions);
      const bytesPerSecond = elapsedMs === 0 ? 0 : (bytes / elapsedMs) * 1_000;
      const counts = { partitions, partitionsTotal, bytes, bytesPerSecond };
      this.#progress = { epoch, ...counts, leftMs, absent: [...absent] };
      return this.#progress;
    };
    note();
    const groups = groupPartitions(found, ({ holders }) => holders, this.#groupMax);
    await atOnce(this.#groupsAtOnce, groups, async ({ nodeIds: holders, partitions: group }) => {
      if (holders.every((holder) => absent.has(holder))) return;
      const parts = await copier.own(group);
      // Holders are asked one after another, so that no piece is transferred twice.
      for (const holder of holders) {
        if (absent.has(holder)) continue;
        try {
          for await (const copied of copier.pull(holder, parts, { epoch, signal })) {
            partitions += copied.partitions;
            work.bytes += copied.bytes;
            note();
          }
          for (const partition of group) work.copied.add(nameOf(holder, partition));
        } catch (error) {
          if (endsAttempt(error)) throw error;
          absent.add(holder);
        }
      }
    });
    // Copying may have made a holder find damage, so this comes last.
    const { silent = [], damaged = [] } = (await this.#deps.audit?.checkChange(rings)) ?? {};
    for (const holder of silent) absent.add(holder);
    const awaited = [...absent].filter((holder) => !isGone(rings, change, holder));
    if (awaited.length === 0) return note();
    // While fewer holders than a write quorum are missing, every acknowledged fragment is on a holder that responded (R23).
    // Removed and damaged members count as missing too, because the only other copy of their data may be on an absent member.
    const gone = [...oldHolders(rings)].filter((holder) => isGone(rings, change, holder));
    const quorum = Math.min(...[rings, ...rings.past].map(({ ring }) => new Placement(ring).quorumMin));
    if (new Set([...awaited, ...damaged]).size + gone.length < quorum) return note();
    if (areInCoveredZone(new Topology(rings).allHolders(), [...awaited, ...damaged, ...gone])) return note();
    throw new ReplicationError(
      "REPLICATION_PEER_SILENT",
      `too many of the members that hold the data do not answer: ${awaited.join(", ")}`,
    );
  }

  /** Lists the partitions that still have to be copied, with their holders. Adds holders that do not respond to `absent`. */
  async #find(
    rings: Rings,
    change: RingChange,
    absent: Set<string>,
    { listed, copied }: EpochWork,
  ): Promise<HeldByOthers[]> {
    const found = new Map<string, HeldByOthers>();
    for (const holder of oldHolders(rings)) {
      if (holder === this.#deps.nodeId) continue;
      // An abort sets a member to `joining` whether it was dead or leaving, so only a request shows whether it is alive.
      if (isGone(rings, change, holder) && rings.members.get(holder)?.state !== "joining") continue;
      try {
        if (!listed.has(holder)) listed.set(holder, await this.#moving(holder, rings, change));
        await this.#addUncopied(found, holder, listed.get(holder)!, copied);
      } catch (error) {
        if (endsAttempt(error)) throw error;
        absent.add(holder);
      }
    }
    return await inCopyOrder(found.values(), this.#deps.breathe);
  }

  async #addUncopied(
    found: Map<string, HeldByOthers>,
    holder: string,
    partitions: readonly Partition[],
    copied: ReadonlySet<string>,
  ): Promise<void> {
    for (const [index, { hostId, blockStartMs }] of partitions.entries()) {
      if ((index + 1) % partitionsPerTurn === 0) await this.#deps.breathe?.();
      if (copied.has(nameOf(holder, { hostId, blockStartMs }))) continue;
      const name = `${hostId}/${blockStartMs}`;
      const known = found.get(name);
      if (known === undefined) found.set(name, { hostId, blockStartMs, holders: [holder] });
      else known.holders.push(holder);
    }
  }

  /** Lists the partitions of a source that change owners and that this broker owns under the new ring. */
  async #moving(source: string, rings: Rings, change: RingChange): Promise<Partition[]> {
    const { copier, nodeId, clusterTimeMs, breathe } = this.#deps;
    const placements = [new Placement(rings.ring), new Placement(change.ring)];
    const request = {
      epoch: change.ring.epoch,
      owner: nodeId,
      keptFromMs: clusterTimeMs() - this.#retentionMs(),
      limit: this.#pageSize,
    };
    const moving: Partition[] = [];
    for await (const page of partitionPages(copier, source, request)) {
      for (const [index, partition] of page.entries()) {
        if ((index + 1) % partitionsPerTurn === 0) await breathe?.();
        const [before, after] = placements.map((one) =>
          one.owners(partition.hostId, partition.blockStartMs).sort().join(),
        );
        if (before !== after) moving.push(partition);
      }
    }
    return moving;
  }
}

function nameOf(holder: string, { hostId, blockStartMs }: Partition): string {
  return `${holder}/${hostId}/${blockStartMs}`;
}

/** Whether an error ends this attempt (a new epoch, an abort or a local failure), rather than marking one source as absent. */
function endsAttempt(error: unknown): boolean {
  return !(error instanceof ReplicationError) || error.code === "REPLICATION_WRONG_EPOCH";
}
