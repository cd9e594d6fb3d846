import type { RuleSample } from "@mon/alerts";
import { Labels } from "@mon/promql";

/** What the heartbeats of hosts say of their senders: how far the clock is ahead, and how many reports were dropped since the start. */
export type Senders = () => Iterable<
  readonly [
    instance: string,
    sender: { readonly clockOffsetMs: number | undefined; readonly reportsDropped: number },
  ]
>;

/** `mon_host_clock_offset_seconds`, and `mon_host_reports_dropped_total` of the few hosts that have dropped any. */
export function samplesOfSenders(senders: Senders): RuleSample[] {
  const samples: RuleSample[] = [];
  for (const [instance, { clockOffsetMs, reportsDropped }] of senders()) {
    const add = (name: string, value: number): void =>
      void samples.push({ labels: Labels.from(Object.entries({ __name__: name, instance })), value });
    // Finer digits are the network's delay, and cost a store its compression.
    if (clockOffsetMs !== undefined)
      add("mon_host_clock_offset_seconds", Math.round(clockOffsetMs / 100) / 10 || 0);
    if (reportsDropped > 0) add("mon_host_reports_dropped_total", reportsDropped);
  }
  return samples;
}
