import { setImmediate } from "node:timers/promises";
import { fragmentFromSamples } from "@mon/store";
import type { StoreLimits } from "@mon/store/internal";
import { Catalogue } from "@mon/store/internal";
import type { PlainContext } from "./context.ts";
import { seriesPerTurn } from "./last-values.ts";
import { readLastValues } from "./plain-hosts.ts";

/** How long the series of hosts are cached, in milliseconds. Series that other brokers add or remove count after that. */
const cacheMs = 600_000;

/** Caches the series of the hosts that are written to, so that their limits can be enforced (R28). Queries do not use it. */
export class SeriesLimiter {
  readonly #context: PlainContext;
  #limits: StoreLimits;
  #catalogue: Catalogue;
  #loads = new Map<string, Promise<void>>();
  /** The last result of {@link excessOf} for each large host. */
  #excesses = new Map<string, number>();
  #createdAtMs: number;

  constructor(context: PlainContext) {
    const { maxSeriesPerHost, maxSeriesPerSource } = context.options;
    this.#context = context;
    this.#limits = { maxSeriesPerHost, maxSeriesPerSource };
    this.#catalogue = new Catalogue(this.#limits);
    this.#createdAtMs = context.now();
  }

  /** @throws {RangeError} when a limit is out of range */
  configure(limits: StoreLimits): void {
    this.#catalogue.configure(limits);
    this.#limits = { ...this.#limits, ...limits };
    this.#excesses = new Map();
  }

  /** Empties the cache. */
  clear(): void {
    this.#catalogue = new Catalogue(this.#limits);
    this.#loads = new Map();
    this.#excesses = new Map();
    this.#createdAtMs = this.#context.now();
  }

  /** Returns a catalogue that has the stored series of a host. @throws {StoreError} when they cannot be read */
  async catalogueWith(hostId: string): Promise<Catalogue> {
    const { now, options } = this.#context;
    const isFull =
      this.#loads.size > options.rememberedHosts || this.#catalogue.memoryBytes > options.hostBytesMax;
    if (isFull || now() - this.#createdAtMs > cacheMs) this.clear();
    const catalogue = this.#catalogue;
    const loads = this.#loads;
    const load = loads.get(hostId) ?? this.#load(catalogue, hostId);
    loads.set(hostId, load);
    try {
      await load;
    } catch (error) {
      loads.delete(hostId);
      throw error;
    }
    return catalogue;
  }

  /**
   * Counts the active series that a host has beyond its limits. That reads all its series, so the count of a large host is cached.
   *
   * @param series - the number of all its series
   */
  async excessOf(hostId: string, series: number): Promise<number> {
    if (series <= Math.min(...Object.values(this.#limits))) return 0;
    if (this.#context.now() - this.#createdAtMs > cacheMs) this.clear();
    const excesses = this.#excesses;
    const known = excesses.get(hostId);
    if (known !== undefined) return known;
    const catalogue = new Catalogue(this.#limits);
    await this.#load(catalogue, hostId);
    const excess = catalogue.seriesOverLimit;
    if (series > seriesPerTurn) excesses.set(hostId, excess);
    return excess;
  }

  async #load(catalogue: Catalogue, hostId: string): Promise<void> {
    const samples = await readLastValues(this.#context, hostId);
    for (const [timestampMs, group] of Map.groupBy(samples, (sample) => sample.timestampMs)) {
      for (let begin = 0; begin < group.length; begin += seriesPerTurn) {
        if (begin > 0) await setImmediate();
        catalogue.observe(
          fragmentFromSamples(hostId, timestampMs, group.slice(begin, begin + seriesPerTurn)),
        );
      }
    }
  }
}
