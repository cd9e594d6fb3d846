import type { SampleInput } from "@mon/client";

/** The names of all collectors. */
export const collectorNames = [
  "cpu",
  "load",
  "memory",
  "swap",
  "disk",
  "filesystem",
  "network",
  "process",
  "uptime",
] as const;

/** The name of a collector, as `--include` and `--exclude` take it. */
export type CollectorName = (typeof collectorNames)[number];

/** Collects the metrics of one subsystem, such as CPU or memory. */
export interface Collector {
  readonly name: CollectorName;
  /**
   * Returns the current samples. A value that is computed from two readings is omitted on the first call.
   *
   * @throws if the subsystem cannot be read; the next call tries again
   */
  collect(): readonly SampleInput[] | Promise<readonly SampleInput[]>;
}
