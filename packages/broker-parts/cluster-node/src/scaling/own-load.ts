import { availableParallelism } from "node:os";
import { performance } from "node:perf_hooks";
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { BrokerLoadSchema } from "@mon/proto";
import { memoryLimitBytes, type RollingLatency, RollingRate } from "@mon/runtime";

/** What it works with. */
export interface OwnLoadDeps {
  /** How long agents wait for their answers. */
  readonly ackLatency: Pick<RollingLatency, "summary">;
  /** Connections of agents. */
  readonly connections: () => number;
}

const windowMs = 60_000;
const readEveryMs = 1_000;
/** Readings from which on a rate says something: the start of a broker is no load. */
const readingsMin = 5;

/** How busy this broker is, over the last minute. */
export class OwnLoad {
  readonly #deps: OwnLoadDeps;
  /** Milliseconds of all threads, and those in which the main thread was busy. */
  readonly #processor = new RollingRate(windowMs);
  readonly #mainThread = new RollingRate(windowMs);
  #readings = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(deps: OwnLoadDeps) {
    this.#deps = deps;
  }

  start(): void {
    // Readings keep no process alive.
    this.#timer = setInterval(() => this.#read(), readEveryMs).unref();
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /** What is not known yet is left out. */
  get message(): MessageInitShape<typeof BrokerLoadSchema> {
    const { ackLatency, connections } = this.#deps;
    const { count, p95Ms } = ackLatency.summary();
    const { cpu } = this;
    return {
      memory: process.memoryUsage.rss() / memoryLimitBytes(),
      agentConnections: connections(),
      ...(cpu !== undefined && { cpu }),
      ...(count > 0 && { ackP95Ms: p95Ms }),
    };
  }

  /**
   * Share of the processor time that it can have: the main thread has one core, however many there are, and a broker whose main
   * thread is busy all the time is at its end.
   */
  get cpu(): number | undefined {
    if (this.#readings < readingsMin) return undefined;
    const ofMachine = this.#processor.perSecond / 1_000 / availableParallelism();
    return Math.min(1, Math.max(ofMachine, this.#mainThread.perSecond / 1_000));
  }

  #read(): void {
    const nowMs = performance.now();
    const { user, system } = process.cpuUsage();
    this.#processor.read((user + system) / 1_000, nowMs);
    this.#mainThread.read(performance.eventLoopUtilization().active, nowMs);
    this.#readings++;
  }
}
