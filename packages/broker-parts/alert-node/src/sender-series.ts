import type { RuleSample } from "@mon/alerts";
import { Labels } from "@mon/promql";

/**
 * Lists what each host's heartbeats report: how far its clock is ahead, and how many reports it has dropped since it
 * started.
 */
export type Senders = () => Iterable<
  readonly [
    instance: string,
    sender: { readonly clockOffsetMs: number | undefined; readonly reportsDropped: number },
  ]
>;

/** Returns samples of `mon_host_clock_offset_seconds`, and of `mon_host_reports_dropped_total` for hosts that dropped any. */
export function samplesOfSenders(senders: Senders): RuleSample[] {
  const samples: RuleSample[] = [];
  for (const [instance, { clockOffsetMs, reportsDropped }] of senders()) {
    const add = (name: string, value: number): void =>
      void samples.push({ labels: Labels.from(Object.entries({ __name__: name, instance })), value });
    // The offset is rounded to 0.1 s. Finer digits only reflect network delay, and compress badly.
    if (clockOffsetMs !== undefined)
      add("mon_host_clock_offset_seconds", Math.round(clockOffsetMs / 100) / 10 || 0);
    if (reportsDropped > 0) add("mon_host_reports_dropped_total", reportsDropped);
  }
  return samples;
}
