import { bucketStart } from "@mon/hashring";
import {
  blockMs,
  type ColumnSlice,
  type HostRuns,
  type HostSeries,
  type Matcher,
  mergeColumns,
  type ReadRequest,
  type SampleSelector,
  type SeriesColumn,
  seriesKey,
  type TimeRange,
} from "@mon/store";
import { readRuns, selectInBatches } from "@mon/store/driver";
import { callWithin } from "./call.ts";
import { ReplicationError } from "./errors.ts";
import type { PeerColumns, PeerReply } from "./peer.ts";
import type { Holders } from "./topology.ts";
import type { Complain } from "./union-catalogue.ts";
import type { UnionReaderDeps } from "./union-reader-deps.ts";
import { type UnionScanOptions, unionScan } from "./union-scan.ts";
import { UnionSelection } from "./union-selection.ts";

export interface UnionReaderOptions {
  /** How long to wait for a member, in milliseconds. Default 5,000. */
  readonly timeoutMs?: number;
  /** Stretches asked for ahead of the one that is handed out. Default 2: what is in memory grows with it. */
  readonly stretchesAhead?: number;
  /** Samples that a stretch is to have, about, and so how many buckets are asked for at once. Default 131,072. */
  readonly stretchSamples?: number;
  /** Samples that a member is asked for at once by {@link UnionReader.select}, about. Default 2,097,152: up to 32 MiB. */
  readonly batchSamples?: number;
  /** Tries under newer and newer epochs. Default 3. */
  readonly roundsMax?: number;
  /**
   * Since when there can be data, in milliseconds since the Unix epoch: members are asked for nothing older, so that a range
   * without a beginning takes no longer than one of all that is kept. Default: the range begins where it says.
   */
  readonly keptFromMs?: () => number;
  /**
   * Lets one owner answer a {@link UnionReader.scan} for equal copies. It names this broker, and the time before which writes are rarely
   * still under way, in milliseconds since the Unix epoch. Default: every member sends all its samples.
   */
  readonly equalCopies?: { readonly nodeId: string; readonly beforeMs: () => number };
}

/** What to read, of one host. */
export interface UnionReadRequest extends ReadRequest {
  /** Conditions on series that members apply, so that fewer are sent; in addition to `wants`. */
  readonly matchers?: readonly Matcher[];
}

/** The times that a `Date` can hold, in milliseconds to either side of the epoch. */
const instantMsMax = 8.64e15;

/** What a member answered, or why it did not. */
type Answer =
  | { readonly nodeId: string; readonly reply: PeerReply<PeerColumns> }
  | { readonly nodeId: string; readonly failure: string };

/**
 * Reads from all members that may hold data, and folds what they have (R23). A slice is complete when fewer members are absent than it
 * takes to acknowledge a write: then a member with each acknowledged fragment has answered. Else its `missing` names the absent ones.
 */
export class UnionReader {
  readonly #deps: UnionReaderDeps;
  readonly #timeoutMs: number;
  readonly #stretchesAhead: number;
  readonly #stretchSamples: number;
  readonly #batchSamples: number;
  readonly #roundsMax: number;
  readonly #keptFromMs: () => number;
  readonly #equalCopies: UnionReaderOptions["equalCopies"];

  constructor(deps: UnionReaderDeps, options: UnionReaderOptions = {}) {
    this.#deps = deps;
    this.#timeoutMs = options.timeoutMs ?? 5_000;
    this.#stretchesAhead = options.stretchesAhead ?? 2;
    this.#stretchSamples = options.stretchSamples ?? 131_072;
    this.#batchSamples = options.batchSamples ?? 2_097_152;
    this.#roundsMax = options.roundsMax ?? 3;
    this.#keptFromMs = options.keptFromMs ?? (() => Number.NEGATIVE_INFINITY);
    this.#equalCopies = options.equalCopies;
  }

  /**
   * Slices of one bucket or more, which rise in time; those in which nothing is, and nothing is missing, are left out. Each
   * member is asked once for all buckets of a slice, of which there are the more the less is in them.
   */
  async *read(request: UnionReadRequest): AsyncIterable<ColumnSlice> {
    const ahead: Promise<ColumnSlice>[] = [];
    const startMs = Math.max(request.startMs, this.#keptFromMs());
    const stretches = new Stretches(
      { ...request, startMs },
      this.#deps.book.topology.inForce.ring.parameters.shardBucketMs,
    );
    for (;;) {
      while (ahead.length < this.#stretchesAhead) {
        const buckets = stretches.next();
        if (buckets === undefined) break;
        const slice = this.#readStretch(request, buckets);
        slice.then(
          ({ columns }) => stretches.learn(buckets.length, samplesOf(columns), this.#stretchSamples),
          () => {}, // It is thrown where the slice is awaited.
        );
        ahead.push(slice);
      }
      const first = ahead.shift();
      if (first === undefined) return;
      const slice = await first;
      request.signal?.throwIfAborted();
      if (slice.columns.length > 0 || slice.missing.length > 0) yield slice;
    }
  }

  /**
   * What a {@link read} of each host gives, for a fraction of the calls: members are asked for many hosts at once.
   *
   * @param hosts - those that have series that match, with these series
   * @param breathe - resolves when others have run
   */
  select(
    hosts: AsyncIterable<HostSeries>,
    selector: SampleSelector,
    breathe: () => Promise<void>,
  ): AsyncIterable<HostRuns> {
    const { matchers = [], range, reduction, signal } = selector;
    const source = { read: (request: ReadRequest) => this.read({ ...request, matchers }) };
    const selection = new UnionSelection(this.#deps, {
      matchers,
      reduction,
      breathe,
      ...(signal && { signal }),
      timeoutMs: this.#timeoutMs,
      roundsMax: this.#roundsMax,
      samplesPerRead: this.#batchSamples,
      readHost: (host, stretch) => readRuns(source, host, { ...selector, range: stretch }),
    });
    return selectInBatches(
      hosts,
      { ...range, startMs: Math.max(range.startMs, this.#keptFromMs()) },
      selection,
    );
  }

  /**
   * The samples of all series that match, by one call to each member, in order of host id. While a member is of a release that
   * cannot answer that call, the series are listed and read by {@link select}.
   *
   * @param catalogue - lists the series of all members
   * @param complain - called after the last host, when too many members have not answered or have lost something
   * @param breathe - resolves when others have run
   */
  async *scan(
    selector: SampleSelector,
    catalogue: { series(selector: SampleSelector, complain: Complain): AsyncIterable<HostSeries> },
    complain: Complain,
    breathe: () => Promise<void>,
  ): AsyncGenerator<HostRuns> {
    const { reduction: _, omits: __, ...wanted } = selector;
    const startMs = Math.ceil(Math.max(wanted.range.startMs, this.#keptFromMs(), -instantMsMax));
    const endMs = Math.floor(Math.min(wanted.range.endMs, instantMsMax));
    if (!(startMs <= endMs) || wanted.hostIds?.length === 0) return;
    async function* hostsAfter(hostId: string): AsyncGenerator<HostSeries> {
      for await (const host of catalogue.series(selector, complain)) if (host.hostId > hostId) yield host;
    }
    yield* unionScan(
      this.#deps,
      { ...wanted, range: { startMs, endMs } },
      {
        timeoutMs: this.#timeoutMs,
        roundsMax: this.#roundsMax,
        breathe,
        complain,
        digests: this.#digestsFor(endMs),
        selectAfter: (hostId) => this.select(hostsAfter(hostId), selector, breathe),
      },
    );
  }

  #digestsFor(rangeEndMs: number): UnionScanOptions["digests"] {
    if (this.#equalCopies === undefined) return undefined;
    const beforeMs = Math.floor(this.#equalCopies.beforeMs());
    // When the range ends early enough, its last block counts too.
    return {
      readerId: this.#equalCopies.nodeId,
      endMs: rangeEndMs < beforeMs ? rangeEndMs + blockMs : beforeMs,
    };
  }

  async #readStretch(request: UnionReadRequest, buckets: readonly TimeRange[]): Promise<ColumnSlice> {
    const range = { startMs: buckets[0]!.startMs, endMs: buckets.at(-1)!.endMs };
    for (let round = 1; ; round++) {
      const { epoch, topology } = this.#deps.book;
      const holders = buckets.map(({ startMs }) => topology.holders(request.hostId, startMs));
      const nodeIds = [...new Set(holders.flatMap((each) => each.nodeIds))];
      const answers = await Promise.all(nodeIds.map((nodeId) => this.#ask(nodeId, epoch, request, range)));
      let isStale = false;
      for (const answer of answers) {
        if (!("reply" in answer) || answer.reply.status !== "wrongEpoch") continue;
        this.#deps.book.learn(answer.reply.rings);
        isStale = true;
      }
      const canRepeat = isStale && this.#deps.book.epoch > epoch && round < this.#roundsMax;
      if (!canRepeat) return sliceOf(range, answers, holders, request.wants);
    }
  }

  async #ask(nodeId: string, epoch: number, request: UnionReadRequest, range: TimeRange): Promise<Answer> {
    const { clock, peers } = this.#deps;
    const { hostId, matchers } = request;
    const wanted = { epoch, hostId, ...range, ...(matchers === undefined ? {} : { matchers }) };
    try {
      return { nodeId, reply: await callWithin(clock, this.#timeoutMs, () => peers(nodeId).read(wanted)) };
    } catch (error) {
      return { nodeId, failure: ReplicationError.from(error).message };
    }
  }
}

function sliceOf(
  range: TimeRange,
  answers: readonly Answer[],
  holders: readonly Holders[],
  wants: ReadRequest["wants"] = () => true,
): ColumnSlice {
  const absent = new Map<string, string>();
  const parts = new Map<string, SeriesColumn[]>();
  let conflicts = 0;
  for (const answer of answers) {
    const lost = lossOf(answer);
    // A member that has lost something counts as one that did not answer; what it has is folded in nevertheless.
    if (lost !== undefined) absent.set(answer.nodeId, `${answer.nodeId}: ${lost}`);
    if (!("reply" in answer) || answer.reply.status !== "ok") continue;
    conflicts += answer.reply.value.conflicts;
    for (const column of answer.reply.value.columns) {
      const key = seriesKey(column.series);
      const same = parts.get(key) ?? [];
      parts.set(key, same);
      same.push(column);
    }
  }
  const columns: SeriesColumn[] = [];
  for (const same of parts.values()) {
    const merged = mergeColumns(same);
    if (!wants(merged.column.series)) continue;
    columns.push(merged.column);
    conflicts += merged.conflicts;
  }
  return { ...range, columns, conflicts, missing: missingOf(holders, absent) };
}

/** Why data of a bucket may be missing: too many members that may hold it did not answer. */
function missingOf(holders: readonly Holders[], absent: ReadonlyMap<string, string>): string[] {
  const reasons = new Set<string>();
  for (const { nodeIds, quorum } of absent.size === 0 ? [] : holders) {
    const lacking = nodeIds.flatMap((nodeId) => absent.get(nodeId) ?? []);
    if (lacking.length >= quorum) for (const reason of lacking) reasons.add(reason);
  }
  return [...reasons];
}

function samplesOf(columns: readonly SeriesColumn[]): number {
  return columns.reduce((sum, { values }) => sum + values.length, 0);
}

/** Buckets asked for at once, at first and at most. */
const bucketsMin = 4;
const bucketsMax = 64;

/** Cuts a range into stretches of whole buckets. */
class Stretches {
  readonly #hostId: string;
  readonly #endMs: number;
  readonly #bucketMs: number;
  #atMs: number;
  #buckets = bucketsMin;

  constructor({ hostId, startMs, endMs }: UnionReadRequest, bucketMs: number) {
    this.#hostId = hostId;
    this.#atMs = startMs;
    this.#endMs = endMs;
    this.#bucketMs = bucketMs;
  }

  /** The next buckets; undefined at the end. */
  next(): readonly TimeRange[] | undefined {
    const buckets: TimeRange[] = [];
    while (buckets.length < this.#buckets && this.#atMs <= this.#endMs) {
      const nextMs = bucketStart(this.#hostId, this.#atMs, this.#bucketMs) + this.#bucketMs;
      buckets.push({ startMs: this.#atMs, endMs: Math.min(nextMs - 1, this.#endMs) });
      this.#atMs = nextMs;
    }
    return buckets.length === 0 ? undefined : buckets;
  }

  /** Goes by how much there was in a stretch. */
  learn(buckets: number, samples: number, wanted: number): void {
    const fitting = samples === 0 ? bucketsMax : Math.floor((wanted * buckets) / samples);
    // No faster than it could be wrong.
    this.#buckets = Math.max(1, Math.min(fitting, 4 * buckets, bucketsMax));
  }
}

/** What is missing from an answer, if anything is. */
function lossOf(answer: Answer): string | undefined {
  if ("failure" in answer) return answer.failure;
  const { reply } = answer;
  switch (reply.status) {
    case "ok":
      return reply.value.missing.length > 0 ? reply.value.missing.join("; ") : undefined;
    case "wrongEpoch":
      return `is on epoch ${reply.epoch}`;
    case "unavailable":
      return reply.reason;
    default:
      return reply satisfies never;
  }
}
