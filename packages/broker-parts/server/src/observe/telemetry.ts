import type { Clock } from "@mon/base/internal";
import type { IntakeCounters } from "@mon/intake";
import { alignedInterval, RollingLatency, RollingRate } from "@mon/runtime";
import { DiskMetrics } from "./disk-metrics.ts";
import { LoopDelay } from "./loop-delay.ts";
import { NetworkTraffic } from "./network-traffic.ts";
import { QueryMetrics } from "./query-metrics.ts";

/** Measuring must not keep the process alive. */
const backgroundTimers: Pick<Clock, "setTimeout"> = {
  setTimeout(callback, delayMs) {
    const timer = setTimeout(callback, delayMs).unref();
    return { cancel: () => clearTimeout(timer) };
  },
};

/** Measurements of the broker itself. */
export class Telemetry {
  readonly ackLatency: RollingLatency = new RollingLatency();
  readonly reportRate: RollingRate = new RollingRate();
  readonly sampleRate: RollingRate = new RollingRate();
  readonly queries: QueryMetrics = new QueryMetrics();
  readonly traffic: NetworkTraffic = new NetworkTraffic();
  readonly disk: DiskMetrics = new DiskMetrics();
  /** Open report streams. */
  streams = 0;
  /** Failed calls by gRPC code name. */
  readonly callErrors: Map<string, number> = new Map<string, number>();
  /** 99th percentile of the event loop's delay over the past minute, in milliseconds. */
  eventLoopDelayP99Ms = 0;
  readonly loopDelay: LoopDelay = new LoopDelay(
    backgroundTimers,
    () => performance.now(),
    () => performance.now() - performance.nodeTiming.idleTime,
  );
  readonly #clock: Clock;
  readonly #counters: IntakeCounters;
  #endInterval: (() => void) | undefined;

  constructor(clock: Clock, counters: IntakeCounters) {
    this.#clock = clock;
    this.#counters = counters;
  }

  /** Call it before the first connection, as traffic is counted from then on. */
  start(): void {
    this.traffic.start();
    this.disk.start();
    this.loopDelay.start();
    this.#tick();
    this.#endInterval = alignedInterval(() => this.#tick(), 1_000);
  }

  /** Idempotent. */
  stop(): void {
    this.traffic.stop();
    this.disk.stop();
    this.#endInterval?.();
    this.loopDelay.stop();
  }

  countCallError(code: string): void {
    this.callErrors.set(code, (this.callErrors.get(code) ?? 0) + 1);
  }

  #tick(): void {
    const nowMs = this.#clock.now();
    this.reportRate.read(this.#counters.reports, nowMs);
    this.sampleRate.read(this.#counters.samples, nowMs);
    this.eventLoopDelayP99Ms = this.loopDelay.tick();
  }
}
