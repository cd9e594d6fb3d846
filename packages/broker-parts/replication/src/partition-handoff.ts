import { type Clock, sleep } from "@mon/base/internal";
import { blockMs, type Partition, StoreError } from "@mon/store";
import { atOnce } from "./at-once.ts";
import type { Copier, CopyOptions } from "./copier.ts";
import { ReplicationError } from "./errors.ts";
import { ForeignPartitions } from "./foreign-partitions.ts";
import type { Propose } from "./hand-over.ts";
import { inCopyOrder } from "./partition-groups.ts";
import type { NamedPart } from "./peer.ts";
import { type ReadPart, readParts } from "./read-parts.ts";
import type { ReplicaServer } from "./replica-server.ts";
import type { ReplicaStore } from "./replica-store.ts";
import { retentionOf } from "./retention.ts";
import type { RingView } from "./ring-view.ts";
import type { Rings } from "./rings.ts";
import type { Topology } from "./topology.ts";

export interface PartitionHandoffDeps {
  readonly nodeId: string;
  readonly store: ReplicaStore;
  readonly book: RingView;
  readonly server: ReplicaServer;
  /** It must be told of every write. Without it, each sweep visits all partitions. */
  readonly foreign?: ForeignPartitions | undefined;
  readonly copier: Copier;
  /** Whether another member answers heartbeats. A sweep keeps the partitions of a silent owner without reading them. */
  readonly isHeard?: ((nodeId: string) => boolean) | undefined;
  readonly propose: Propose;
  readonly clock: Clock;
  /** The cluster's time, in milliseconds since the Unix epoch. */
  readonly clusterTimeMs: () => number;
  /** Yields to the event loop while many partitions are sorted. */
  readonly breathe?: () => Promise<void>;
}

export interface PartitionHandoffOptions {
  /** Data older than this is left to the store's retention, in milliseconds. By default everything is handed off. */
  readonly retentionMs?: number | (() => number);
  /**
   * The delay between the last receipt and the local removal, in milliseconds. Default 10,000. It must exceed the read timeout.
   * Otherwise a read could ask the new holder before the copy arrives and this broker after the removal, and miss the data.
   */
  readonly graceMs?: number;
  /** Maximum partitions that share one grace period. The next ones are sent meanwhile. Default 1,000. */
  readonly partitionsMax?: number;
  /** Maximum partitions that are offered to an owner in one request, or removed together. Default 64. */
  readonly groupMax?: number;
  /** Owners that get partitions concurrently. Default 2. */
  readonly ownersAtOnce?: number;
}

/** What a sweep did. */
export interface SweepResult {
  /** The number of partitions whose pieces were removed locally. */
  readonly partitions: number;
  /** The number of pieces that were removed locally. */
  readonly pieces: number;
  /** Partitions that this broker does not own and still keeps. */
  readonly kept: number;
  /** Up to ten human-readable reasons why partitions were kept. */
  readonly reasons: readonly string[];
}

const reasonsMax = 10;
/** A substitute's data is usually handed off within this time, even under overload. */
const recentMs = 900_000;
/** A sweep stops sending while this many pieces wait for their removal. The name of each takes about 100 bytes. */
const waitingPiecesMax = 50_000;

type Totals = { -readonly [Key in keyof Omit<SweepResult, "reasons">]: number } & { reasons: string[] };

interface Offer extends CopyOptions {
  readonly isUnique: (part: ReadPart) => boolean;
  /** Called with the reason why partitions must stay here. @throws an error that is neither the store's nor a peer's */
  readonly keep: (error: unknown, ...partitions: Partition[]) => void;
}

/** Parts that all owners have acknowledged, and the end of their grace period. */
interface Delivery {
  readonly parts: readonly NamedPart[];
  readonly pieces: number;
  readonly dueMs: number;
}

/**
 * Moves partitions that this broker holds but does not own to their owners under the current ring (R25). It lists the pieces,
 * sends each owner those that it lacks, waits for a grace period, and removes exactly the listed pieces. This is needed after a
 * ring change, on members that accepted writes for an absent owner (hinted handoff), and on a returning broker before it serves.
 *
 * When a sweep leaves no data that readers could find only through a past ring, the broker proposes `cleared`. Once all members
 * have done so, readers forget that ring.
 */
export class PartitionHandoff {
  readonly #deps: PartitionHandoffDeps;
  readonly #retentionMs: () => number;
  readonly #graceMs: number;
  readonly #partitionsMax: number;
  readonly #groupMax: number;
  readonly #ownersAtOnce: number;
  #running: Promise<SweepResult> | undefined;

  constructor(deps: PartitionHandoffDeps, options: PartitionHandoffOptions = {}) {
    this.#deps = deps;
    this.#retentionMs = retentionOf(options);
    this.#graceMs = options.graceMs ?? 10_000;
    this.#partitionsMax = options.partitionsMax ?? 1_000;
    this.#groupMax = options.groupMax ?? 64;
    this.#ownersAtOnce = options.ownersAtOnce ?? 2;
  }

  /**
   * Hands off all foreign partitions. Does nothing while a ring change is pending. Call it about once a minute, and when a hand-over
   * has ended. Concurrent calls share one run.
   *
   * @throws {ReplicationError} REPLICATION_NOT_COMMITTED if `cleared` was not committed; the next sweep proposes it again
   */
  sweep(signal?: AbortSignal): Promise<SweepResult> {
    this.#running ??= this.#sweep(signal).finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  /**
   * Runs the first half of a sweep: sends the owners what they lack, and removes nothing. A returning broker may serve
   * afterwards, because readers find its data at the owners, and also here until a sweep removes it.
   *
   * @param which - `hidden` leaves out what this broker holds as a substitute, because readers ask it for that anyway
   * @returns partitions that not all owners have acknowledged
   */
  async offer(signal?: AbortSignal, which: "all" | "hidden" = "all"): Promise<number> {
    const { topology, rings } = this.#deps.book;
    if (rings.change !== undefined) return 0;
    const foreign = await this.#foreign(topology);
    let kept = 0;
    for (let at = 0; at < foreign.length; at += this.#partitionsMax) {
      const part = foreign
        .slice(at, at + this.#partitionsMax)
        .filter((one) => which === "all" || this.#isHidden(one, topology));
      kept += (await this.#verifyAll(part, topology, { reasons: [] }, signal)).kept.length;
    }
    return kept;
  }

  /**
   * Sends the other owners of this broker's partitions the pieces that were written while they were down.
   *
   * @returns partitions that not all owners have
   */
  async share(partitions: readonly Partition[], signal?: AbortSignal): Promise<Partition[]> {
    const { topology, rings } = this.#deps.book;
    // While a ring change is pending, the hand-over does the copying.
    if (rings.change !== undefined) return [...partitions];
    return (await this.#verifyAll(partitions, topology, { reasons: [] }, signal)).kept;
  }

  /** Partitions that this broker holds and does not own. */
  async #foreign({ inForce }: Topology): Promise<Partition[]> {
    const { nodeId, store, clusterTimeMs, foreign = new ForeignPartitions(nodeId, store) } = this.#deps;
    // Without owners nothing can be acknowledged.
    if (inForce.copies === 0) return [];
    return await inCopyOrder(
      await foreign.list(inForce, clusterTimeMs() - this.#retentionMs()),
      this.#deps.breathe,
    );
  }

  /** Whether readers would not find this broker's copy of a partition without the past rings. */
  #isHidden({ hostId, blockStartMs }: Partition, { inForce, standInsMax }: Topology): boolean {
    return !inForce.candidates(hostId, blockStartMs, standInsMax).includes(this.#deps.nodeId);
  }

  async #sweep(signal: AbortSignal | undefined): Promise<SweepResult> {
    const { book, nodeId, store, server, clusterTimeMs, propose } = this.#deps;
    const { rings, topology } = book;
    const total: Totals = { partitions: 0, pieces: 0, kept: 0, reasons: [] };
    if (rings.change !== undefined || hasTooFewCopies(rings)) return total;
    await server.drained(topology.epoch);
    let isHidden = false;
    for await (const kept of this.#handOff(await this.#foreign(topology), topology, total, signal)) {
      total.kept += kept.length;
      isHidden ||= kept.some((partition) => this.#isHidden(partition, topology));
    }
    if (isHidden) return total;
    for (const { ring, uncleared } of rings.past) {
      if (!uncleared.includes(nodeId)) continue;
      // A broker that has left may be stopped now. What returned at a later start could undo the deletes that it has missed.
      await store.persistRemovals();
      await propose({ kind: "cleared", epoch: ring.epoch, nodeId, atMs: clusterTimeMs() });
    }
    return total;
  }

  /** Hands partitions to their owners and removes them locally. Yields the partitions that still have local data. */
  async *#handOff(
    partitions: readonly Partition[],
    topology: Topology,
    total: Totals,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<readonly Partition[]> {
    const { book, clock, clusterTimeMs, breathe, isHeard = () => true } = this.#deps;
    // Without a past ring, this broker holds these partitions as a substitute. It has only a part of a recent block, so its chunks
    // rarely match those of an owner. Asking would make the owner export its own partition for nothing.
    const isUnique = ({ hasChunks, partition }: ReadPart): boolean =>
      hasChunks &&
      book.rings.past.length === 0 &&
      partition.blockStartMs + blockMs + recentMs > clusterTimeMs();
    const waiting: Delivery[] = [];
    const mustRemove = (): boolean =>
      waiting.length > 0 &&
      (waiting[0]!.dueMs <= clock.now() ||
        waiting.reduce((sum, { pieces }) => sum + pieces, 0) > waitingPiecesMax);
    for (let at = 0; at < partitions.length; at += this.#partitionsMax) {
      const bySilentOwner = Map.groupBy(partitions.slice(at, at + this.#partitionsMax), (one) =>
        topology.inForce.owners(one.hostId, one.blockStartMs).find((id) => !isHeard(id)),
      );
      for (const [owner, kept] of bySilentOwner) {
        if (owner === undefined) continue;
        noteReason(total, `${owner} does not answer heartbeats`);
        yield kept;
      }
      const { verified, kept } = await this.#verifyAll(
        bySilentOwner.get(undefined) ?? [],
        topology,
        total,
        signal,
        isUnique,
      );
      yield kept;
      const pieces = verified.reduce((sum, { ids }) => sum + ids.length, 0);
      if (verified.length > 0) waiting.push({ parts: verified, pieces, dueMs: clock.now() + this.#graceMs });
      while (mustRemove()) yield await this.#remove(waiting.shift()!, topology, total, signal);
      await breathe?.();
    }
    for (const delivery of waiting) yield await this.#remove(delivery, topology, total, signal);
  }

  /** Waits for the end of the grace period, and removes the acknowledged pieces. @returns the partitions that still have local data */
  async #remove(
    { parts, dueMs }: Delivery,
    { epoch }: Topology,
    total: Totals,
    signal: AbortSignal | undefined,
  ): Promise<Partition[]> {
    const { book, store, clock } = this.#deps;
    if (dueMs > clock.now()) await sleep(clock, dueMs - clock.now(), signal);
    const kept: Partition[] = [];
    for (let at = 0; at < parts.length; at += this.#groupMax) {
      signal?.throwIfAborted();
      // The receipts came from the owners under this ring. Under a newer ring, readers may ask members that lack the data.
      if (book.epoch !== epoch) return [...kept, ...parts.slice(at).map(({ partition }) => partition)];
      const group = parts.slice(at, at + this.#groupMax);
      const removals = await book.underWay.run(epoch, () => store.removeParts(group));
      for (const [i, { removed, left }] of removals.entries()) {
        total.pieces += removed;
        total.partitions++;
        if (left > 0) kept.push(group[i]!.partition);
      }
    }
    return kept;
  }

  /** @param isUnique - whether the owners are unlikely to have the chunks of a part, which is then sent without asking */
  async #verifyAll(
    partitions: readonly Partition[],
    topology: Topology,
    total: { reasons: string[] },
    signal: AbortSignal | undefined,
    isUnique: (part: ReadPart) => boolean = () => false,
  ): Promise<{ verified: NamedPart[]; kept: Partition[] }> {
    const { nodeId, copier } = this.#deps;
    const named: NamedPart[] = [];
    const kept = new Set<Partition>();
    const keep: Offer["keep"] = (error, ...those) => {
      if (!(error instanceof ReplicationError || error instanceof StoreError)) throw error;
      noteReason(total, error.message);
      for (const partition of those) kept.add(partition);
    };
    const offer: Offer = { epoch: topology.epoch, signal, isUnique, keep };
    for await (const parts of readParts((one) => copier.read(one, offer), partitions, keep)) {
      const byOwner = new Map<string, ReadPart[]>();
      for (const part of parts) {
        const { partition, ids } = part;
        named.push({ partition, ids });
        for (const owner of topology.inForce.owners(partition.hostId, partition.blockStartMs)) {
          if (owner === nodeId) continue;
          if (byOwner.get(owner)?.push(part) === undefined) byOwner.set(owner, [part]);
        }
      }
      await atOnce(this.#ownersAtOnce, byOwner, async ([owner, owned]) => {
        for (let at = 0; at < owned.length; at += this.#groupMax)
          await this.#offerTo(owner, owned.slice(at, at + this.#groupMax), offer);
      });
    }
    return { verified: named.filter(({ partition }) => !kept.has(partition)), kept: [...kept] };
  }

  /** Sends an owner what it lacks. */
  async #offerTo(owner: string, parts: readonly ReadPart[], offer: Offer): Promise<void> {
    const { copier } = this.#deps;
    const { isUnique, keep } = offer;
    const [asked, unique] = [parts.filter((part) => !isUnique(part)), parts.filter(isUnique)];
    try {
      const receipts = await copier.receipts(owner, asked, offer);
      for (const { ids } of unique) receipts.push({ held: 0, sumHigh: 0, sumLow: 0, lacking: ids });
      const failures = await copier.give(owner, [...asked, ...unique], receipts, offer);
      for (const [{ partition }, error] of failures) keep(error, partition);
    } catch (error) {
      keep(error, ...parts.map(({ partition }) => partition));
    }
  }
}

function noteReason({ reasons }: Pick<Totals, "reasons">, reason: string): void {
  if (reasons.length < reasonsMax && !reasons.includes(reason)) reasons.push(reason);
}

/**
 * Whether the current ring has fewer copies than are configured and than its members could hold. This happens in a cluster of two
 * that was stored with version 1 of the cluster commands. Surplus copies are kept then, because the next ring needs them.
 */
function hasTooFewCopies({ ring, parameters }: Rings): boolean {
  const wanted = Math.min(parameters?.replicationFactor ?? 0, ring.members.length);
  return ring.parameters.replicationFactor < wanted;
}
