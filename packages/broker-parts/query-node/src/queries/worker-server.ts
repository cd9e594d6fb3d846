/** The worker's side of `worker-protocol.ts`. */

import type { MessagePort } from "node:worker_threads";
import { nextQueryTurn, registerQuery } from "@mon/base/node";
import type { SelectRequest, SeriesSamples, SeriesSource } from "@mon/promql";
import type { Divide, PartResult } from "@mon/promql/internal";
import type { Querier } from "@mon/store/internal";
import { HostSeriesSource } from "../series/host-series-source.ts";
import { heapUseMax } from "./heap-guard.ts";
import { packedBytes, packSeries, unpackSeries } from "./packed-series.ts";
import { PortCalls, prefetched } from "./port-calls.ts";
import { QueryMeter } from "./query-meter.ts";
import type { PartInput, WorkerInput } from "./task.ts";
import { runTask } from "./tasks.ts";
import type {
  BodyPart,
  MainCalls,
  PackedPart,
  TaskRequest,
  TaskResponse,
  WorkerCalls,
} from "./worker-protocol.ts";

/** Opens the `data` of a store's snapshot, or a shard of it. `damage` lists what the reads so far have found. */
export type OpenSnapshot = (
  data: unknown,
  shard: PartInput["shard"],
) => Querier & { readonly damage: readonly string[] };

interface RunningTask {
  readonly taskId: number;
  readonly cancel: AbortController;
  readonly meter: QueryMeter;
  readonly missing: Set<string>;
  readonly shard: PartInput["shard"];
  body?: Iterator<Uint8Array> | undefined;
}

/** A part of a body is sent when it has this size. */
const partBytes = 128 * 1024;

/** Runs the tasks that arrive at a port. They run concurrently and take turns, so a short one never waits for a long one. */
export class WorkerServer {
  readonly #calls: PortCalls<WorkerCalls, MainCalls>;
  readonly #openSnapshot: OpenSnapshot;
  readonly #tasks = new Map<number, RunningTask>();
  #lastReadId = 0;

  constructor(port: MessagePort, openSnapshot: OpenSnapshot) {
    this.#openSnapshot = openSnapshot;
    this.#calls = new PortCalls<WorkerCalls, MainCalls>(port, {
      ping: () => {},
      run: (request, transfer) => this.#run(request, transfer),
      continueBody: async (taskId, transfer) => {
        const task = this.#tasks.get(taskId);
        if (task === undefined) throw new Error("the query was cancelled");
        await nextQueryTurn(task.cancel.signal);
        return this.#nextPart(task, transfer);
      },
      cancel: (taskId) => {
        this.#tasks.get(taskId)?.cancel.abort();
        this.#tasks.delete(taskId);
      },
    });
  }

  async #run(request: TaskRequest, transfer: ArrayBuffer[]): Promise<TaskResponse> {
    const { taskId, name, input, samplesMax } = request;
    // Only the main thread pauses its queries.
    const meter = new QueryMeter(request.meter, undefined, heapUseMax.unpaused);
    const shard = "shard" in input ? input.shard : undefined;
    const task: RunningTask = { taskId, shard, cancel: new AbortController(), meter, missing: new Set() };
    const { signal } = task.cancel;
    this.#tasks.set(taskId, task);
    registerQuery(signal, { weight: request.parts, onLong: () => this.#calls.notify("becameLong", taskId) });
    const source: SeriesSource = {
      select: (wanted) => this.#read(task, wanted, "select"),
      lend: (wanted) => this.#read(task, wanted, "lend"),
    };
    const cached = request.cached && (await unpackSeries(request.cached, signal));
    const unpacked = async (result: PackedPart): Promise<PartResult> => ({
      ...result,
      series: await unpackSeries(result.series, signal),
    });
    const workers = Array.from(
      { length: request.workers },
      (_, worker) => (part: WorkerInput) =>
        this.#calls.call("runPart", { taskId, worker, input: part }).then(unpacked),
    );
    const divide: Divide = (part, reads) =>
      this.#calls.call("divide", { taskId, part, reads }).then((result) => result && unpacked(result));
    const control = { signal, meter, samplesMax, divide: request.isDivisible ? divide : undefined };
    const { value, series, body } = await runTask({ name, input, cached }, source, control, workers);
    task.body = body?.[Symbol.iterator]();
    return {
      value,
      series: series && packSeries(series, transfer, meter),
      body: this.#nextPart(task, transfer),
      missing: [...task.missing],
    };
  }

  #nextPart({ taskId, body }: RunningTask, transfer: ArrayBuffer[]): BodyPart {
    const pieces: Uint8Array[] = [];
    for (let bytes = 0; bytes < partBytes; ) {
      const next = body?.next();
      if (next === undefined || next.done) {
        this.#tasks.delete(taskId);
        return { pieces, hasMore: false };
      }
      const { buffer, byteLength } = next.value;
      // A small piece is a view of Node's buffer pool, which cannot be transferred.
      const own =
        buffer instanceof ArrayBuffer && buffer.byteLength === byteLength
          ? buffer
          : new Uint8Array(next.value).buffer;
      pieces.push(new Uint8Array(own));
      transfer.push(own);
      bytes += byteLength;
    }
    return { pieces, hasMore: true };
  }

  async *#read(
    { taskId, cancel, meter, missing, shard }: RunningTask,
    wanted: SelectRequest,
    method: "select" | "lend",
  ): AsyncGenerator<readonly SeriesSamples[]> {
    const { signal: _signal, memory: _memory, warn, ...request } = wanted;
    const id = { taskId, readId: ++this.#lastReadId };
    // The index of last values cannot be read in shards.
    const lastOnly = request.lastOnly && shard === undefined;
    const opened = await this.#calls.call("openRead", {
      ...id,
      request: { ...request, lastOnly, instanceShard: shard },
    });
    let damage: readonly string[] = [];
    try {
      if ("snapshot" in opened) {
        const store = this.#openSnapshot(opened.snapshot, shard);
        damage = store.damage;
        yield* new HostSeriesSource(store, nextQueryTurn, missing, opened.hostIds)[method](wanted);
        return;
      }
      if (shard !== undefined) throw new Error("only a snapshot can be read in shards");
      for await (const { series, warnings } of prefetched(opened, () =>
        this.#calls.call("continueRead", id),
      )) {
        for (const warning of warnings) warn?.(warning);
        yield await unpackSeries(series, cancel.signal);
        meter.release(packedBytes(series));
      }
    } finally {
      this.#calls.notify("closeRead", { ...id, damage });
    }
  }
}
