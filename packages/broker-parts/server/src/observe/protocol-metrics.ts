import type { IntakeCounters } from "@mon/intake";
import { addCounters } from "@mon/runtime";
import type { Registry } from "prom-client";

type Protocols = Readonly<Record<string, { readonly counters: IntakeCounters }>>;

export const rejectionsMetric: Parameters<typeof addCounters>[1] = {
  name: "mon_protocol_rejections_total",
  help: "Samples, reports, requests and connections that were refused or rejected, by protocol and reason; senders repeat those with the reason unavailable.",
  labelNames: ["protocol", "reason"],
};

/**
 * Registers the metric for stored samples by protocol.
 *
 * @param all - the combined counters of mon's own protocol and of `others`
 * @param uncounted - protocols that are not included in `all`
 */
export function addSampleMetric(
  registry: Registry,
  all: IntakeCounters,
  others: Protocols,
  uncounted: Protocols,
): void {
  const metric = {
    name: "mon_protocol_samples_total",
    help: "Samples stored, by the protocol that brought them.",
    labelNames: ["protocol"],
  };
  addCounters(registry, metric, () => [
    [
      { protocol: "mon" },
      Object.values(others).reduce((rest, { counters }) => rest - counters.samples, all.samples),
    ],
    ...Object.entries({ ...others, ...uncounted }).map(
      ([protocol, { counters }]) => [{ protocol }, counters.samples] as const,
    ),
  ]);
}
