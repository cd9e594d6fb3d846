import { setTimeout as delay } from "node:timers/promises";
import type { LimitedSeries, LimitedSeriesLog } from "@mon/intake";
import type { QuerySource } from "@mon/query";
import type { Series } from "@mon/store";
import { withoutPartLabel } from "@mon/store/internal";
import type { LimitedHostFacts } from "../health/facts.ts";

type Cause = Pick<LimitedHostFacts, "metric" | "label" | "values" | "largestMetric">;

/** Dependencies of {@link LimitCauses}. */
export interface LimitCausesDeps {
  readonly log: Pick<LimitedSeriesLog, "recent">;
  readonly source: QuerySource;
  readonly monotonicNow: () => number;
}

/** Maximum number of hosts for which a cause is reported. */
export const limitedHostsMax = 5;
/** Minimum interval between reads of a host's index, which may be large. */
const refreshMs = 30_000;
/** How long the status waits for the index. After that the cause is derived from the rejected series alone. */
const waitMsMax = 1_000;

/** Finds the metric and the label that have taken a host to its series limit. */
export class LimitCauses {
  readonly #deps: LimitCausesDeps;
  #known = new Map<
    string,
    { readonly metric: string; readonly atMs: number; readonly cause: Promise<Cause> }
  >();

  constructor(deps: LimitCausesDeps) {
    this.#deps = deps;
  }

  /** Explains the hosts whose samples this broker has rejected most. Never rejects. */
  async list(): Promise<LimitedHostFacts[]> {
    const nowMs = this.#deps.monotonicNow();
    const before = this.#known;
    this.#known = new Map();
    const hosts = this.#deps.log.recent().slice(0, limitedHostsMax);
    return await Promise.all(
      hosts.map(async (host) => {
        const { hostId, samples, metric } = host;
        const withoutIndex = (): Cause => causeOf(host, []);
        let entry = before.get(hostId);
        if (entry?.metric !== metric || nowMs - entry.atMs > refreshMs)
          entry = {
            metric,
            atMs: nowMs,
            cause: this.#storedSeries(hostId).then((stored) => causeOf(host, stored), withoutIndex),
          };
        this.#known.set(hostId, entry);
        const cause = await Promise.race([entry.cause, delay(waitMsMax, undefined, { ref: false })]);
        return { hostId, samples, ...(cause ?? withoutIndex()) };
      }),
    );
  }

  async #storedSeries(hostId: string): Promise<readonly Series[]> {
    const selector = { hostIds: [hostId], signal: AbortSignal.timeout(refreshMs) };
    for await (const { series } of this.#deps.source.view().series(selector)) return series;
    return [];
  }
}

/**
 * Finds the label that grew: the one with the most rejected values that the metric did not have before. On a tie, the label
 * with more values in total wins.
 */
function causeOf({ metric, examples }: LimitedSeries, stored: readonly Series[]): Cause {
  const values = new Map<string, Set<string>>();
  const seriesOfMetric = new Map<string, number>();
  const add = ({ labels }: Series): void => {
    for (const { name, value } of labels)
      values.set(name, (values.get(name) ?? new Set<string>()).add(value));
  };
  for (const one of stored) {
    seriesOfMetric.set(one.name, (seriesOfMetric.get(one.name) ?? 0) + 1);
    if (one.name === metric) add(withoutPartLabel(one));
  }
  const before = new Map(Array.from(values, ([name, { size }]) => [name, size]));
  for (const one of examples) add(one);
  const [grown] = Array.from(values, ([label, { size }]) => ({
    label,
    size,
    added: size - (before.get(label) ?? 0),
  }))
    .filter(({ size }) => size > 1)
    .sort((a, b) => b.added - a.added || b.size - a.size);
  let largestMetric = "";
  for (const [name, count] of seriesOfMetric)
    if (count > (seriesOfMetric.get(largestMetric) ?? 0)) largestMetric = name;
  return { metric, label: grown?.label ?? "", values: grown?.size ?? 0, largestMetric };
}
