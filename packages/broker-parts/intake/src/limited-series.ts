import { decodeSamples, type Fragment, type Series, seriesKey, type WriteFate } from "@mon/store";
import { isListed, rowCountOf, withoutPartLabel } from "@mon/store/internal";

/** A host whose new series were rejected because it reached its series limit. */
export interface LimitedSeries {
  readonly hostId: string;
  /** Number of rejected samples. */
  readonly samples: number;
  /** The metric that most of them belong to. */
  readonly metric: string;
  /** Some rejected series of that metric. */
  readonly examples: readonly Series[];
}

interface HostRecord {
  readonly sinceMs: number;
  lastMs: number;
  samples: number;
  /** Total length of the series keys of all examples. */
  length: number;
  readonly metrics: Map<string, { samples: number; readonly examples: Map<string, Series> }>;
}

/** A host is forgotten this long after its last rejection. If rejections continue, its counts are reset at this interval. */
const keptMs = 600_000;
const limits = { hosts: 32, metrics: 256, examples: 32, length: 131_072 } as const;

/** Remembers which series were recently rejected for a series limit, in a few megabytes at most. */
export class LimitedSeriesLog {
  readonly #monotonicNow: () => number;
  /** Ordered by the time of the last rejection, oldest first. */
  readonly #hosts = new Map<string, HostRecord>();

  constructor(monotonicNow: () => number) {
    this.#monotonicNow = monotonicNow;
  }

  /** Records the samples of a fragment that the store has refused for its host's limit, if there are any. */
  add(fragment: Fragment, fate: WriteFate): void {
    const refused =
      fate.status === "retry" || fate.memoryReason !== undefined ? undefined : fate.refusedSamples;
    if (refused === undefined || refused.length === 0) return;
    const samples = decodeSamples(fragment.bytes);
    const rows = rowCountOf(fragment);
    const host = this.#touch(fragment.hostId);
    for (const place of refused) {
      const { name, labels, kind } = withoutPartLabel(samples[place]!);
      const metric = host.metrics.get(name) ?? this.#addMetric(host, name);
      // A histogram counts once.
      if (!isListed(samples[place]!)) continue;
      host.samples += rows;
      metric.samples += rows;
      if (metric.examples.size === limits.examples || host.length > limits.length) continue;
      const key = seriesKey({ name, labels });
      if (!metric.examples.has(key)) host.length += key.length;
      metric.examples.set(key, { name, labels, kind });
    }
  }

  /** Returns the hosts with recent rejections, those with the most rejected samples first. */
  recent(): LimitedSeries[] {
    const nowMs = this.#monotonicNow();
    for (const [hostId, { lastMs }] of this.#hosts) if (nowMs - lastMs > keptMs) this.#hosts.delete(hostId);
    return Array.from(this.#hosts, ([hostId, { samples, metrics }]) => {
      const [metric, { examples }] = [...metrics].reduce((a, b) => (b[1].samples > a[1].samples ? b : a));
      return { hostId, samples, metric, examples: [...examples.values()] };
    }).sort((a, b) => b.samples - a.samples);
  }

  #touch(hostId: string): HostRecord {
    const nowMs = this.#monotonicNow();
    const known = this.#hosts.get(hostId);
    const host =
      known !== undefined && nowMs - known.sinceMs < keptMs
        ? known
        : { sinceMs: nowMs, lastMs: nowMs, samples: 0, length: 0, metrics: new Map() };
    host.lastMs = nowMs;
    this.#hosts.delete(hostId);
    this.#hosts.set(hostId, host);
    if (this.#hosts.size > limits.hosts) this.#hosts.delete(this.#hosts.keys().next().value!);
    return host;
  }

  /**
   * Adds a metric. A full table first evicts its less frequent half, so that a frequent metric that appears late is still found.
   */
  #addMetric({ metrics }: HostRecord, name: string) {
    if (metrics.size === limits.metrics) {
      const ranked = [...metrics].sort(([, a], [, b]) => a.samples - b.samples);
      for (const [rare] of ranked.slice(0, limits.metrics / 2)) metrics.delete(rare);
    }
    const metric = { samples: 0, examples: new Map<string, Series>() };
    metrics.set(name, metric);
    return metric;
  }
}
