import { createCounters, type IntakeCounters } from "@mon/intake";
import { addCounters } from "@mon/runtime";
import type { Registry } from "prom-client";

/** What has come by a protocol other than mon's own. */
export class ProtocolActivity {
  /** Of what was submitted to the intake. */
  readonly counters: IntakeCounters = createCounters();
  readonly #turnedAway = new Map<string, number>();

  /** Counts what was turned away before. */
  readonly rejected = (reason: string, count: number): void => {
    this.#turnedAway.set(reason, (this.#turnedAway.get(reason) ?? 0) + count);
  };

  /** All that was not stored, by reason. */
  get rejections(): ReadonlyMap<string, number> {
    const { rejections, reportsRefused } = this.counters;
    const all = new Map<string, number>([["unavailable", reportsRefused]]);
    for (const [reason, count] of [...this.#turnedAway, ...rejections])
      all.set(reason, (all.get(reason) ?? 0) + count);
    return all;
  }
}

/**
 * Adds what came by each protocol, and what of it was not stored.
 *
 * @param all - what has come by mon's own protocol and by `others`
 * @param uncounted - protocols that `all` leaves out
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
  addCounters(
    registry,
    {
      name: "mon_protocol_samples_total",
      help: "Samples stored, by the protocol that brought them.",
      labelNames: ["protocol"],
    },
    () => [
      [{ protocol: "mon" }, nativeOf(({ samples }) => samples)] as const,
      ...activities.map(([protocol, { counters }]) => [{ protocol }, counters.samples] as const),
    ],
  );
  addCounters(
    registry,
    {
      name: "mon_protocol_rejections_total",
      help: "Samples, reports and requests that were not stored, by protocol and reason; senders repeat those with the reason unavailable.",
      labelNames: ["protocol", "reason"],
    },
    () => [
      ...Array.from(
        all.rejections.keys(),
        (reason) =>
          [{ protocol: "mon", reason }, nativeOf(({ rejections }) => rejections.get(reason) ?? 0)] as const,
      ),
      [{ protocol: "mon", reason: "unavailable" }, nativeOf(({ reportsRefused }) => reportsRefused)] as const,
      ...activities.flatMap(([protocol, { rejections }]) =>
        Array.from(rejections, ([reason, count]) => [{ protocol, reason }, count] as const),
      ),
    ],
  );
}
