import { blockMs, type HostRuns, type SampleSelector } from "@mon/store";
import { HeldMemory, isInSubset } from "@mon/store/internal";
import type { CopyDivision } from "../shares/copy-shares.ts";
import { firstMismatch } from "./block-digests.ts";
import { CopyJoiner } from "./copy-joiner.ts";
import { ReaderMemory } from "./reader-memory.ts";
import { type RoundOptions, ScanRound } from "./scan-round.ts";
import type { Complain } from "./union-catalogue.ts";
import type { UnionReaderDeps } from "./union-reader-deps.ts";

export interface UnionReaderOptions {
  /** How long to wait for a member, in milliseconds. Default 5,000. */
  readonly timeoutMs?: number;
  /**
   * The samples that a member sends of one host, above which a scan with `splitsHosts` reads the host in shards. Default 2,097,152,
   * which is up to 32 MiB.
   */
  readonly batchSamples?: number;
  /** Maximum attempts when the epoch changes during a read, or a member that was dropped is needed again. Default 3. */
  readonly roundsMax?: number;
  /**
   * Returns the start of the retention period, in milliseconds since the Unix epoch. Members are not asked for older data, so an
   * unbounded range costs no more than the retention period. By default the range is used as given.
   */
  readonly keptFromMs?: () => number;
  /**
   * Lets a {@link UnionReader.scan} fetch identical copies from only one owner. `nodeId` is this broker, and `beforeMs` returns
   * the Unix time in milliseconds before which writes are unlikely to be in flight. By default every member sends all its
   * samples.
   */
  readonly equalCopies?: {
    readonly nodeId: string;
    readonly beforeMs: () => number;
    /** Returns the members that are known not to respond, so that the first round does not rely on them. */
    readonly absentIds?: () => readonly string[];
  };
}

/** A result of a scan. */
export interface UnionRuns extends HostRuns {
  /** Announces that a host is read in this many shards. The result has no runs, and no shard has been read yet. */
  readonly shards?: number | undefined;
}

/** The times that a `Date` can hold, in milliseconds to either side of the epoch. */
const instantMsMax = 8.64e15;

/** After this many digest mismatches in a scan, the next one makes all members send everything. */
const mismatchesMax = 2;
/** The approximate memory of a joined run, without its samples. */
const joinedRunBytes = 250;

const noIds: readonly string[] = [];

/** What all rounds of one scan share. */
interface ScanContext {
  readonly complain: Complain;
  readonly breathe: () => Promise<void>;
  readonly memory: ReaderMemory | undefined;
  /** The members that have failed, with the reason. They are not waited for again, unless the others no longer suffice. */
  readonly failures: Map<string, string>;
}

/**
 * Reads from all members that may hold data, and merges their copies (R23). A result is complete if fewer members than a write
 * quorum are absent, or only members of one covered zone, because every acknowledged fragment is then on a member that replied.
 * Otherwise the absent members are named.
 */
export class UnionReader {
  readonly #deps: UnionReaderDeps;
  readonly #options: Required<Pick<UnionReaderOptions, "timeoutMs" | "roundsMax" | "keptFromMs">>;
  readonly #hostSamplesMax: number;
  readonly #equalCopies: UnionReaderOptions["equalCopies"];

  constructor(deps: UnionReaderDeps, options: UnionReaderOptions = {}) {
    this.#deps = deps;
    this.#options = {
      timeoutMs: options.timeoutMs ?? 5_000,
      roundsMax: options.roundsMax ?? 3,
      keptFromMs: options.keptFromMs ?? (() => Number.NEGATIVE_INFINITY),
    };
    this.#hostSamplesMax = options.batchSamples ?? 2_097_152;
    this.#equalCopies = options.equalCopies;
  }

  /**
   * Implements `Querier.select` for a cluster, with one streaming call to each member.
   *
   * @param complain - called as soon as too many members have not answered or have lost something
   * @param breathe - yields to the event loop
   */
  async *scan(
    selector: SampleSelector,
    complain: Complain,
    breathe: () => Promise<void>,
  ): AsyncGenerator<UnionRuns> {
    const startMs = Math.ceil(Math.max(selector.range.startMs, this.#options.keptFromMs(), -instantMsMax));
    const endMs = Math.floor(Math.min(selector.range.endMs, instantMsMax));
    if (!(startMs <= endMs) || selector.hostIds?.length === 0) return;
    const reported = new Set<string>();
    const complainOnce: Complain = (reasons) => {
      const unreported = reasons.filter((reason) => !reported.has(reason));
      for (const reason of unreported) reported.add(reason);
      if (unreported.length > 0) complain(unreported);
    };
    const memory = selector.memory && new ReaderMemory(selector.memory);
    const kept = { ...selector, range: { startMs, endMs }, ...(memory && { memory }) };
    const context = { complain: complainOnce, breathe, memory, failures: new Map() };
    yield* this.#merge(kept, context, await this.#divide(kept));
  }

  /** Checksums do not cover flags, and members reduce only the blocks that have a digest. */
  async #divide(selector: SampleSelector): Promise<CopyDivision | undefined> {
    if (selector.withFlags || selector.reduction !== undefined) return undefined;
    const division = await this.#deps.divide?.(selector);
    const complete = [...(division?.byMember.values() ?? [])].reduce((sum, { length }) => sum + length, 0);
    return division !== undefined && complete > division.differing.length ? division : undefined;
  }

  /**
   * Merges the members' streams by host id. At first, only one owner sends the samples of a block, and the others send a digest. If
   * the digests differ or the ring changes, a new round begins and skips the hosts that were already yielded. After a digest mismatch,
   * the next owner replaces a member that has failed. If none has, all members send their samples from that block on, unreduced.
   *
   * @param division - a first round reads each host from the member that it names, until anything goes wrong
   */
  async *#merge(
    selector: SampleSelector,
    context: ScanContext,
    division?: CopyDivision,
  ): AsyncGenerator<UnionRuns> {
    const { complain, failures } = context;
    const joiner = new CopyJoiner(context.breathe);
    using held = new HeldMemory(context.memory);
    let options = this.#firstRound(selector);
    if (division !== undefined) options = { ...options, digests: undefined, division };
    let roundsLeft = this.#options.roundsMax;
    let mismatches = 0;
    let lastHostId = "";
    for (;;) {
      using round = new ScanRound(this.#deps, selector, options, failures);
      for (let isFirst = true; ; isFirst = false) {
        const hasNews = isFirst || round.needsBatch;
        const droppedIds = hasNews ? [...failures.keys()] : noIds;
        while (round.needsBatch) await round.fill();
        // Once a member has sent a batch, its store cannot be reopened without ending its scan.
        const isOutdated = isFirst && options.division !== undefined && !(await division!.isCurrent());
        selector.signal?.throwIfAborted();
        context.memory?.throwIfRefused();
        if (options.division !== undefined) {
          if (isOutdated || !round.isFlawless || this.#deps.book.epoch !== options.division.epoch) {
            options = this.#firstRound(selector);
            if (this.#deps.book.epoch > round.epoch) failures.clear();
            break;
          }
        }
        if (this.#deps.book.epoch > round.epoch && roundsLeft > 1) {
          roundsLeft--;
          failures.clear();
          break;
        }
        // A member that was dropped while the others sufficed is needed once another one fails.
        const recalledIds = droppedIds.filter((id) => this.#deps.isWorking?.(id));
        if (recalledIds.length > 0 && roundsLeft > 1 && round.lacksMembers) {
          roundsLeft--;
          for (const id of recalledIds) failures.delete(id);
          const { digests } = options;
          options = { ...options, digests: digests && { ...digests, absentIds: [...failures.keys()] } };
          break;
        }
        const copies = round.takeHost();
        // A later round may reach all members, but does not repeat the hosts that were yielded without them.
        if (hasNews) complain(round.losses());
        if (copies.length === 0) return;
        const { hostId } = copies[0]!;
        if (hostId <= lastHostId) continue;
        const shards = copies.reduce((most, copy) => Math.max(most, copy.shards ?? 0), 0);
        const { digests } = options;
        const hour = shards === 0 && digests !== undefined ? firstMismatch(copies) : undefined;
        if (digests !== undefined && hour !== undefined) {
          const absentIds = [...failures.keys()];
          // The blocks of other hosts that overlap this one probably differ too.
          const changed = absentIds.every((id) => digests.absentIds?.includes(id))
            ? { endMs: hour * blockMs }
            : { absentIds };
          options = {
            ...options,
            digests: mismatches++ < mismatchesMax ? { ...digests, ...changed } : undefined,
          };
          break;
        }
        const targets = lastHostId === "" ? round.targets() : undefined;
        lastHostId = hostId;
        if (shards > 0) {
          yield { hostId, runs: [], missing: [], targets, shards };
          yield* this.#readShards({ ...selector, hostIds: [hostId] }, shards, context);
          continue;
        }
        const members = copies.map(({ runs }) => runs).filter(({ length }) => length > 0);
        held.hold(joinedRunBytes * members.reduce((most, { length }) => Math.max(most, length), 0));
        let isCurrent = true;
        const release = (): void => {
          if (isCurrent) joiner.reuseMemory();
        };
        yield { hostId, runs: await joiner.join(members), missing: [], targets, release };
        isCurrent = false;
        held.release();
      }
    }
  }

  /** Reads a large host with one scan for each shard. Members list series in different orders, but agree on the shard of each. */
  async *#readShards(
    selector: SampleSelector,
    count: number,
    context: ScanContext,
  ): AsyncGenerator<HostRuns> {
    // The enclosing round keeps its own record of failures, which a new epoch in here must not clear.
    const own = { ...context, failures: new Map(context.failures) };
    for (let index = 0; index < count; index++) {
      const subset = { ...selector.subset, shard: { index, count } };
      for await (const result of this.#merge({ ...selector, subset }, own)) {
        // A member's store may ignore the subset.
        const runs = result.runs.filter(({ series }) => isInSubset(subset, result.hostId, series));
        yield { ...result, runs, targets: undefined };
      }
    }
  }

  #firstRound({ range, reduction, withFlags, splitsHosts, subset }: SampleSelector): RoundOptions {
    const options = {
      timeoutMs: this.#options.timeoutMs,
      readerId: this.#equalCopies?.nodeId,
      hostSamplesMax: splitsHosts && subset?.shard === undefined ? this.#hostSamplesMax : undefined,
    };
    // Digests do not cover flags.
    if (this.#equalCopies === undefined || withFlags) return { ...options, digests: undefined };
    const beforeMs = Math.floor(this.#equalCopies.beforeMs());
    // If the whole range is older than `beforeMs`, its last, partial block gets a digest too.
    const endMs = range.endMs < beforeMs ? range.endMs + blockMs : beforeMs;
    return {
      ...options,
      digests: {
        readerId: this.#equalCopies.nodeId,
        absentIds: this.#equalCopies.absentIds?.(),
        endMs,
        reduction,
      },
    };
  }
}
