import type { Clock } from "@mon/base/internal";
import { blockMs, type Partition, type TimeRange, type WriteFate } from "@mon/store";
import type { LossExtent, OpenAccount, Piece } from "@mon/store/internal";
import { writeFragments } from "@mon/store/internal";
import { partitionChecksum, storedChecksums } from "./checksum.ts";
import { type ContentId, contentIdOf, contentKey, sumOf } from "./content.ts";
import type { ForeignPartitions } from "./foreign-partitions.ts";
import { type HourChecksum, hourChecksums } from "./hour-checksums.ts";
import { type LostData, reasonsIn } from "./lost-data.ts";
import type {
  ChecksumsRequest,
  GiveRequest,
  HeldPartition,
  HourChecksumsRequest,
  NamedPart,
  OfEpoch,
  PartitionsRequest,
  PartsRequest,
  Peer,
  PeerReply,
  PeerRuns,
  PeerScanRequest,
  PulledPart,
  ReadPeer,
  Receipt,
  WriteRequest,
} from "./peer.ts";
import { QueryPriority } from "./query-priority.ts";
import { scanBatches } from "./read/scan-batches.ts";
import { type ReplicaStore, readablePart } from "./replica-store.ts";
import type { Readiness, RingView } from "./ring-view.ts";

export interface ReplicaServerDeps {
  readonly store: ReplicaStore;
  /** Limits the memory of the scans that bring no account of their own. */
  readonly openAccount?: OpenAccount | undefined;
  readonly book: RingView;
  readonly clock: Clock;
  /** Is told of every write. */
  readonly foreign?: ForeignPartitions | undefined;
  /** These losses are reported like those of the store, for callers that have not received the records. */
  readonly lostData?: LostData | undefined;
  /** Yields to the event loop while checksums are computed. Without it, only microtasks run in between. */
  readonly breathe?: () => Promise<void>;
  /** Yields to the event loop before each batch of the scan with this signal. Default `breathe`. */
  readonly nextQueryTurn?: (signal?: AbortSignal) => Promise<void>;
}

export interface ReplicaServerOptions {
  /**
   * How long a request with a newer epoch waits for this broker to catch up, in milliseconds. Default 2,000. With a lower value,
   * writes are briefly refused at each ring change. With a higher one, a partitioned broker delays its callers.
   */
  readonly catchUpMs?: number;
  /** Maximum requests that wait for this broker to catch up. Further ones are refused. Default 1,024. */
  readonly waitersMax?: number;
  /** The limit on the memory of all queries. A host with too many series for it is scanned in shards. By default there is none. */
  readonly queryBytesMax?: number | undefined;
}

/** A reply about partitions is cut off after this many milliseconds, because a caller that timed out would have to start over. */
const partsMsMax = 2_000;
const hoursPerReply = 24;
/** A request for checksums yields to queries for at most this many milliseconds, which is a third of its caller's timeout. */
const yieldMsMax = 10_000;

/**
 * Serves the requests of other brokers from the local store: writes, reads and copying. It never forwards a request (R21).
 *
 * Until {@link serve} is called it accepts only requests for copying, so that a returning broker can first hand off the data that
 * it no longer owns (R25).
 */
export class ReplicaServer implements Peer, ReadPeer {
  readonly #store: ReplicaStore;
  readonly #openAccount: OpenAccount | undefined;
  readonly #book: RingView;
  readonly #clock: Clock;
  readonly #foreign: ForeignPartitions | undefined;
  readonly #lostData: LostData | undefined;
  readonly #breathe: (() => Promise<void>) | undefined;
  readonly #nextQueryTurn: (signal?: AbortSignal) => Promise<void>;
  readonly #priority: QueryPriority;
  readonly #catchUpMs: number;
  readonly #waitersMax: number;
  readonly #queryBytesMax: number | undefined;
  #waiters = 0;
  #isServing = false;

  constructor(deps: ReplicaServerDeps, options: ReplicaServerOptions = {}) {
    this.#store = deps.store;
    this.#openAccount = deps.openAccount;
    this.#book = deps.book;
    this.#clock = deps.clock;
    this.#foreign = deps.foreign;
    this.#lostData = deps.lostData;
    this.#breathe = deps.breathe;
    this.#nextQueryTurn = deps.nextQueryTurn ?? (async () => deps.breathe?.());
    this.#priority = new QueryPriority(deps.clock);
    this.#catchUpMs = options.catchUpMs ?? 2_000;
    this.#waitersMax = options.waitersMax ?? 1_024;
    this.#queryBytesMax = options.queryBytesMax;
  }

  get isServing(): boolean {
    return this.#isServing;
  }

  /** Starts accepting writes and reads. */
  serve(): void {
    this.#isServing = true;
  }

  /** Resolves when all writes that were accepted under older epochs have finished. */
  drained(epoch: number): Promise<void> {
    return this.#book.underWay.drained(epoch);
  }

  /** Background work calls this between its steps. While queries read from this broker, it pauses that work for 95% of the time. */
  yieldToQueries(): Promise<void> {
    return this.#priority.yieldToQueries();
  }

  async write(request: WriteRequest): Promise<PeerReply<readonly WriteFate[]>> {
    return (
      (await this.#refusal(request.epoch, true, "takesWrites")) ??
      this.#runWrite(request.epoch, request.fragments, () => writeFragments(this.#store, request.fragments))
    );
  }

  async give({ epoch, parts }: GiveRequest): Promise<PeerReply<readonly Receipt[]>> {
    const refusal = await this.#refusal(epoch, false);
    if (refusal !== undefined) return refusal;
    const written = parts.map(({ partition }) => ({ ...partition, timestampMs: partition.blockStartMs }));
    return this.#runWrite(epoch, written, async () => {
      // Concurrent parts share the syncs of the disk.
      const results = await Promise.allSettled(
        parts.map(({ partition, pieces }) => this.#store.addPieces(partition, pieces)),
      );
      const failures = results.filter((result) => result.status === "rejected");
      if (failures.length === parts.length) throw failures[0]?.reason;
      return parts.map(({ pieces }, i) =>
        receiptOf(results[i]!.status === "fulfilled" ? pieces.map(contentIdOf) : [], []),
      );
    });
  }

  async *scan(request: PeerScanRequest): AsyncGenerator<PeerReply<PeerRuns>> {
    const { epoch, selector } = request;
    this.#priority.noteRead();
    // A local reader's requests to the other members are sent during this turn, and so do not wait for its own first batch.
    await this.#nextQueryTurn(selector.signal);
    const refusal = await this.#refusal(epoch, true);
    if (refusal !== undefined) {
      yield refusal;
      return;
    }
    using own = selector.memory === undefined ? this.#openAccount?.() : undefined;
    const memory = selector.memory ?? own;
    // The digest of a block needs each series whole.
    const selected = this.#store.select({ ...selector, memory, splitsHosts: true, openSeriesMax: undefined });
    const { inForce } = this.#book.topology;
    for await (const batch of scanBatches(selected, request, inForce, memory, this.#queryBytesMax)) {
      // Under a newer epoch, copies may have been handed over and removed before they were read.
      if (this.#book.epoch !== epoch) {
        yield this.#wrongEpoch();
        return;
      }
      this.#priority.noteRead();
      yield this.#ok(this.#withLosses(batch, selector));
      await this.#nextQueryTurn(selector.signal);
    }
  }

  async partitions(request: PartitionsRequest): Promise<PeerReply<readonly HeldPartition[]>> {
    const refusal = await this.#refusal(request.epoch, false);
    if (refusal !== undefined) return refusal;
    const { owner, keptFromMs, closedBeforeMs, after, limit } = request;
    const { forWrites } = this.#book.topology;
    const page: Partition[] = [];
    for await (const partition of this.#store.partitions(after)) {
      const { hostId, blockStartMs } = partition;
      const endMs = blockStartMs + blockMs;
      if (endMs <= keptFromMs) continue;
      // Partitions are sorted by time, so all remaining ones are open too.
      if (closedBeforeMs !== undefined && endMs > closedBeforeMs) break;
      if (forWrites.owners(hostId, blockStartMs).includes(owner)) page.push(partition);
      if (page.length === limit) break;
    }
    return this.#ok(closedBeforeMs === undefined ? page : await this.#withChecksums(page));
  }

  async hourChecksums(
    request: HourChecksumsRequest,
  ): Promise<PeerReply<readonly HourChecksum[] | undefined>> {
    const refusal = await this.#refusal(request.epoch, false);
    if (refusal !== undefined) return refusal;
    const { forWrites } = this.#book.topology;
    const isWanted = ({ hostId, blockStartMs }: Partition): boolean =>
      forWrites.owners(hostId, blockStartMs).includes(request.owner);
    const untilMs = this.#clock.now() + partsMsMax;
    const hours: HourChecksum[] = [];
    for await (const hour of hourChecksums(this.#store, request, isWanted))
      if (hours.push(hour) === hoursPerReply || this.#clock.now() >= untilMs) break;
    return this.#ok(hours);
  }

  async checksums({
    epoch,
    partitions,
    isFolded,
  }: ChecksumsRequest): Promise<PeerReply<readonly bigint[] | undefined>> {
    const refusal = await this.#refusal(epoch, false);
    if (refusal !== undefined) return refusal;
    if (!isFolded) return this.#ok(await storedChecksums(this.#store, partitions));
    return this.#ok((await this.#withChecksums(partitions)).map(({ checksum }) => BigInt(`0x${checksum}`)));
  }

  async losses({ epoch }: OfEpoch): Promise<PeerReply<readonly TimeRange[]>> {
    const refusal = await this.#refusal(epoch, false);
    const recorded = (this.#lostData?.() ?? []).map(({ range }) => ({
      ...range,
      startMs: range.startMs - blockMs + 1,
    }));
    return refusal ?? this.#ok([...this.#store.losses(), ...recorded]);
  }

  async pull(request: PartsRequest): Promise<PeerReply<readonly PulledPart[]>> {
    let bytes = 0;
    const read = ({ partition }: NamedPart) => this.#store.pieces(partition);
    return this.#answerParts(request, read, async ({ ids }, stored) => {
      const known = new Set(ids.map(contentKey));
      const manifest: ContentId[] = [];
      const pieces: Piece[] = [];
      for await (const piece of stored) {
        manifest.push(contentIdOf(piece));
        if (bytes >= request.bytesMax || known.has(contentKey(piece))) continue;
        pieces.push(piece);
        bytes += piece.bytes.length;
      }
      return { manifest, pieces };
    });
  }

  async receipts(request: PartsRequest): Promise<PeerReply<readonly Receipt[]>> {
    const read = ({ partition, ids }: NamedPart) => readablePart(this.#store, partition, ids);
    return this.#answerParts(request, read, async ({ ids }, stored) => {
      const there = new Set<string>();
      for await (const piece of stored) there.add(contentKey(piece));
      const held = ids.filter((id) => there.has(contentKey(id)));
      const lacking = ids.filter((id) => !there.has(contentKey(id)));
      return receiptOf(held, lacking);
    });
  }

  /** Replies with the result of `value`, or with a refusal if this broker cannot serve the epoch now. */
  async answer<Value>(epoch: number, value: () => Promise<Value>): Promise<PeerReply<Value>> {
    this.#priority.noteRead();
    return (await this.#refusal(epoch, true)) ?? this.#ok(await value());
  }

  #withLosses(reply: PeerRuns, extent: LossExtent): PeerRuns {
    const reasons = reasonsIn(this.#lostData, extent);
    return reasons.length === 0 ? reply : { ...reply, missing: [...reply.missing, ...reasons] };
  }

  async #withChecksums(partitions: readonly Partition[]): Promise<HeldPartition[]> {
    const yieldUntilMs = this.#clock.now() + yieldMsMax;
    const breathe = async (): Promise<void> => {
      await this.#breathe?.();
      if (this.#clock.now() < yieldUntilMs) await this.yieldToQueries();
    };
    const held: HeldPartition[] = [];
    for (const partition of partitions)
      held.push({ ...partition, checksum: await partitionChecksum(this.#store, partition, breathe) });
    return held;
  }

  /** Answers for each partition in order, until the bytes read fill a message or `partsMsMax` has passed. */
  async #answerParts<Value>(
    { epoch, parts, bytesMax }: PartsRequest,
    read: (part: NamedPart) => AsyncIterable<Piece>,
    answer: (part: NamedPart, stored: AsyncIterable<Piece>) => Promise<Value>,
  ): Promise<PeerReply<readonly Value[]>> {
    const refusal = await this.#refusal(epoch, false);
    if (refusal !== undefined) return refusal;
    let bytes = 0;
    const counted = async function* (part: NamedPart): AsyncGenerator<Piece> {
      for await (const piece of read(part)) {
        bytes += piece.bytes.length;
        yield piece;
      }
    };
    const answers: Value[] = [];
    const untilMs = this.#clock.now() + partsMsMax;
    for (const part of parts) {
      answers.push(await answer(part, counted(part)));
      if (bytes >= bytesMax || this.#clock.now() >= untilMs) break;
    }
    return this.#ok(answers);
  }

  /**
   * Returns the reply that refuses a request, or undefined if the request may be served. Code that follows in the same turn of
   * the event loop runs under the epoch that was checked.
   */
  async #refusal(
    epoch: number,
    mustServe: boolean,
    readiness: Readiness = "isInStep",
  ): Promise<PeerReply<never> | undefined> {
    const book = this.#book;
    const isRefused = mustServe && !this.#isServing;
    if (epoch > book.epoch || (epoch === book.epoch && !book[readiness] && !isRefused))
      await this.#catchUp(epoch, readiness);
    if (epoch > book.epoch)
      return this.#unavailable(`this broker has not learnt of epoch ${epoch} yet: it is at ${book.epoch}`);
    if (epoch < book.epoch) return this.#wrongEpoch();
    if (mustServe && !this.#isServing)
      return this.#unavailable("this broker was away, and first hands over what it no longer owns");
    return book[readiness] ? undefined : this.#unavailable("this broker is applying a delete");
  }

  async #catchUp(epoch: number, readiness: Readiness): Promise<void> {
    if (this.#waiters >= this.#waitersMax) return;
    this.#waiters++;
    try {
      await this.#book.until(epoch, this.#clock, this.#catchUpMs, readiness);
    } finally {
      this.#waiters--;
    }
  }

  async #runWrite<Value>(
    epoch: number,
    written: Parameters<ForeignPartitions["noteWritten"]>[0],
    store: () => Promise<Value>,
  ): Promise<PeerReply<Value>> {
    // The epoch may have changed since it was checked. From here on, the write is tracked as in flight.
    if (epoch !== this.#book.epoch) return this.#wrongEpoch();
    const write = (): Promise<Value> => store().finally(() => this.#foreign?.noteWritten(written));
    return this.#ok(await this.#book.underWay.run(epoch, write));
  }

  #ok<Value>(value: Value): PeerReply<Value> {
    return { status: "ok", epoch: this.#book.epoch, value };
  }

  #wrongEpoch(): PeerReply<never> {
    return { status: "wrongEpoch", epoch: this.#book.epoch, rings: this.#book.rings };
  }

  #unavailable(reason: string): PeerReply<never> {
    return { status: "unavailable", epoch: this.#book.epoch, reason, retryDelayMs: 1_000 };
  }
}

function receiptOf(held: readonly ContentId[], lacking: readonly ContentId[]): Receipt {
  const { high, low } = sumOf(held);
  return { held: held.length, sumHigh: high, sumLow: low, lacking };
}
