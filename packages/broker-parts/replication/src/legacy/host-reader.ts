import { bucketStart } from "@mon/hashring";
import {
  type ColumnSlice,
  type Matcher,
  mergeColumns,
  type ReadRequest,
  type SeriesColumn,
  seriesKey,
  type TimeRange,
} from "@mon/store";
import { callWithin } from "../call.ts";
import { mayBeIncomplete } from "../completeness.ts";
import { ReplicationError } from "../errors.ts";
import type { PeerColumns, PeerReply } from "../peer.ts";
import type { UnionReaderDeps } from "../read/union-reader-deps.ts";
import type { Holders } from "../topology.ts";

/** What to read, of one host. */
export interface UnionReadRequest extends ReadRequest {
  /** Matchers that the members apply before they send series. `wants` is applied as well, by the reader. */
  readonly matchers?: readonly Matcher[];
}

/** See `UnionReaderOptions`. */
export interface HostReaderOptions {
  readonly timeoutMs: number;
  readonly stretchesAhead: number;
  readonly stretchSamples: number;
  readonly roundsMax: number;
  readonly keptFromMs: () => number;
}

/** What a member answered, or why it did not. */
type Answer =
  | { readonly nodeId: string; readonly reply: PeerReply<PeerColumns> }
  | { readonly nodeId: string; readonly failure: string };

/** Reads one host at a time with `ReadPeer.read`, which all releases serve, and merges the members' copies (R23). */
export class HostReader {
  readonly #deps: UnionReaderDeps;
  readonly #options: HostReaderOptions;
  readonly #failures: Map<string, string> | undefined;

  /** @param failures - members that are not asked again, with the reason; those that fail are added */
  constructor(deps: UnionReaderDeps, options: HostReaderOptions, failures?: Map<string, string>) {
    this.#deps = deps;
    this.#options = options;
    this.#failures = failures;
  }

  /** Each member gets one request for each slice, and a slice spans more buckets when the data is sparse. */
  async *read(request: UnionReadRequest): AsyncIterable<ColumnSlice> {
    const ahead: Promise<ColumnSlice>[] = [];
    const startMs = Math.max(request.startMs, this.#options.keptFromMs());
    const plan = new SlicePlan(
      { ...request, startMs },
      this.#deps.book.topology.inForce.ring.parameters.shardBucketMs,
    );
    for (;;) {
      while (ahead.length < this.#options.stretchesAhead) {
        const buckets = plan.next();
        if (buckets === undefined) break;
        const slice = this.#readSlice(request, buckets);
        slice.then(
          ({ columns }) => plan.learn(buckets.length, samplesOf(columns), this.#options.stretchSamples),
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

  async #readSlice(request: UnionReadRequest, buckets: readonly TimeRange[]): Promise<ColumnSlice> {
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
      const canRepeat = isStale && this.#deps.book.epoch > epoch && round < this.#options.roundsMax;
      if (!canRepeat) return sliceOf(range, answers, holders, request.wants);
    }
  }

  async #ask(nodeId: string, epoch: number, request: UnionReadRequest, range: TimeRange): Promise<Answer> {
    const known = this.#failures?.get(nodeId);
    if (known !== undefined) return { nodeId, failure: known };
    const { clock, peers } = this.#deps;
    const { hostId, matchers } = request;
    const wanted = { epoch, hostId, ...range, ...(matchers === undefined ? {} : { matchers }) };
    try {
      return {
        nodeId,
        reply: await callWithin(clock, this.#options.timeoutMs, () => peers(nodeId).read(wanted)),
      };
    } catch (error) {
      const failure = ReplicationError.from(error).message;
      this.#failures?.set(nodeId, failure);
      return { nodeId, failure };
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
  for (const bucket of absent.size === 0 ? [] : holders) {
    const lacking = bucket.nodeIds.filter((nodeId) => absent.has(nodeId));
    if (mayBeIncomplete(bucket, lacking)) for (const nodeId of lacking) reasons.add(absent.get(nodeId)!);
  }
  return [...reasons];
}

function samplesOf(columns: readonly SeriesColumn[]): number {
  return columns.reduce((sum, { values }) => sum + values.length, 0);
}

/** The initial and the maximum number of buckets in one request. */
const bucketsMin = 4;
const bucketsMax = 64;

/** Cuts a range into slices of whole buckets. */
class SlicePlan {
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

  /** Adjusts the number of buckets in a slice to the sample density of the last one. */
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
