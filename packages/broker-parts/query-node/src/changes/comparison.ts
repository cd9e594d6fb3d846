import type { Labels, SeriesSamples } from "@mon/promql";
import { chartOf } from "./chart.ts";
import { type Change, Detector } from "./detector.ts";
import { baselinePointsMin } from "./level-shift.ts";
import { type Periods, Profile } from "./profile.ts";
import { type ChangedSeries, Ranking } from "./ranking.ts";

/**
 * A change that n hosts share is weighted by n ** -exponent: 0.61 for twelve hosts, and 0.25 for a thousand. A change on many hosts
 * is more often a symptom than a cause, and without this weight those hosts would push all others off the list.
 */
const hostRarityExponent = 0.2;

/** Compares a window with its baseline, series by series, and ranks hosts and metrics. It does no I/O and keeps no samples. */
export class Comparison {
  readonly hosts: Ranking;
  readonly metrics: Ranking;
  readonly counts: Record<"examined" | "sparse" | "changed" | "withBaseline", number> = {
    examined: 0,
    sparse: 0,
    changed: 0,
    withBaseline: 0,
  };
  /** Whether any series has enough of a baseline for a comparison. */
  hasBaseline = false;
  /** The time of the earliest sample. */
  firstMs: number = Number.POSITIVE_INFINITY;
  readonly #profile: Profile;
  readonly #detector: Detector;

  /** @param seriesMax - the maximum number of series listed for each host and each metric */
  constructor(periods: Periods, seriesMax: number) {
    this.#profile = new Profile(periods);
    this.#detector = new Detector(this.#profile);
    this.hosts = new Ranking({ seriesMax, evidenceOf: hostEvidence, rarityExponent: hostRarityExponent });
    this.metrics = new Ranking({
      seriesMax,
      evidenceOf: (_, labels) => labels.get("instance"),
      rarityExponent: 0,
    });
  }

  /** Examines a series. O(samples). @param isRate - whether it is a counter */
  add(series: SeriesSamples, isRate: boolean): void {
    const { labels } = series;
    const host = labels.get("instance");
    const metric = labels.get("__name__");
    this.#profile.load(series, isRate);
    const change = this.#detector.examine();
    this.hosts.count(host);
    this.metrics.count(metric);
    this.counts.examined++;
    if (this.#profile.baselineLength > 0) this.counts.withBaseline++;
    // A counter has no rate in its first cell.
    this.hasBaseline ||= this.#profile.baselineLength > baselinePointsMin;
    if (this.#profile.length > 0) this.firstMs = Math.min(this.firstMs, this.#profile.firstsMs[0]!);
    if (change === "sparse") this.counts.sparse++;
    if (typeof change === "string") return;

    this.counts.changed++;
    let described: ChangedSeries | undefined;
    const describe = (): ChangedSeries => {
      described ??= { ...change, labels, isRate, chart: chartOf(this.#profile, change.kind === "fell") };
      return described;
    };
    this.hosts.add(host, change, labels, describe);
    this.metrics.add(metric, change, labels, describe);
  }
}

/** When a host starts or stops reporting, all its metrics do. That is one event, and not one for each metric. */
function hostEvidence({ kind }: Change, labels: Labels): string {
  return kind === "appeared" || kind === "stopped" ? `(${kind})` : labels.get("__name__");
}
