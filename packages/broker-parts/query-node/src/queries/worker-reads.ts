import { nextQueryTurn } from "@mon/base/node";
import type { SeriesSamples } from "@mon/promql";
import type { StoreSnapshot } from "@mon/store/internal";
import type { StoredSeries } from "../series/host-series-source.ts";
import { packSeries } from "./packed-series.ts";
import type { TaskControl } from "./tasks.ts";
import type { Batch, MainCalls, OpenRead } from "./worker-protocol.ts";

/** Serves the reads of a task that runs in a worker. It holds their snapshots until the worker has finished with them, or has died. */
export class WorkerReads {
  /** The error of a read. The worker gets only a copy, without its class. */
  failure: unknown;
  readonly #stored: StoredSeries;
  readonly #control: TaskControl;
  readonly #snapshots = new Map<number, StoreSnapshot>();
  readonly #streams = new Map<number, AsyncIterator<readonly SeriesSamples[]>>();
  readonly #warnings = new Set<string>();
  #isClosed = false;

  constructor(stored: StoredSeries, control: TaskControl) {
    this.#stored = stored;
    this.#control = control;
  }

  async open(
    { readId, request }: OpenRead,
    transfer: ArrayBuffer[],
  ): Promise<ReturnType<MainCalls["openRead"]>> {
    const { signal, meter } = this.#control;
    const wanted = {
      ...request,
      signal,
      memory: meter,
      warn: (message: string) => void this.#warnings.add(message),
    };
    const snapshot = await this.#stored.snapshot?.(wanted).catch(this.#fail);
    if (this.#isClosed) {
      snapshot?.release([]);
      throw new Error("the task has ended");
    }
    if (snapshot !== undefined) {
      this.#snapshots.set(readId, snapshot);
      for (const buffer of snapshot.buffers) transfer.push(buffer);
      return { snapshot: snapshot.data, hostIds: this.#stored.hostIds };
    }
    const { source } = this.#stored;
    // Each batch is copied before the next one is read, so the source may reuse its memory.
    this.#streams.set(readId, (source.lend?.(wanted) ?? source.select(wanted))[Symbol.asyncIterator]());
    return await this.next(readId, transfer);
  }

  async next(readId: number, transfer: ArrayBuffer[]): Promise<Batch> {
    const { signal, meter } = this.#control;
    const stream = this.#streams.get(readId)!;
    // The worker counts the turn, when it evaluates the batch.
    await nextQueryTurn(signal, 0);
    const { done, value } = await stream.next().catch(this.#fail);
    const warnings = [...this.#warnings];
    this.#warnings.clear();
    return { warnings, series: packSeries(done ? [] : value, transfer, meter), hasMore: !done };
  }

  close(readId: number, damage: readonly string[]): void {
    this.#snapshots.get(readId)?.release(damage);
    this.#snapshots.delete(readId);
    // The task needs no more of this read, so a late error does not affect it.
    this.#streams
      .get(readId)
      ?.return?.()
      .catch(() => {});
    this.#streams.delete(readId);
  }

  closeAll(): void {
    this.#isClosed = true;
    for (const readId of [...this.#snapshots.keys(), ...this.#streams.keys()]) this.close(readId, []);
  }

  readonly #fail = (error: unknown): never => {
    this.failure = this.#control.meter.refusal ?? error;
    throw error;
  };
}
