import { availableParallelism } from "node:os";
import { performance } from "node:perf_hooks";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { oldGenerationUse } from "@mon/base/node";
import type { BrokerLoadSchema } from "@mon/proto";
import {
  addGauge,
  alignedInterval,
  memoryLimitBytes,
  privateMemoryBytes,
  type RollingLatency,
  RollingRate,
  residentMemoryBytes,
} from "@mon/runtime";
import type { Registry } from "prom-client";

/** The dependencies of {@link OwnLoad}. */
export interface OwnLoadDeps {
  /** How long agents wait for their answers. */
  readonly ackLatency: Pick<RollingLatency, "summary">;
  /** Connections of agents. */
  readonly connections: () => number;
}

type LoadMessage = MessageInitShape<typeof BrokerLoadSchema>;

const windowMs = 60_000;
const readEveryMs = 1_000;
/** Readings that are needed before CPU use is reported, so that the work of starting up does not count as load. */
const readingsMin = 5;
/** Above this share of the old generation, V8 aborts a process that spends most of its time collecting garbage, as a busy broker then does. */
const usableHeapShare = 0.8;

/** How busy this broker is, over the last minute. */
export class OwnLoad {
  readonly #deps: OwnLoadDeps;
  /** The CPU time of all threads, and the time for which the main thread was busy, in milliseconds. */
  readonly #processor = new RollingRate(windowMs);
  readonly #mainThread = new RollingRate(windowMs);
  /** The CPU time of the main thread. Unlike its busy time, this leaves out stalls and the time of other processes. */
  readonly #mainThreadCpu = new RollingRate(windowMs);
  #readings = 0;
  /** Every ping from a peer asks for the message, and measuring it reads several files, so it is kept until the next reading. */
  #message: LoadMessage | undefined;
  #endInterval: (() => void) | undefined;

  constructor(deps: OwnLoadDeps) {
    this.#deps = deps;
  }

  start(): void {
    this.#endInterval = alignedInterval(() => this.#read(), readEveryMs);
  }

  stop(): void {
    this.#endInterval?.();
  }

  addTo(registry: Registry): void {
    addGauge(
      registry,
      "mon_cpu_utilization_ratio",
      "CPU use over the last minute: that of all cores or that of the main thread, whichever is higher.",
      () => this.cpu ?? 0,
    );
    addGauge(
      registry,
      "mon_cpu_time_ratio",
      "CPU time over the last minute, without the time spent waiting for a core: that of the main thread, or that of all cores if higher.",
      () => this.#shareWith(this.#mainThreadCpu) ?? 0,
    );
    addGauge(
      registry,
      "mon_memory_utilization_ratio",
      "Memory use as a share of its limit: that of the process or that of the JavaScript heap, whichever is higher.",
      () =>
        Math.max(
          privateMemoryBytes() / memoryLimitBytes(),
          Math.min(1, oldGenerationUse() / usableHeapShare),
        ),
    );
  }

  /** The load in its wire form, up to a second old. Values that are not known yet are omitted. */
  get message(): LoadMessage {
    this.#message ??= this.#measure();
    return this.#message;
  }

  #measure(): LoadMessage {
    const { ackLatency, connections } = this.#deps;
    const { count, p95Ms } = ackLatency.summary();
    const { cpu } = this;
    return {
      memory: residentMemoryBytes() / memoryLimitBytes(),
      agentConnections: connections(),
      ...(cpu !== undefined && { cpu }),
      ...(count > 0 && { ackP95Ms: p95Ms }),
    };
  }

  /**
   * CPU use from 0 to 1: the larger of the process's share of all cores and the main thread's utilisation. The main thread can
   * use only one core, so a broker is saturated when that thread is always busy.
   */
  get cpu(): number | undefined {
    return this.#shareWith(this.#mainThread);
  }

  #shareWith(mainThread: RollingRate): number | undefined {
    if (this.#readings < readingsMin) return undefined;
    const ofMachine = this.#processor.perSecond / 1_000 / availableParallelism();
    return Math.min(1, Math.max(ofMachine, mainThread.perSecond / 1_000));
  }

  #read(): void {
    const nowMs = performance.now();
    const { user, system } = process.cpuUsage();
    this.#processor.read((user + system) / 1_000, nowMs);
    const busyMs = performance.eventLoopUtilization().active;
    this.#mainThread.read(busyMs, nowMs);
    // Node has this function since 22.19.
    const thread = process.threadCpuUsage?.();
    this.#mainThreadCpu.read(thread === undefined ? busyMs : (thread.user + thread.system) / 1_000, nowMs);
    this.#readings++;
    this.#message = undefined;
  }
}
