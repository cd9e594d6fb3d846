import { isDeepStrictEqual } from "node:util";
import { type Clock, monotonicNow, type Timer } from "@mon/base/internal";
import type { Logger } from "@mon/runtime";
import { HostRequestError } from "./host-request-error.ts";
import type { ScanRequest } from "./scan-target.ts";
import type { SharedScans } from "./shared-scans.ts";

/** What to scan, and how often. */
export interface ScanPlan {
  readonly ranges: readonly string[];
  readonly port: number;
  readonly intervalMs: number;
}

/** The initial plan, and the dependencies of {@link ScanSchedule}. */
export interface ScanScheduleDeps extends ScanPlan {
  readonly scans: Pick<SharedScans, "isOwn" | "begin">;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** How long after the start the first scan begins, in milliseconds: by then the broker knows the ring. */
const firstMs = 10_000;
/** How long to wait, in milliseconds, when another scan has the same addresses or too many scans are running. */
const retryMs = 10_000;

/** Scans the same ranges at intervals, while this broker is the one that runs the scans. */
export class ScanSchedule {
  readonly #deps: ScanScheduleDeps;
  #plan: ScanPlan;
  #isRunning = false;
  /** When the last scan of the plan's ranges was due, by the monotonic clock; undefined before the first. */
  #dueMs: number | undefined;
  #timer: Timer | undefined;

  constructor(deps: ScanScheduleDeps) {
    this.#deps = deps;
    this.#plan = deps;
  }

  /** Replaces the plan. New ranges or a new port are scanned soon, as after the start. A new interval counts from the last scan. */
  configure(plan: ScanPlan): void {
    const { ranges, port, intervalMs } = this.#plan;
    this.#plan = plan;
    if (!this.#isRunning) return;
    if (plan.port !== port || !isDeepStrictEqual(plan.ranges, ranges)) {
      this.stop();
      this.start();
    } else if (plan.intervalMs !== intervalMs && this.#dueMs !== undefined)
      this.#arm(Math.max(0, this.#dueMs + plan.intervalMs - monotonicNow(this.#deps.clock)));
  }

  start(): void {
    this.#isRunning = true;
    if (this.#plan.ranges.length > 0) this.#arm(firstMs);
  }

  stop(): void {
    this.#isRunning = false;
    this.#dueMs = undefined;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #arm(waitMs: number): void {
    const { clock } = this.#deps;
    this.#timer?.cancel();
    this.#timer = clock.setTimeout(() => {
      this.#dueMs = monotonicNow(clock);
      this.#arm(this.#plan.intervalMs);
      void this.#begin();
    }, waitMs);
  }

  async #begin(): Promise<void> {
    const { scans, logger } = this.#deps;
    const { ranges, port } = this.#plan;
    // Ranges in the configuration are meant to be scanned, even large ones.
    const request: ScanRequest = { ranges, port, excludes: [], probesPerSecond: 0, allowLarge: true };
    try {
      if (scans.isOwn) await scans.begin(request);
    } catch (error) {
      if (!(error instanceof HostRequestError))
        logger.error({ ranges, err: error }, "could not start a scheduled scan");
      else if (this.#timer !== undefined) this.#arm(retryMs);
    }
  }
}
