import { createHistogram, type RecordableHistogram } from "node:perf_hooks";
import type { Clock, Timer } from "@mon/base/internal";
import { addGauge, alignedDelayMs } from "@mon/runtime";
import type { Registry } from "prom-client";

/** The sampling interval, which each recorded value includes, as with Node's `monitorEventLoopDelay`. */
const resolutionMs = 10;
/** A loop that is busy for less than this share of the time is sampled less often, because the samples would be most of its cost. */
const quiet = { utilization: 0.1, intervalMs: 125 } as const;
const ticksPerMinute = 60;

/** The statistics that prom-client would export, with its descriptions. */
const statistics: readonly (readonly [
  name: string,
  help: string,
  read: (delays: RecordableHistogram) => number,
])[] = [
  ["min", "The minimum recorded event loop delay.", ({ min }) => min],
  ["max", "The maximum recorded event loop delay.", ({ max }) => max],
  ["mean", "The mean of the recorded event loop delays.", ({ mean }) => mean],
  ["stddev", "The standard deviation of the recorded event loop delays.", ({ stddev }) => stddev],
  ...[50, 90, 99].map(
    (percent) =>
      [
        `p${percent}`,
        `The ${percent}th percentile of the recorded event loop delays.`,
        (delays: RecordableHistogram) => delays.percentile(percent),
      ] as const,
  ),
];

/** Samples the delay of the event loop for all who report it. Each of Node's monitors would wake an idle process 100 times a second. */
export class LoopDelay {
  readonly #clock: Pick<Clock, "setTimeout">;
  readonly #monotonicNow: () => number;
  readonly #busyMs: () => number;
  /** In nanoseconds. */
  readonly #ofMinute = createHistogram();
  readonly #sinceScrape = createHistogram();
  #timer: Timer | undefined;
  #isQuiet = false;
  #ticks = 0;
  #lastTick = { atMs: 0, busyMs: 0 };

  /** @param busyMs - the total time for which the loop was not waiting */
  constructor(clock: Pick<Clock, "setTimeout">, monotonicNow: () => number, busyMs: () => number) {
    this.#clock = clock;
    this.#monotonicNow = monotonicNow;
    this.#busyMs = busyMs;
  }

  start(): void {
    const intervalMs = this.#isQuiet ? alignedDelayMs(quiet.intervalMs, this.#monotonicNow()) : resolutionMs;
    const dueMs = this.#monotonicNow() + intervalMs;
    this.#timer = this.#clock.setTimeout(() => {
      this.#record(Math.max(0, this.#monotonicNow() - dueMs));
      // The samples that were left out count as punctual.
      for (let ms = 2 * resolutionMs; ms <= intervalMs; ms += resolutionMs) this.#record(0);
      this.start();
    }, intervalMs);
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** Call it once a second. @returns the 99th percentile of the current minute, in milliseconds */
  tick(): number {
    const now = { atMs: this.#monotonicNow(), busyMs: this.#busyMs() };
    this.#isQuiet = now.busyMs - this.#lastTick.busyMs < quiet.utilization * (now.atMs - this.#lastTick.atMs);
    this.#lastTick = now;
    const p99Ms = Math.max(0, this.#ofMinute.percentile(99) / 1e6 - resolutionMs);
    if (++this.#ticks % ticksPerMinute === 0) this.#ofMinute.reset();
    return p99Ms;
  }

  /** Replaces prom-client's gauges of the delay. They describe the time since the previous scrape. */
  addTo(registry: Registry): void {
    let values: number[] = [];
    for (const [index, [name, help]] of statistics.entries()) {
      const fullName = `nodejs_eventloop_lag_${name}_seconds`;
      registry.removeSingleMetric(fullName);
      addGauge(registry, fullName, help, () => {
        if (index === 0) {
          values = statistics.map(([, , read]) => read(this.#sinceScrape) / 1e9);
          this.#sinceScrape.reset();
        }
        return values[index] ?? 0;
      });
    }
  }

  #record(lateMs: number): void {
    const ns = Math.round((resolutionMs + lateMs) * 1e6);
    this.#ofMinute.record(ns);
    this.#sinceScrape.record(ns);
  }
}
