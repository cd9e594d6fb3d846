import { oldGenerationPressure } from "@mon/base/node";
import { QueryError } from "@mon/query";
import type { MemoryAccount } from "@mon/store/internal";
import { ApiError } from "../api-error.ts";
import { heapFull, heapUseMax } from "./heap-guard.ts";

/** The state of a {@link QueryMeter}, which the main thread and a worker share. */
export interface MeterState {
  /** Has one element: the memory that all queries of the broker hold, in units. */
  readonly total: Int32Array<SharedArrayBuffer>;
  /** The query's own counters. */
  readonly counters: SharedArrayBuffer;
  /** The limit of `total`, in bytes. */
  readonly bytesMax: number;
  /** A rule is never refused because of the memory of other queries. */
  readonly isRule: boolean;
}

const MiB = 1024 * 1024;
/** Memory is taken from the shared total in these units, so that most calls need no atomic operation. */
export const unitBytes: number = MiB / 4;
/** The share of the total that one query may hold. */
const ownShareMax = 3 / 4;
/** A query may always hold this much, so that large queries cannot make small ones fail. */
const guaranteedBytes = 4 * MiB;

/** The indexes of the counters of units. */
const held = 0;
const peak = 1;

/**
 * Counts the samples and the memory of one evaluation, and enforces the broker's limit on the memory of queries. Node's
 * `resourceLimits` cannot do that, because they exclude buffers and end all queries of a thread.
 */
export class QueryMeter implements MemoryAccount, Disposable {
  readonly state: MeterState;
  /** The error with which memory was refused on this thread. A store may have wrapped it in an error of its own. */
  refusal: Error | undefined;
  readonly #units: Int32Array;
  readonly #samples: BigInt64Array;
  readonly #cpuMicroseconds: BigInt64Array;
  /** The bytes that this thread has taken and does not use. */
  #spareBytes = 0;
  #isClosed = false;
  readonly #heapUse: (furtherBytes: number) => number;
  readonly #useMax: number;

  /**
   * Without `counters`, it starts a new account.
   *
   * @param useMax - the share of this thread's heap above which memory is refused
   */
  constructor(
    { counters = new SharedArrayBuffer(24), ...rest }: Omit<MeterState, "counters"> & Partial<MeterState>,
    heapUse: (furtherBytes: number) => number = oldGenerationPressure,
    useMax: number = heapUseMax.paused,
  ) {
    this.#useMax = useMax;
    this.#heapUse = heapUse;
    this.state = { counters, ...rest };
    this.#units = new Int32Array(counters, 0, 2);
    this.#samples = new BigInt64Array(counters, 8, 1);
    this.#cpuMicroseconds = new BigInt64Array(counters, 16, 1);
  }

  get peakBytes(): number {
    return Atomics.load(this.#units, peak) * unitBytes;
  }

  get samplesRead(): number {
    return Number(Atomics.load(this.#samples, 0));
  }

  /** The CPU time of the threads while they evaluated the query. It includes the other work that they did in between. */
  get cpuMs(): number {
    return Number(Atomics.load(this.#cpuMicroseconds, 0)) / 1_000;
  }

  countCpu(ms: number): void {
    Atomics.add(this.#cpuMicroseconds, 0, BigInt(Math.round(ms * 1_000)));
  }

  countSamples(count: number): void {
    Atomics.add(this.#samples, 0, BigInt(count));
  }

  /** @throws {QueryError} QUERY_TOO_LARGE; an {@link ApiError} of the type `unavailable` if other queries or the hosts hold the memory */
  hold(bytes: number): void {
    if (bytes > this.#spareBytes && !this.#isClosed)
      this.#take(Math.ceil((bytes - this.#spareBytes) / unitBytes));
    this.#spareBytes -= bytes;
  }

  release(bytes: number): void {
    this.#spareBytes += bytes;
    if (this.#spareBytes > 2 * unitBytes && !this.#isClosed)
      this.#add(1 - Math.floor(this.#spareBytes / unitBytes));
  }

  /** Releases all that the query holds on any thread. The main thread calls it after the worker has finished or died. */
  close(): void {
    this.#isClosed = true;
    Atomics.sub(this.state.total, 0, Atomics.exchange(this.#units, held, 0));
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #take(units: number): void {
    const { bytesMax, isRule } = this.state;
    const own = Atomics.load(this.#units, held) + units;
    if (own * unitBytes > ownShareMax * bytesMax) {
      this.refusal = new QueryError(
        "QUERY_TOO_LARGE",
        `the query needs more than ${Math.floor((ownShareMax * bytesMax) / MiB)} MiB of memory, three quarters of ` +
          "query.memoryBytesMax: ask for a longer step or fewer series, aggregate them, or raise that limit",
      );
      throw this.refusal;
    }
    if (own * unitBytes > guaranteedBytes && this.#heapUse(units * unitBytes) > this.#useMax) {
      this.refusal = heapFull();
      throw this.refusal;
    }
    if (this.#add(units) * unitBytes > bytesMax && own * unitBytes > guaranteedBytes && !isRule) {
      this.#add(-units);
      this.refusal = new ApiError(
        "unavailable",
        `running queries hold all of query.memoryBytesMax (${Math.floor(bytesMax / MiB)} MiB): ` +
          "try again shortly, or find them with `monctl queries`",
      );
      throw this.refusal;
    }
    if (own > Atomics.load(this.#units, peak)) Atomics.store(this.#units, peak, own);
  }

  /** @returns the new total */
  #add(units: number): number {
    this.#spareBytes += units * unitBytes;
    Atomics.add(this.#units, held, units);
    return Atomics.add(this.state.total, 0, units) + units;
  }
}
