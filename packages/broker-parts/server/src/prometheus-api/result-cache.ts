import type { SeriesValues } from "@mon/promql";
import type { ChangeLog } from "@mon/store";
import { LRUCache } from "lru-cache";
import { Counter, Gauge, type Registry } from "prom-client";

/** What a range query has given. */
export interface KnownResult {
  /** The first instant evaluated, and the last. */
  readonly startMs: number;
  readonly endMs: number;
  readonly series: readonly SeriesValues[];
  /** What the samples were read from, and the number of its last change by then. */
  readonly changes: ChangeLog;
  readonly change: number;
}

/** Bytes of a series besides its values, about. */
const seriesBytes = 512;

/**
 * Results of range queries, so that the next one evaluates only the instants that it has besides, or whose samples have changed. Evicts
 * the least recently used results above the byte limit.
 */
export class ResultCache {
  #bytesMax: number;
  #results: LRUCache<string, KnownResult>;
  /** Instants that queries had, and how many of these were known. */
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

  get(key: string): KnownResult | undefined {
    return this.#results.get(key);
  }

  set(key: string, result: KnownResult): void {
    this.#results.set(key, result);
  }

  /** Sets another bound, and drops what is beyond it. */
  resize(bytesMax: number): void {
    if (bytesMax === this.#bytesMax) return;
    const entries = this.#results.dump();
    this.#bytesMax = bytesMax;
    this.#results = createResults(bytesMax);
    this.#results.load(entries);
  }

  /** Counts what a query had. */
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
      help: "Instants of range queries of the Prometheus API that could have been known.",
      registers: [registry],
      collect() {
        this.reset();
        this.inc(instants());
      },
    });
    new Counter({
      name: "mon_query_cache_hits_total",
      help: "Those of them that were, from an earlier query.",
      registers: [registry],
      collect() {
        this.reset();
        this.inc(known());
      },
    });
    new Gauge({
      name: "mon_query_cache_bytes",
      help: "Memory that results of earlier queries take, estimated.",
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
  return new LRUCache({ maxSize: Math.max(1, bytesMax), maxEntrySize, sizeCalculation: bytesOf });
}

function bytesOf({ series }: KnownResult): number {
  let bytes = seriesBytes;
  for (const { timestampsMs } of series) bytes += seriesBytes + 16 * timestampsMs.length;
  return bytes;
}
