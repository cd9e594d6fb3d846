import { availableParallelism } from "node:os";
import { getHeapStatistics } from "node:v8";
import type { Worker } from "node:worker_threads";
import { type Series, StoreError, seriesKey } from "@mon/store";
import { FragmentList } from "../head/fragment-list.ts";
import { startWorker } from "../worker-thread.ts";
import { BatchDecoding, type BatchSelection, type BlockBatch, type DecodedBatch } from "./batch-decoding.ts";
import type { Stretch } from "./block-reader.ts";
import type { DecodeAnswer, DecodeRequest, StoredBlock } from "./decode-messages.ts";
import { decodingCost } from "./decoding-cost.ts";
import { memoryOf } from "./joined-records.ts";
import { unpackColumns } from "./packed-columns.ts";

/** A stretch, and what could not be read, found out since the one before. */
export interface ReadStretch extends Omit<Stretch, "startMs"> {
  readonly damage: readonly string[];
}

const threadsByDefault = 4;

/** How blocks are decoded. */
export interface BlockDecoderOptions {
  /**
   * Threads at most, from 1 to 64, by default one for each processor and 512 MiB of memory, up to 4. They run on what other threads
   * leave; each takes up to 50 MiB, and is started when all before it have something to do.
   */
  readonly threads?: number;
  /**
   * A block of at most so many bytes of chunks is decoded by the thread that reads: default 8,192, about a millisecond.
   * Eight bytes of reports in memory count as one. At 0 even a read of a few samples waits for another thread; high
   * values hold up the thread that reads.
   */
  readonly inlineBytesMax?: number;
}

/** A thread takes up to 50 MiB, so a process has one for so much heap: V8 sizes that by the memory of the container. */
const heapBytesPerThread = 256 * 1024 * 1024;

function defaultThreads(): number {
  const affordable = Math.floor(getHeapStatistics().heap_size_limit / heapBytesPerThread);
  return Math.max(1, Math.min(availableParallelism(), threadsByDefault, affordable));
}

/**
 * Decodes blocks in worker threads, for one store or several. A thread is started with the first read that needs one, and
 * another when all have reads under way, up to so many. When one dies its reads fail, and the next read starts another.
 */
export class BlockDecoder {
  readonly inlineBytesMax: number;
  readonly #threadsMax: number;
  #threads: DecodeThread[] = [];
  #isClosed = false;

  /** @throws {RangeError} when an option is out of range */
  constructor({ threads = defaultThreads(), inlineBytesMax = 8_192 }: BlockDecoderOptions = {}) {
    if (!Number.isInteger(threads) || threads < 1 || threads > 64) {
      throw new RangeError(`expected threads to be an integer from 1 to 64, got ${threads}`);
    }
    if (!Number.isInteger(inlineBytesMax) || inlineBytesMax < 0) {
      throw new RangeError(`expected inlineBytesMax to be an integer of at least 0, got ${inlineBytesMax}`);
    }
    this.#threadsMax = threads;
    this.inlineBytesMax = inlineBytesMax;
  }

  /** Begins a read; to be closed. @throws {StoreError} STORE_UNAVAILABLE when the decoder is closed */
  begin(wants: (series: Series) => boolean, signal?: AbortSignal): DecodedRead {
    return new DecodedRead(
      this.#thread(({ reads }) => reads),
      wants,
      signal,
    );
  }

  /** Begins to decode batches of blocks, in all threads; to be closed. */
  beginBatches(selection: BatchSelection, signal?: AbortSignal): BatchDecoder {
    const { inlineBytesMax } = this;
    const nextThread = (): DecodeThread => this.#thread(({ pending }) => pending);
    return new BatchDecoder({ selection, signal, inlineBytesMax, nextThread, threadsMax: this.#threadsMax });
  }

  /** The thread with the least load, or a new one when all have some. */
  #thread(loadOf: (thread: DecodeThread) => number): DecodeThread {
    if (this.#isClosed) throw decoderFailure("it is closed");
    this.#threads = this.#threads.filter(({ failure }) => failure === undefined);
    let thread = this.#threads.toSorted((a, b) => loadOf(a) - loadOf(b))[0];
    if (thread === undefined || (loadOf(thread) > 0 && this.#threads.length < this.#threadsMax)) {
      thread = new DecodeThread();
      this.#threads.push(thread);
    }
    return thread;
  }

  /** Ends the threads; reads under way fail. Idempotent. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.#threads.splice(0).map((thread) => thread.end()));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

interface BatchDecoderDeps {
  readonly selection: BatchSelection;
  readonly signal: AbortSignal | undefined;
  readonly inlineBytesMax: number;
  readonly threadsMax: number;
  readonly nextThread: () => DecodeThread;
}

/** A decoded batch, and the names of the series that its runs have the numbers of. */
export interface NamedBatch extends DecodedBatch {
  /** By number; later batches add to it. */
  readonly names: readonly string[];
}

/** Decodes batches of blocks for one selection, each in the thread that has the least to do. */
export class BatchDecoder {
  /** Batches that are worth having under way: as one is decoded, the next is there. */
  readonly batchesMax: number;
  readonly #deps: BatchDecoderDeps;
  /** The number of the read in each thread that takes part. */
  readonly #reads = new Map<DecodeThread, number>();
  /** The series that each decoding has numbered. */
  readonly #names = new Map<DecodeThread | BatchDecoding, string[]>();
  #inline: BatchDecoding | undefined;

  /** Use {@link BlockDecoder.beginBatches}. */
  constructor(deps: BatchDecoderDeps) {
    this.#deps = deps;
    this.batchesMax = 2 * deps.threadsMax;
  }

  /**
   * Decodes a batch: a small one at once, where a thread would cost more than it saves.
   *
   * @param batch - its memory goes with it, but for what threads share
   * @throws {StoreError} STORE_UNAVAILABLE, when the thread cannot start, or dies
   */
  async decode(batch: BlockBatch): Promise<NamedBatch> {
    const { selection, signal, nextThread } = this.#deps;
    if (this.#isSmall(batch)) {
      this.#inline ??= new BatchDecoding(selection);
      return this.#named(this.#inline, this.#inline.decode(batch));
    }
    const thread = nextThread();
    const read = this.#reads.get(thread) ?? thread.beginRead();
    this.#reads.set(thread, read);
    const request = thread.newRequest();
    const message = { kind: "batch", request, read, selection, batch } as const;
    const answer = await thread.ask(message, memoryOf(batch.records), signal);
    if (answer.kind === "failed") throw decoderFailure(answer.reason);
    if (answer.kind !== "batch")
      throw decoderFailure(`the decoding thread answered with ${answer.kind} instead of a batch`);
    return this.#named(thread, answer.batch);
  }

  #isSmall({ records, heads }: BlockBatch): boolean {
    // A regular expression may take long for few bytes.
    if (this.#deps.selection.matchers.some(({ type }) => type === "=~" || type === "!~")) return false;
    const lists = heads.map(({ places }) => new FragmentList(places));
    return decodingCost(records, lists) <= this.#deps.inlineBytesMax;
  }

  /** A thread answers in the order in which it numbers series. */
  #named(source: DecodeThread | BatchDecoding, batch: DecodedBatch): NamedBatch {
    const names = this.#names.get(source) ?? [];
    this.#names.set(source, names);
    for (const name of batch.newSeries) names.push(name);
    return { ...batch, names };
  }

  /** Lets the threads forget it. Idempotent. */
  close(): void {
    for (const [thread, read] of this.#reads) thread.endRead(read);
  }
}

/** The blocks of one read, decoded in one thread. The reader bounds how many are under way. */
export class DecodedRead {
  readonly #thread: DecodeThread;
  readonly #read: number;
  readonly #wants: (series: Series) => boolean;
  readonly #signal: AbortSignal | undefined;
  readonly #numbers = new Map<string, number>();
  /** Those that are wanted, by number; in each the kinds that they have been met with. */
  readonly #series: Map<Series["kind"], Series>[] = [];

  /** Use {@link BlockDecoder.begin}. */
  constructor(thread: DecodeThread, wants: (series: Series) => boolean, signal: AbortSignal | undefined) {
    this.#thread = thread;
    this.#wants = wants;
    this.#signal = signal;
    this.#read = thread.beginRead();
  }

  /**
   * Sends a block at once, and gives its stretches as they are asked for.
   *
   * @param block - its memory goes with it, but for what threads share
   * @throws {StoreError} STORE_UNAVAILABLE, while it is consumed, when the thread cannot start, or dies
   */
  decode(block: StoredBlock): AsyncGenerator<ReadStretch, void, void> {
    const request = this.#thread.newRequest();
    const { timestampsMs, places } = block.head;
    const transfer = memoryOf(block.records);
    // Those that hold nothing are used again.
    if (timestampsMs.length > 0)
      transfer.push(timestampsMs.buffer as ArrayBuffer, places.buffer as ArrayBuffer);
    const first = this.#ask({ kind: "block", request, read: this.#read, block }, transfer);
    // The consumer of the generator handles it.
    first.catch(() => {});
    return this.#stretches(request, first);
  }

  async *#stretches(request: number, first: Promise<DecodeAnswer>): AsyncGenerator<ReadStretch, void, void> {
    let answer = await first;
    for (;;) {
      if (answer.kind === "failed") throw decoderFailure(answer.reason);
      if (answer.kind === "batch")
        throw decoderFailure("the decoding thread answered with a batch instead of a stretch");
      if (answer.kind === "unknown") {
        const numbers = Int32Array.from(answer.series, (series) => this.#numberOf(series));
        answer = await this.#ask({ kind: "numbers", request, numbers });
        continue;
      }
      const { endMs, conflicts, damage, isLast, columns, columnCount } = answer.stretch;
      const unpacked = unpackColumns(columns, columnCount, (number, kind) => this.#seriesOf(number, kind));
      yield { endMs, conflicts, damage, columns: unpacked };
      if (isLast) return;
      answer = await this.#ask({ kind: "next", request });
    }
  }

  #ask(request: DecodeRequest & { request: number }, transfer: ArrayBuffer[] = []): Promise<DecodeAnswer> {
    return this.#thread.ask(request, transfer, this.#signal);
  }

  #numberOf(series: Series): number {
    const key = seriesKey(series);
    let number = this.#numbers.get(key);
    if (number === undefined) {
      number = this.#wants(series) ? this.#series.push(new Map([[series.kind, series]])) - 1 : -1;
      this.#numbers.set(key, number);
    }
    return number;
  }

  #seriesOf(number: number, kind: Series["kind"]): Series {
    const kinds = this.#series[number]!;
    let series = kinds.get(kind);
    if (series === undefined) {
      const [any] = kinds.values();
      series = { ...any!, kind };
      kinds.set(kind, series);
    }
    return series;
  }

  /** Lets the thread forget it. Idempotent. */
  close(): void {
    this.#thread.endRead(this.#read);
  }
}

/** One thread, and what it owes. */
class DecodeThread {
  /** Why it is gone; undefined while it is there. */
  failure: StoreError | undefined;
  readonly #worker: Worker = startWorker("decode-worker", { isBackground: true });
  readonly #pending = new Map<number, (answer: DecodeAnswer | StoreError) => void>();
  readonly #reads = new Set<number>();
  #lastNumber = 0;

  constructor() {
    const worker = this.#worker;
    worker.unref();
    worker.on("message", (answer: DecodeAnswer) => this.#resolve(answer.request, answer));
    worker.on("error", (error) => this.#fail(error instanceof Error ? error.message : String(error)));
    worker.on("exit", (code) => this.#fail(`it ended with code ${code}`));
  }

  /** Reads that have begun and not ended. */
  get reads(): number {
    return this.#reads.size;
  }

  /** Requests that it has not answered. */
  get pending(): number {
    return this.#pending.size;
  }

  beginRead(): number {
    const read = ++this.#lastNumber;
    this.#reads.add(read);
    return read;
  }

  endRead(read: number): void {
    if (!this.#reads.delete(read) || this.failure !== undefined) return;
    this.#worker.postMessage({ kind: "forget", read } satisfies DecodeRequest);
  }

  newRequest(): number {
    return ++this.#lastNumber;
  }

  /** @throws the signal's reason, or a {@link StoreError} */
  ask(
    message: DecodeRequest & { request: number },
    transfer: ArrayBuffer[],
    signal: AbortSignal | undefined,
  ): Promise<DecodeAnswer> {
    if (this.failure !== undefined) return Promise.reject(this.failure);
    if (signal?.aborted) return Promise.reject(signal.reason);
    const { promise, resolve, reject } = Promise.withResolvers<DecodeAnswer>();
    const abandon = (): void => {
      this.#forget(message.request);
      reject(signal?.reason);
    };
    signal?.addEventListener("abort", abandon);
    // While it owes an answer the process must not end; else the worker must not keep it alive.
    if (this.#pending.size === 0) this.#worker.ref();
    this.#pending.set(message.request, (answer) => {
      signal?.removeEventListener("abort", abandon);
      if (answer instanceof StoreError) reject(answer);
      else resolve(answer);
    });
    this.#worker.postMessage(message, transfer);
    return promise;
  }

  #resolve(request: number, answer: DecodeAnswer | StoreError): void {
    const answerRequest = this.#pending.get(request);
    this.#forget(request);
    answerRequest?.(answer);
  }

  #forget(request: number): void {
    if (this.#pending.delete(request) && this.#pending.size === 0) this.#worker.unref();
  }

  #fail(reason: string): void {
    this.failure ??= decoderFailure(reason);
    for (const request of [...this.#pending.keys()]) this.#resolve(request, this.failure);
  }

  async end(): Promise<void> {
    this.#fail("it is closed");
    await this.#worker.terminate();
  }
}

function decoderFailure(reason: string): StoreError {
  return new StoreError("STORE_UNAVAILABLE", `the thread that decodes blocks failed: ${reason}`);
}
