import { blockMs, type Partition, type TimeRange } from "@mon/store";
import { partitionChecksum } from "./checksum.ts";
import type { Copier, CopyOptions } from "./copier.ts";
import { ReplicationError } from "./errors.ts";
import { groupPartitions, inCopyOrder } from "./partition-groups.ts";
import type { ReplicaStore } from "./replica-store.ts";
import { retentionOf } from "./retention.ts";
import type { RingView } from "./ring-view.ts";

export interface RepairDeps {
  readonly nodeId: string;
  readonly store: ReplicaStore;
  readonly book: RingView;
  readonly copier: Copier;
  /** The cluster's time, in milliseconds since the Unix epoch. */
  readonly clusterTimeMs: () => number;
  /** Lets the event loop run while checksums are computed. Without it only promises are served. */
  readonly breathe?: () => Promise<void>;
}

export interface RepairOptions {
  /** What is older than this is not brought back, in milliseconds. Default: nothing is too old. */
  readonly retentionMs?: number | (() => number);
  /** How long after its end a block counts as closed, in milliseconds. Default 600,000: open ones always differ. */
  readonly closedAfterMs?: number;
  /** Partitions compared in one message. Default 20: their checksums are computed for it. */
  readonly pageSize?: number;
}

/** What a round of repair did. */
export interface RepairResult {
  readonly compared: number;
  /** Partitions that differed. */
  readonly differed: number;
  /** Pieces that were copied here. */
  readonly pieces: number;
  readonly bytes: number;
  /** Members that could not be compared with, and why. */
  readonly absent: readonly string[];
}

/** An attempt to replace a damaged part of the store. It has succeeded when no member was absent. */
export interface Replacement extends RepairResult {
  readonly part: string;
}

type Totals = { -readonly [Key in keyof Omit<RepairResult, "absent">]: number } & { absent: string[] };

/** The partitions that start in a range, under an epoch. */
type Scope = TimeRange & CopyOptions;

/** Partitions that differ are copied when there are so many, so that those of one host can be read together. */
const differingMax = 16_384;

/**
 * Compares closed partitions with those of the other members, by checksums that do not depend on packing, and copies what is missing
 * here (R26). Each broker repairs only itself; when all have, the owners of a bucket have the same data.
 */
export class Repair {
  readonly #deps: RepairDeps;
  readonly #retentionMs: () => number;
  readonly #closedAfterMs: number;
  readonly #pageSize: number;

  constructor(deps: RepairDeps, options: RepairOptions = {}) {
    this.#deps = deps;
    this.#retentionMs = retentionOf(options);
    this.#closedAfterMs = options.closedAfterMs ?? 600_000;
    this.#pageSize = options.pageSize ?? 20;
  }

  /** Compares once with each member. Does nothing while a ring is pending: its hand-over copies. */
  async round(signal?: AbortSignal): Promise<RepairResult> {
    const { book, nodeId, clusterTimeMs } = this.#deps;
    const { rings, epoch } = book;
    if (rings.change !== undefined) return emptyResult();
    const others = rings.ring.members.map(({ id }) => id).filter((id) => id !== nodeId);
    const endMs = clusterTimeMs() - this.#closedAfterMs - blockMs;
    return await this.#compareAll(others, { epoch, startMs: Number.NEGATIVE_INFINITY, endMs, signal });
  }

  /**
   * Replaces the damaged parts of this broker's store by the copies of the other members. A part is discarded, and its loss no longer
   * named, only when all of them have been compared over its range and none has a loss there. Does nothing while a ring is pending, or
   * when there is only one copy.
   */
  async *replaceDamaged(signal?: AbortSignal): AsyncGenerator<Replacement> {
    const { book, nodeId, store } = this.#deps;
    const { rings, epoch, topology } = book;
    const { placements } = topology;
    if (rings.change !== undefined || placements.length === 0 || placements.some(({ copies }) => copies < 2))
      return;
    const others = topology.allHolders().nodeIds.filter((id) => id !== nodeId);
    for (const part of store.damagedParts?.() ?? []) {
      const scope = { epoch, ...part.range, signal };
      let result = { ...emptyResult(), absent: await this.#unreliable(others, scope) };
      if (result.absent.length === 0) {
        await part.salvage();
        result = await this.#compareAll(others, scope);
        // The comparison may have made a member find damage of its own.
        result.absent.push(...(await this.#unreliable(others, scope)));
      }
      if (result.absent.length === 0) await part.discard();
      yield { part: part.name, ...result };
    }
  }

  /** Names the members that may lack samples of some partitions, each with the reason. */
  async #unreliable(members: readonly string[], { epoch, startMs, endMs }: Scope): Promise<string[]> {
    const unknown = {
      status: "unavailable",
      epoch,
      reason: "cannot list its losses",
      retryDelayMs: 0,
    } as const;
    const reasons: string[] = [];
    for (const id of members) {
      await noteFailure(id, reasons, async () => {
        const losses = await this.#deps.copier.ask(
          id,
          async (peer) => (await peer.losses?.({ epoch })) ?? unknown,
        );
        if (losses.some((loss) => loss.startMs <= endMs && loss.endMs >= startMs))
          reasons.push(`${id}: has lost samples of the same time`);
      });
    }
    return reasons;
  }

  async #compareAll(members: readonly string[], scope: Scope): Promise<Totals> {
    const total = emptyResult();
    for (const id of members) await noteFailure(id, total.absent, () => this.#compare(id, scope, total));
    return total;
  }

  async #compare(source: string, scope: Scope, total: Totals): Promise<void> {
    const { nodeId, store, copier, clusterTimeMs, breathe } = this.#deps;
    const request = {
      epoch: scope.epoch,
      owner: nodeId,
      keptFromMs: Math.max(clusterTimeMs() - this.#retentionMs(), scope.startMs + blockMs - 1),
      closedBeforeMs: scope.endMs + blockMs,
      limit: this.#pageSize,
    };
    const differing: Partition[] = [];
    // Any partition that is before the scope saves the source from walking through all earlier ones.
    let after = Number.isFinite(scope.startMs) ? { hostId: "0", blockStartMs: scope.startMs - 1 } : undefined;
    for (let isLast = false; !isLast; ) {
      const from = after === undefined ? {} : { after };
      const page = await copier.ask(source, (peer) => peer.partitions({ ...request, ...from }));
      for (const { hostId, blockStartMs, checksum } of page) {
        scope.signal?.throwIfAborted();
        const partition = { hostId, blockStartMs };
        total.compared++;
        if ((await partitionChecksum(store, partition, breathe)) !== checksum) differing.push(partition);
      }
      after = page.at(-1);
      isLast = page.length < this.#pageSize;
      if (isLast || differing.length >= differingMax)
        await this.#copy(source, differing.splice(0), scope, total);
    }
  }

  /** Copies what a source has of some partitions. A few that it cannot read do not keep the others from being copied. */
  async #copy(source: string, partitions: readonly Partition[], scope: Scope, total: Totals): Promise<void> {
    const { copier } = this.#deps;
    total.differed += partitions.length;
    for (const group of groupPartitions(inCopyOrder(partitions), () => [source], this.#pageSize)) {
      try {
        for await (const { pieces, bytes } of copier.pull(
          source,
          await copier.own(group.partitions),
          scope,
        )) {
          total.pieces += pieces;
          total.bytes += bytes;
        }
      } catch (error) {
        if (!(error instanceof ReplicationError && error.code === "REPLICATION_PEER_UNAVAILABLE"))
          throw error;
        const reason = `${source}: ${error.message}`;
        if (!total.absent.includes(reason)) total.absent.push(reason);
      }
    }
  }
}

function emptyResult(): Totals {
  return { compared: 0, differed: 0, pieces: 0, bytes: 0, absent: [] };
}

/** Runs calls to a member, and adds their failure to a list. */
async function noteFailure(nodeId: string, reasons: string[], calls: () => Promise<void>): Promise<void> {
  try {
    await calls();
  } catch (error) {
    if (!(error instanceof ReplicationError)) throw error;
    reasons.push(`${nodeId}: ${error.message}`);
  }
}
