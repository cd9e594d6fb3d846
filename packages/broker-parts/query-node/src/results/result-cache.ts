import type { SeriesValues } from "@mon/promql";
import type { ChangeLog } from "@mon/store/internal";
import { LRUCache } from "lru-cache";
import { Counter, Gauge, type Registry } from "prom-client";
import { resultBytes } from "../queries/task.ts";

/** The cached result of a range query. */
export interface KnownResult {
  /** The timestamps of the first and the last evaluated step. */
  readonly startMs: number;
  readonly endMs: number;
  readonly series: readonly SeriesValues[];
  /** The change log of the data source, and the number of its last change at the time of the read. */
  readonly changes: ChangeLog;
  readonly change: number;
}

/**
 * Caches the results of range queries, so that a later query evaluates only the steps that are new or whose samples have
 * changed. Evicts the least recently used results above the byte limit.
 */
export class ResultCache {
  #bytesMax: number;
  #results: LRUCache<string, KnownResult>;
  /** The total number of steps in cacheable queries, and how many of them were cache hits. */
  #instants = 0;
  #known = 0;

  /** @param bytesMax - default 64 MiB; at 0 nothing is kept */
  constructor(bytesMax: number = 64 * 1024 * 1024) {
    this.#bytesMax = bytesMax;
    this.#results = createResults(bytesMax);
  }

  get isEnabled(): boolean {
    return this.#bytesMax > 0;
  }

  /** The size of the largest result that is kept. */
  get resultBytesMax(): number {
    return this.#results.maxEntrySize;
  }

  get(key: string): KnownResult | undefined {
    return this.#results.get(key);
  }

  set(key: string, result: KnownResult): void {
    this.#results.set(key, result);
  }

  /** Changes the byte limit, and evicts results that exceed it. */
  resize(bytesMax: number): void {
    if (bytesMax === this.#bytesMax) return;
    const entries = this.#results.dump();
    this.#bytesMax = bytesMax;
    this.#results = createResults(bytesMax);
    this.#results.load(entries);
  }

  /** Counts the steps of a query, and how many of them were cache hits. */
  count(instants: number, known: number): void {
    this.#instants += instants;
    this.#known += known;
  }

  addMetrics(registry: Registry): void {
    const [instants, known, bytes] = [
      () => this.#instants,
      () => this.#known,
      () => this.#results.calculatedSize,
    ];
    new Counter({
      name: "mon_query_cache_instants_total",
      help: "Steps of cacheable range queries of the Prometheus API.",
      registers: [registry],
      collect() {
        this.reset();
        this.inc(instants());
      },
    });
    new Counter({
      name: "mon_query_cache_hits_total",
      help: "Steps of range queries that were served from the result cache.",
      registers: [registry],
      collect() {
        this.reset();
        this.inc(known());
      },
    });
    new Gauge({
      name: "mon_query_cache_bytes",
      help: "Estimated memory used by the result cache, in bytes.",
      registers: [registry],
      collect() {
        this.set(bytes());
      },
    });
  }
}

/** One result may take a quarter of the bytes. The library requires positive limits, and no result fits into one byte. */
function createResults(bytesMax: number): LRUCache<string, KnownResult> {
  const maxEntrySize = Math.max(1, Math.floor(bytesMax / 4));
  return new LRUCache({
    maxSize: Math.max(1, bytesMax),
    maxEntrySize,
    sizeCalculation: ({ series }, key) => key.length + resultBytes(series),
  });
}
