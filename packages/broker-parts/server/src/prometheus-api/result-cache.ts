import type { SeriesValues } from "@mon/promql";
import type { ChangeLog } from "@mon/store";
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
 * Results of range queries, so that the next one evaluates only the instants that it has besides, or whose samples have changed. Beyond
 * so many bytes those go that were used longest ago.
 */
export class ResultCache {
  #bytesMax: number;
  /** Used longest ago first. */
  readonly #results = new Map<string, { readonly result: KnownResult; readonly bytes: number }>();
  #bytes = 0;
  /** Instants that queries had, and how many of these were known. */
  #instants = 0;
  #known = 0;

  /** @param bytesMax - default 64 MiB; at 0 nothing is kept */
  constructor(bytesMax: number = 64 * 1024 * 1024) {
    this.#bytesMax = bytesMax;
  }

  get isEnabled(): boolean {
    return this.#bytesMax > 0;
  }

  get(key: string): KnownResult | undefined {
    const found = this.#results.get(key);
    if (found === undefined) return undefined;
    this.#results.delete(key);
    this.#results.set(key, found);
    return found.result;
  }

  set(key: string, result: KnownResult): void {
    this.#drop(key);
    const bytes = bytesOf(result);
    if (bytes > this.#bytesMax / 4) return;
    this.#results.set(key, { result, bytes });
    this.#bytes += bytes;
    this.#evict();
  }

  /** Sets another bound, and drops what is beyond it. */
  resize(bytesMax: number): void {
    this.#bytesMax = bytesMax;
    this.#evict();
  }

  #evict(): void {
    for (const oldest of this.#results.keys()) {
      if (this.#bytes <= this.#bytesMax) return;
      this.#drop(oldest);
    }
  }

  #drop(key: string): void {
    this.#bytes -= this.#results.get(key)?.bytes ?? 0;
    this.#results.delete(key);
  }

  /** Counts what a query had. */
  count(instants: number, known: number): void {
    this.#instants += instants;
    this.#known += known;
  }

  addMetrics(registry: Registry): void {
    const [instants, known, bytes] = [() => this.#instants, () => this.#known, () => this.#bytes];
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

function bytesOf({ series }: KnownResult): number {
  let bytes = seriesBytes;
  for (const { timestampsMs } of series) bytes += seriesBytes + 16 * timestampsMs.length;
  return bytes;
}
