import { oldGenerationPressure } from "@mon/base/node";
import { ConcurrencyLimiter } from "@mon/rpc";
import type { PartBrokers } from "../parts/part-call.ts";
import { HeapGuard } from "./heap-guard.ts";
import { QueryMeter, unitBytes } from "./query-meter.ts";
import { type QueryCall, RunningQuery, type RunningQueryDeps } from "./running-query.ts";
import type { QueryWorkers, TaskDispatcher } from "./task-dispatcher.ts";

/** The limits are read for each query, because they can change. */
export interface QueryLimits {
  readonly samplesMax: number;
  /** The memory that all queries together may hold. Default 1 GiB. */
  readonly memoryBytesMax?: number;
}

export interface QueryRunnerDeps {
  readonly limiter: ConcurrencyLimiter;
  readonly draining: AbortSignal;
  readonly limits: QueryLimits;
  /** Without it, all queries run on the main thread. */
  readonly workers?: QueryWorkers | undefined;
  /** Returns the used share of the heap, as if some further bytes were in use. By default it is measured. */
  readonly heapUse?: (furtherBytes?: number) => number;
  /** Called once for each query, when it has ended. */
  readonly onEnd?: (query: RunningQuery) => void;
}

/** The number of queries that are tried at a time while they wait for a slot. */
const trialsMax = 4;

/** Admits the queries of a broker, limits their time and memory, and evaluates them. */
export class QueryRunner {
  readonly running: Set<RunningQuery> = new Set();
  readonly #deps: QueryRunnerDeps;
  readonly #trials = new ConcurrencyLimiter(trialsMax, "queries");
  readonly #trialsOfLong = new ConcurrencyLimiter(1, "queries");
  readonly #total = new Int32Array(new SharedArrayBuffer(4));
  readonly #heapUse: RunningQueryDeps["heapUse"];
  readonly #heapGuard: HeapGuard;
  /** It is created by the first evaluation; see `evaluate-task.ts`. */
  dispatcher: TaskDispatcher | undefined;
  /** The brokers among which queries are divided. A standalone broker has none. */
  brokers: PartBrokers | undefined;

  constructor(deps: QueryRunnerDeps) {
    this.#deps = deps;
    this.#heapUse = deps.heapUse ?? oldGenerationPressure;
    this.#heapGuard = new HeapGuard(this.#heapUse);
  }

  /** The memory that queries hold now. */
  get heldBytes(): number {
    return Atomics.load(this.#total, 0) * unitBytes;
  }

  get samplesMax(): number {
    return this.#deps.limits.samplesMax;
  }

  get workers(): QueryWorkers | undefined {
    return this.#deps.workers;
  }

  get workerCount(): number {
    const pools = this.dispatcher?.pools;
    return pools === undefined ? 0 : pools.queries.size + pools.rules.size;
  }

  /**
   * Opens an account for a read that is no evaluation of a query on this broker. A read for another broker is treated as a rule, because
   * it may serve one, and because that broker has already admitted the query.
   */
  openAccount(reader: "client" | "broker"): QueryMeter {
    return new QueryMeter({ ...this.#memory(), isRule: reader === "broker" }, this.#heapUse);
  }

  #memory(): RunningQueryDeps["memory"] {
    return { total: this.#total, bytesMax: this.#deps.limits.memoryBytesMax ?? 2 ** 30 };
  }

  begin(call: QueryCall): RunningQuery {
    const { limiter, draining } = this.#deps;
    const query = new RunningQuery(call, {
      limiter,
      waitForTrial: (signal) => this.#waitForTrial(call.text, signal),
      draining,
      memory: this.#memory(),
      heapUse: this.#heapUse,
      heapGuard: this.#heapGuard,
      onEnd: (ended) => {
        if (this.running.delete(ended)) this.#deps.onEnd?.(ended);
      },
    });
    if (call.partOf === undefined) this.running.add(query);
    return query;
  }

  /**
   * An expression that was long the last time is still tried, because its range may be shorter now. It has a separate queue, so that
   * a burst of such queries does not delay the others.
   */
  async #waitForTrial(text: string, signal: AbortSignal): Promise<() => void> {
    const endTrial = await this.#trials.wait(signal);
    // This is checked after the wait, because the first queries of a burst show that it is long.
    if (this.dispatcher?.wasLong(text) !== true) return endTrial;
    endTrial();
    return await this.#trialsOfLong.wait(signal);
  }
}

const defaultRunners = new WeakMap<object, QueryRunner>();

/** Returns the runner of a service. A service that was created without one gets a runner without workers. */
export function runnerOf(
  deps: Omit<QueryRunnerDeps, "limits"> & QueryLimits & { readonly runner?: QueryRunner },
): QueryRunner {
  if (deps.runner !== undefined) return deps.runner;
  const runner =
    defaultRunners.get(deps) ??
    new QueryRunner({ limiter: deps.limiter, draining: deps.draining, limits: deps });
  defaultRunners.set(deps, runner);
  return runner;
}
