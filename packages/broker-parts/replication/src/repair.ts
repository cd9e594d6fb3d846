import { blockMs, type Partition, type TimeRange } from "@mon/store";
import type { DamagedPart } from "@mon/store/internal";
import { unknownChecksum } from "@mon/store/internal";
import { partitionChecksum, storedChecksums } from "./checksum.ts";
import { mayBeIncomplete } from "./completeness.ts";
import type { Copier, CopyOptions } from "./copier.ts";
import { ReplicationError } from "./errors.ts";
import type { HandOverAudit, Propose } from "./hand-over.ts";
import { hourChecksums } from "./hour-checksums.ts";
import { cursorAt } from "./partition-cursor.ts";
import { groupPartitions, inCopyOrder } from "./partition-groups.ts";
import { partitionPages, partitionsPerPage } from "./partition-pages.ts";
import type { ReplicaStore } from "./replica-store.ts";
import { retentionOf } from "./retention.ts";
import type { RingView } from "./ring-view.ts";
import type { Rings } from "./rings.ts";

/** What repair needs of the broker's loss records. */
export interface RepairAudit extends HandOverAudit {
  /** Returns why no member may have all samples of the partitions that start in a range. */
  lossesIn(range: TimeRange): Promise<readonly string[]>;
  /** Lists the holders that have lost samples, or could not be asked whether they have. */
  unreliableHolders(rings: Rings): Promise<readonly string[]>;
  /** Lists the stores that this broker has lost as a whole, as parts that other copies can replace. */
  formerStores(): readonly DamagedPart[];
  /** Called with the `lossId` of a part that has been replaced. */
  repaired(lossId: string): Promise<void>;
}

export interface RepairDeps {
  readonly nodeId: string;
  readonly store: ReplicaStore;
  readonly book: RingView;
  readonly copier: Copier;
  /** Without it, the current members are assumed to have had every sample. */
  readonly audit?: RepairAudit | undefined;
  /** The cluster's time, in milliseconds since the Unix epoch. */
  readonly clusterTimeMs: () => number;
  /** Yields to the event loop while checksums are computed. Without it, only microtasks run in between. */
  readonly breathe?: () => Promise<void>;
}

export interface RepairOptions {
  /** Data older than this is not repaired, in milliseconds. By default there is no age limit. */
  readonly retentionMs?: number | (() => number);
  /**
   * How long after its end a block counts as closed, in milliseconds. Default 600,000. Open blocks are skipped: their copies
   * always differ.
   */
  readonly closedAfterMs?: number;
  /** The most partitions that the peer decodes or sends for one request. Default 20. */
  readonly pageSize?: number;
}

/** What a round of repair did. */
export interface RepairResult {
  readonly compared: number;
  /** Partitions that differed. */
  readonly differed: number;
  /** The number of pieces that were copied to this broker. */
  readonly pieces: number;
  readonly bytes: number;
  /** The members with which the comparison failed, each with the reason. */
  readonly absent: readonly string[];
}

/** An attempt to replace a damaged part of the store. It has succeeded when no member was absent. */
export interface Replacement extends RepairResult {
  readonly part: string;
}

type Totals = { -readonly [Key in keyof Omit<RepairResult, "absent">]: number } & { absent: string[] };

/** Selects the partitions that start in a time range, and sets the epoch of the requests. */
type Scope = TimeRange & CopyOptions;

/** The peer first decodes one partition for a request, and twice as many while it replies within this many milliseconds. */
const pageMsMax = 1_000;
/** The last time that a `Date` can hold, in milliseconds since the Unix epoch. */
const instantMsMax = 8.64e15;

/**
 * Anti-entropy repair (R26). It compares closed partitions with those of the other members, by checksums that do not depend on
 * packing, and fetches what this broker lacks. It decodes only the partitions whose stored checksums differ. Each broker repairs
 * only itself. Once all have run, the owners of a bucket hold the same data.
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

  /** Compares once with each member. Does nothing while a ring change is pending, because the hand-over does the copying then. */
  async round(signal?: AbortSignal): Promise<RepairResult> {
    const { book, nodeId, clusterTimeMs } = this.#deps;
    const { rings, epoch } = book;
    if (rings.change !== undefined) return emptyResult();
    const others = rings.ring.members.map(({ id }) => id).filter((id) => id !== nodeId);
    const endMs = clusterTimeMs() - this.#closedAfterMs - blockMs;
    const total = emptyResult();
    for (const id of others) await this.#repairFrom(id, { epoch, endMs, signal }, total);
    return total;
  }

  /**
   * If the ring waits for this broker's confirmation, fetches all that it lacks, also of open blocks, and proposes `confirmed`. Samples
   * from before the zone quorum may be in one zone only. Once every owner has them, they are in three.
   *
   * @returns undefined if nothing was confirmed; call it again later
   * @throws {ReplicationError} REPLICATION_NOT_COMMITTED
   */
  async confirm(propose: Propose, signal?: AbortSignal): Promise<RepairResult | undefined> {
    const { book, nodeId, audit, clusterTimeMs } = this.#deps;
    const { rings, epoch, topology } = book;
    if (rings.change !== undefined || rings.ring.unconfirmed?.includes(nodeId) !== true) return undefined;
    const holders = topology.allHolders();
    const absent: string[] = [];
    const lacksSources = async (): Promise<boolean> =>
      mayBeIncomplete(holders, [...absent, ...((await audit?.unreliableHolders(rings)) ?? [])]);
    if (await lacksSources()) return undefined;
    const total = emptyResult();
    for (const id of holders.nodeIds) {
      if (id === nodeId || (await this.#repairFrom(id, { epoch, endMs: instantMsMax, signal }, total)))
        continue;
      // Only members that have left may be absent, because they may never return.
      if (rings.ring.members.some((member) => member.id === id)) return undefined;
      absent.push(id);
    }
    // The comparison may have made a holder find damage.
    if (await lacksSources()) return undefined;
    await propose({ kind: "confirmed", epoch, nodeId, atMs: clusterTimeMs() });
    return total;
  }

  /** Fetches all that another member has and this broker lacks, also of open blocks. @returns whether nothing failed */
  catchUp(source: string, signal?: AbortSignal): Promise<boolean> {
    const scope = { epoch: this.#deps.book.epoch, endMs: instantMsMax, signal };
    return this.#repairFrom(source, scope, emptyResult());
  }

  /** Fetches what a source has and this broker lacks, from the start of the retention period. @returns whether nothing failed */
  async #repairFrom(source: string, until: Omit<Scope, "startMs">, total: Totals): Promise<boolean> {
    const scope = { ...until, startMs: this.#deps.clusterTimeMs() - this.#retentionMs() - blockMs + 1 };
    const failures = total.absent.length;
    await noteFailure(source, total.absent, async () => {
      for (const range of await this.#differingRanges(source, scope, total))
        await this.#compare(source, { ...scope, ...range }, total);
    });
    return total.absent.length === failures;
  }

  /**
   * Replaces the damaged parts of the local store with the copies of other members. A part is discarded, and no longer reported
   * as lost, only after its range has been compared with every member and none has a loss there. Nothing is replaced while a ring
   * change is pending, when there is only one copy, or when the samples are recorded as lost.
   */
  async *replaceDamaged(signal?: AbortSignal): AsyncGenerator<Replacement> {
    const { book, nodeId, store, audit } = this.#deps;
    const { rings, epoch, topology } = book;
    const { placements } = topology;
    const parts = [...store.damagedParts(), ...(audit?.formerStores() ?? [])];
    if (rings.change !== undefined && audit !== undefined && parts.length > 0) {
      // A damaged partition cannot be pulled, so the hand-over would wait forever for the readable rest.
      await audit.checkChange(rings);
      for (const part of parts) await part.salvage();
    }
    if (rings.change !== undefined || placements.length === 0 || placements.some(({ copies }) => copies < 2))
      return;
    const others = topology.allHolders().nodeIds.filter((id) => id !== nodeId);
    for (const part of parts) {
      const scope = { epoch, ...part.range, signal };
      let result = { ...emptyResult(), absent: await this.#unreliable(others, scope) };
      if (result.absent.length === 0) {
        await part.salvage();
        result = await this.#compareAll(others, scope);
        // The comparison may have made a member find damage of its own.
        result.absent.push(...(await this.#unreliable(others, scope)));
      }
      if (result.absent.length === 0) {
        await part.discard();
        if (part.lossId !== undefined) await audit?.repaired(part.lossId);
      }
      yield { part: part.name, ...result };
    }
  }

  /** Lists the members that may lack samples in the scope, each with the reason. */
  async #unreliable(members: readonly string[], { epoch, startMs, endMs }: Scope): Promise<string[]> {
    const reasons = [...((await this.#deps.audit?.lossesIn({ startMs, endMs })) ?? [])];
    for (const id of members) {
      await noteFailure(id, reasons, async () => {
        const losses = await this.#deps.copier.ask(id, (peer) => peer.losses({ epoch }));
        if (losses.some((loss) => loss.startMs <= endMs && loss.endMs >= startMs))
          reasons.push(`${id}: has lost samples of the same time`);
      });
    }
    return reasons;
  }

  /** Compares one stored checksum for each hour. @returns the ranges whose partitions have to be compared one by one */
  async #differingRanges(
    source: string,
    { epoch, signal, ...whole }: Scope,
    total: Totals,
  ): Promise<TimeRange[]> {
    const { nodeId, store, copier, book, breathe } = this.#deps;
    const { forWrites } = book.topology;
    const ranges: TimeRange[] = [];
    for (let { startMs } = whole; ; ) {
      const request = { epoch, owner: nodeId, startMs, endMs: whole.endMs };
      const hours = await copier.ask(source, (peer) => peer.hourChecksums(request));
      if (hours === undefined) return [whole];
      if (hours.length === 0) return ranges;
      const differing = new Map(hours.map(([hourMs, checksum]) => [hourMs, checksum]));
      const endMs = Math.min(hours.at(-1)![0] + blockMs - 1, whole.endMs);
      const isShared = ({ hostId, blockStartMs }: Partition): boolean => {
        const owners = forWrites.owners(hostId, blockStartMs);
        return owners.includes(nodeId) && owners.includes(source);
      };
      for await (const [hourMs, checksum, partitions = 0] of hourChecksums(
        store,
        { startMs, endMs },
        isShared,
      )) {
        signal?.throwIfAborted();
        if (checksum !== unknownChecksum && checksum === differing.get(hourMs)) {
          differing.delete(hourMs);
          total.compared += partitions;
        }
        await breathe?.();
      }
      for (const hourMs of differing.keys()) {
        const firstMs = ranges.at(-1)?.endMs === hourMs - 1 ? ranges.pop()!.startMs : hourMs;
        ranges.push({ startMs: firstMs, endMs: Math.min(hourMs + blockMs - 1, endMs) });
      }
      startMs = endMs + 1;
    }
  }

  async #compareAll(members: readonly string[], scope: Scope): Promise<Totals> {
    const total = emptyResult();
    for (const id of members) await noteFailure(id, total.absent, () => this.#compare(id, scope, total));
    return total;
  }

  async #compare(source: string, scope: Scope, total: Totals): Promise<void> {
    const { nodeId, copier, clusterTimeMs } = this.#deps;
    const after = cursorAt(scope.startMs);
    const request = {
      epoch: scope.epoch,
      owner: nodeId,
      keptFromMs: Math.max(clusterTimeMs() - this.#retentionMs(), scope.startMs + blockMs - 1),
      ...(after && { after }),
      limit: partitionsPerPage,
    };
    for await (const page of partitionPages(copier, source, request)) {
      const partitions = page.filter(({ blockStartMs }) => blockStartMs <= scope.endMs);
      total.compared += partitions.length;
      await this.#copy(source, await this.#differing(source, partitions, scope), scope, total);
      if (partitions.length < page.length) return;
    }
  }

  /** Returns the partitions whose samples differ. For a source that lists no checksums, only the manifests of a copy can tell. */
  async #differing(
    source: string,
    partitions: readonly Partition[],
    { epoch, signal }: Scope,
  ): Promise<readonly Partition[]> {
    const { store, copier, clusterTimeMs, breathe } = this.#deps;
    const ask = (some: readonly Partition[], isFolded: boolean): Promise<readonly bigint[] | undefined> =>
      copier.ask(source, (peer) => peer.checksums({ epoch, partitions: some, isFolded }));
    const stored = partitions.length === 0 ? undefined : await ask(partitions, false);
    if (stored === undefined) return partitions;
    const own = await storedChecksums(store, partitions);
    const doubtful = partitions.filter((_, i) => own[i] === unknownChecksum || own[i] !== stored[i]);
    const differing: Partition[] = [];
    for (let at = 0, limit = 1; at < doubtful.length; ) {
      const some = doubtful.slice(at, at + limit);
      const askedMs = clusterTimeMs();
      const folded = await ask(some, true);
      limit = clusterTimeMs() - askedMs > pageMsMax ? 1 : Math.min(2 * limit, this.#pageSize);
      at += some.length;
      for (const [i, partition] of some.entries()) {
        signal?.throwIfAborted();
        const checksum = BigInt(`0x${await partitionChecksum(store, partition, breathe)}`);
        if (checksum !== folded?.[i]) differing.push(partition);
      }
    }
    return differing;
  }

  /** Copies partitions from a source. If the source cannot read one group of them, the other groups are still copied. */
  async #copy(source: string, partitions: readonly Partition[], scope: Scope, total: Totals): Promise<void> {
    const { copier } = this.#deps;
    total.differed += partitions.length;
    for (const group of groupPartitions(await inCopyOrder(partitions), () => [source], this.#pageSize)) {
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

/** Runs calls to a member, and adds a failure to `reasons` instead of throwing it. */
async function noteFailure(nodeId: string, reasons: string[], calls: () => Promise<void>): Promise<void> {
  try {
    await calls();
  } catch (error) {
    if (!(error instanceof ReplicationError)) throw error;
    reasons.push(`${nodeId}: ${error.message}`);
  }
}
