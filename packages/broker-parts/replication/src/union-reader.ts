import { bucketStart } from "@mon/hashring";
import {
  blockMs,
  type ColumnSlice,
  type HostRuns,
  type HostSeries,
  type Matcher,
  mergeColumns,
  type ReadRequest,
  type Reduction,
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
  /** How many time ranges are requested ahead of the consumer. Default 2. Memory use grows with it. */
  readonly stretchesAhead?: number;
  /** The target number of samples in one time range, which sets how many buckets are requested at once. Default 131,072. */
  readonly stretchSamples?: number;
  /** The target number of samples in one request of {@link UnionReader.select}. Default 2,097,152, which is up to 32 MiB. */
  readonly batchSamples?: number;
  /** Maximum attempts when the epoch changes during a read. Default 3. */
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
  readonly equalCopies?: { readonly nodeId: string; readonly beforeMs: () => number };
}

/** What to read, of one host. */
export interface UnionReadRequest extends ReadRequest {
  /** Matchers that the members apply before they send series. `wants` is applied as well, by the reader. */
  readonly matchers?: readonly Matcher[];
}

/** The times that a `Date` can hold, in milliseconds to either side of the epoch. */
const instantMsMax = 8.64e15;

/** What a member answered, or why it did not. */
type Answer =
  | { readonly nodeId: string; readonly reply: PeerReply<PeerColumns> }
  | { readonly nodeId: string; readonly failure: string };

/**
 * Reads from all members that may hold data, and merges their copies (R23). A slice is complete if fewer members than a write
 * quorum are absent, because every acknowledged fragment is then on a member that replied. Otherwise its `missing` names the
 * absent members.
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
   * Yields slices of one or more buckets, in time order. Slices that are empty and complete are skipped. Each member gets one
   * request for each slice, and a slice spans more buckets when the data is sparse.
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
   * Returns the same data as a {@link read} of each host, with far fewer calls, by asking members for many hosts at once.
   *
   * @param hosts - the hosts that have matching series, with those series
   * @param breathe - yields to the event loop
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
   * Streams the samples of all matching series in order of host id, with one call to each member. If a member runs a release that
   * does not support that call, the series are listed and then read with {@link select}.
   *
   * @param catalogue - lists the series of all members
   * @param complain - called after the last host, when too many members have not answered or have lost something
   * @param breathe - yields to the event loop
   */
  async *scan(
    selector: SampleSelector,
    catalogue: { series(selector: SampleSelector, complain: Complain): AsyncIterable<HostSeries> },
    complain: Complain,
    breathe: () => Promise<void>,
  ): AsyncGenerator<HostRuns> {
    const { reduction, omits: _, ...wanted } = selector;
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
        digests: this.#digestsFor(endMs, reduction),
        selectAfter: (hostId) => this.select(hostsAfter(hostId), selector, breathe),
      },
    );
  }

  #digestsFor(rangeEndMs: number, reduction: Reduction | undefined): UnionScanOptions["digests"] {
    if (this.#equalCopies === undefined) return undefined;
    const beforeMs = Math.floor(this.#equalCopies.beforeMs());
    // If the whole range is older than `beforeMs`, its last, partial block gets a digest too.
    return {
      readerId: this.#equalCopies.nodeId,
      endMs: rangeEndMs < beforeMs ? rangeEndMs + blockMs : beforeMs,
      reduction,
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
    // A member that has lost data counts as absent, but the data that it did send is still merged.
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

/** Returns the reasons why data may be missing, for each bucket of which too many holders are absent. */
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

/** The initial and the maximum number of buckets in one request. */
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

  /** Adjusts the number of buckets in a stretch to the sample density of the last one. */
  learn(buckets: number, samples: number, wanted: number): void {
    const fitting = samples === 0 ? bucketsMax : Math.floor((wanted * buckets) / samples);
    // Growth is limited to a factor of four, because the next buckets may be much denser.
    this.#buckets = Math.max(1, Math.min(fitting, 4 * buckets, bucketsMax));
  }
}

/** Returns why an answer is incomplete, or undefined if it is complete. */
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
