import { createCounters, type IntakeCounters } from "@mon/intake";
import { addCounters } from "@mon/runtime";
import type { Registry } from "prom-client";
import { addSampleMetric, rejectionsMetric } from "../observe/protocol-metrics.ts";

/**
 * Counts what was received over one protocol other than mon's own.
 *
 * @deprecated `Intake.rejected` counts the rejections of all protocols.
 */
export class ProtocolActivity {
  /** The counters for what was submitted to the intake. */
  readonly counters: IntakeCounters = createCounters();
  readonly #rejectedEarly = new Map<string, number>();

  /** Counts what was rejected before it reached the intake. */
  readonly rejected = (reason: string, count: number): void => {
    this.#rejectedEarly.set(reason, (this.#rejectedEarly.get(reason) ?? 0) + count);
  };

  /** The counts of everything that was not stored, by reason. */
  get rejections(): ReadonlyMap<string, number> {
    const { rejections, reportsRefused } = this.counters;
    const all = new Map<string, number>([["unavailable", reportsRefused]]);
    for (const [reason, count] of [...this.#rejectedEarly, ...rejections])
      all.set(reason, (all.get(reason) ?? 0) + count);
    return all;
  }
}

/**
 * Registers the metrics for stored and rejected samples by protocol.
 *
 * @param all - the combined counters of mon's own protocol and of `others`
 * @param uncounted - protocols that are not included in `all`
 * @deprecated `Intake.rejected` counts the rejections of all protocols.
 */
export function addProtocolMetrics(
  registry: Registry,
  all: IntakeCounters,
  others: Readonly<Record<string, ProtocolActivity>>,
  uncounted: Readonly<Record<string, ProtocolActivity>> = {},
): void {
  const activities = Object.entries({ ...others, ...uncounted });
  const nativeOf = (read: (counters: IntakeCounters) => number): number =>
    Object.values(others).reduce((rest, { counters }) => rest - read(counters), read(all));
  addSampleMetric(registry, all, others, uncounted);
  addCounters(registry, rejectionsMetric, () => [
    ...Array.from(
      all.rejections.keys(),
      (reason) =>
        [{ protocol: "mon", reason }, nativeOf(({ rejections }) => rejections.get(reason) ?? 0)] as const,
    ),
    [{ protocol: "mon", reason: "unavailable" }, nativeOf(({ reportsRefused }) => reportsRefused)] as const,
    ...activities.flatMap(([protocol, { rejections }]) =>
      Array.from(rejections, ([reason, count]) => [{ protocol, reason }, count] as const),
    ),
  ]);
}
