import type { QueryMeter } from "./query-meter.ts";

/** Counts the CPU time of this thread for a query, from its creation until it is disposed. */
export class CpuTimer implements Disposable {
  readonly #meter: Pick<QueryMeter, "countCpu">;
  #sinceMs = threadCpuMs();
  #pauses = 0;

  constructor(meter: Pick<QueryMeter, "countCpu">) {
    this.#meter = meter;
  }

  /** Pauses during work that counts its own time, such as the parts of a divided query, one of which may run on this thread. */
  async without<Result>(work: () => Promise<Result>): Promise<Result> {
    this.#pause();
    try {
      return await work();
    } finally {
      if (--this.#pauses === 0) this.#sinceMs = threadCpuMs();
    }
  }

  [Symbol.dispose](): void {
    this.#pause();
  }

  #pause(): void {
    if (this.#pauses++ === 0) this.#meter.countCpu(threadCpuMs() - this.#sinceMs);
  }
}

/** Older releases of Node can only measure the whole process. */
function threadCpuMs(): number {
  const { user, system } = process.threadCpuUsage?.() ?? process.cpuUsage();
  return (user + system) / 1_000;
}
