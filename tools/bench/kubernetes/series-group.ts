import { encodeLabels } from "../queries/fleet/load.ts";
import { counter, fraction, gauge, intervalMs, mix, type Value, words } from "./values.ts";

/** A range of scrapes, which are numbered from the Unix epoch. `end` is exclusive. */
export interface Scrapes {
  readonly first: number;
  readonly end: number;
}

export type Labels = Readonly<Record<string, string | number | boolean>>;

export interface Series {
  readonly name: string;
  /** The labels in remote write's encoding, as Latin-1. A string takes less memory than a buffer. */
  readonly encodedLabels: string;
  /** The series gets a stale marker in the scrape `end`. */
  readonly lifetime: Scrapes;
  /** The queue of the sender. */
  readonly shard: number;
  readonly seed: number;
  /** Seeds the exporter's own timestamps. Without it, samples have the timestamp of their scrape. */
  readonly clockSeed: number | undefined;
  readonly value: Value;
}

export const shards = 2;
export const forever: Scrapes = { first: Math.floor(1.7e12 / intervalMs), end: Number.POSITIVE_INFINITY };
/** The default bounds of Prometheus's client libraries. */
export const defaultBounds = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

/** Builds series that begin and end together. The seed of each depends on its position, so reordering calls changes the samples. */
export class SeriesGroup {
  readonly series: Series[] = [];
  /** Applies to the series that are added next. */
  clockSeed: number | undefined;
  readonly #seed: number;
  readonly #lifetime: Scrapes;
  readonly #labels: Labels;

  constructor(seed: number, lifetime: Scrapes, labels: Labels) {
    this.#seed = seed;
    this.#lifetime = lifetime;
    this.#labels = labels;
  }

  add(name: string, labels: Labels, value: Value | number, seed = this.#nextSeed()): void {
    const pairs = Object.entries({ __name__: name, ...this.#labels, ...labels })
      .map(([label, text]) => [label, String(text)] as const)
      .filter(([, text]) => text !== "")
      .sort(([a], [b]) => (a < b ? -1 : 1));
    this.series.push({
      name,
      encodedLabels: encodeLabels(pairs).toString("latin1"),
      lifetime: this.#lifetime,
      shard: mix(this.#seed, ~this.series.length) % shards,
      seed,
      clockSeed: this.clockSeed,
      value: typeof value === "number" ? () => value : value,
    });
  }

  /** Adds a metric for each of the suffixes, which are separated by spaces. */
  addEach(prefix: string, suffixes: string, labels: Labels, value: Value | number): void {
    for (const suffix of words(suffixes)) this.add(prefix + suffix, labels, value);
  }

  /** Adds a series for each of the states, which are separated by spaces. The active one is 1, and the others are 0. */
  addStates(name: string, labels: Labels, label: string, states: string, active?: string): void {
    for (const state of words(states))
      this.add(name, { ...labels, [label]: state }, Number(state === active));
  }

  addHistogram(
    name: string,
    labels: Labels,
    bounds: readonly (number | string)[],
    perSecond: number,
    typical: number,
  ): void {
    const seed = this.#nextSeed();
    const events = counter(perSecond);
    const median = typical * (0.5 + fraction(seed, -3));
    for (const le of bounds) {
      const share = 1 / (1 + (median / Number(le)) ** 2);
      this.add(`${name}_bucket`, { ...labels, le }, (_, age) => Math.round(events(seed, age) * share));
    }
    this.add(`${name}_bucket`, { ...labels, le: "+Inf" }, events, seed);
    this.add(`${name}_sum`, labels, (_, age) => events(seed, age) * median * 1.57);
    this.add(`${name}_count`, labels, events, seed);
  }

  /** Adds the series that Prometheus records for each target. */
  addScrapeSeries(): void {
    this.add("up", {}, 1);
    this.add("scrape_duration_seconds", {}, gauge(0.05, 1e-9));
    this.addEach("scrape_", "samples_scraped samples_post_metric_relabeling series_added", {}, 0);
  }

  #nextSeed(): number {
    return mix(this.#seed, this.series.length);
  }
}
