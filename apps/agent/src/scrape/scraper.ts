import { TextFormat } from "@mon/base/exposition";
import type { MetricDescription, ReportInput } from "@mon/client";
import { formatDuration } from "../duration.ts";
import { everyInterval } from "../rounds.ts";
import { readLines } from "./lines.ts";
import { isOpenMetrics } from "./protocols.ts";
import { requestMetrics } from "./request.ts";
import { Scrape } from "./scrape.ts";
import { scrapeReports } from "./scrape-reports.ts";
import { SeriesCache } from "./series-cache.ts";
import type { Target } from "./target.ts";

/** The callbacks through which a scraper delivers its results. */
export interface ScraperDeps {
  readonly report: (report: ReportInput) => void;
  /** Called with the type, help and unit of the metrics of each scrape that succeeds. */
  readonly describe?: ((metrics: Iterable<MetricDescription>) => void) | undefined;
  /** Called for each scrape that fails. */
  readonly onFailed: (target: Target, reason: string) => void;
  /** Called for each scrape with samples that were duplicates, out of order, or out of bounds. */
  readonly onDiscarded?: (target: Target, samples: number) => void;
}

/** A target and what is remembered between its scrapes. */
interface TargetState {
  readonly target: Target;
  readonly cache: SeriesCache;
  scrapes: number;
}

/** Scrapes exporters as Prometheus does, and reports their samples. */
export class Scraper {
  /** Whether NaN and infinities are reported as they are. Set it to false for a broker that rejects them: they then end their series. */
  keepsNonFinite = true;
  readonly #states: readonly TargetState[];
  readonly #deps: ScraperDeps;

  constructor(targets: readonly Target[], deps: ScraperDeps) {
    this.#states = targets.map((target) => ({ target, cache: new SeriesCache(), scrapes: 0 }));
    this.#deps = deps;
  }

  /** Scrapes each target at its interval until the signal fires. */
  async run(signal: AbortSignal): Promise<void> {
    await Promise.all(
      this.#states.map((state) => {
        // Each target gets its own signal, because Node warns about more than ten listeners on one.
        const stopped = AbortSignal.any([signal]);
        return everyInterval(state.target.intervalMs, stopped, () => this.#scrape(state, stopped));
      }),
    );
  }

  /** Scrapes each target once. */
  async once(signal: AbortSignal): Promise<void> {
    await Promise.all(this.#states.map((state) => this.#scrape(state, AbortSignal.any([signal]))));
  }

  /** Never rejects: `up` says whether the scrape succeeded. */
  async #scrape(state: TargetState, signal: AbortSignal): Promise<void> {
    const { target, cache } = state;
    const startMs = performance.now();
    const scrape = new Scrape(target, cache, { number: ++state.scrapes, timestampMs: Date.now() });
    const { failure, families } = await readTarget(target, scrape, signal);
    if (signal.aborted) return;
    if (failure !== undefined) this.#deps.onFailed(target, failure);
    if (families !== undefined) this.#deps.describe?.(families);
    const samples = scrape.finish(failure === undefined, (performance.now() - startMs) / 1_000);
    for (const report of scrapeReports(target.hostId, samples, this.keepsNonFinite))
      this.#deps.report(report);
    if (scrape.discarded > 0) this.#deps.onDiscarded?.(target, scrape.discarded);
  }
}

/** The metadata of a scrape that succeeded, or the reason why it failed. */
type ReadResult =
  | { readonly families: Iterable<MetricDescription>; readonly failure?: undefined }
  | { readonly failure: string; readonly families?: undefined };

/** Adds a target's response to a scrape. */
async function readTarget(target: Target, scrape: Scrape, signal: AbortSignal): Promise<ReadResult> {
  const request = new AbortController();
  const abort = (): void => request.abort();
  const timer = setTimeout(abort, target.timeoutMs);
  signal.addEventListener("abort", abort);
  try {
    const { contentType, body } = await requestMetrics(target, request.signal);
    const format = new TextFormat(isOpenMetrics(contentType, target.fallbackProtocol));
    await readLines(body, target.limits.body_size_limit, (line) => {
      const sample = format.read(line);
      if (sample !== undefined) scrape.add(sample);
    });
    // A body without a length ends without an error when its connection is closed.
    request.signal.throwIfAborted();
    format.end();
    scrape.checkSampleLimit();
    return { families: format.families.values() };
  } catch (error) {
    // A RangeError means that the response is invalid. After any other error it is incomplete.
    if (!(error instanceof RangeError)) scrape.clearCounts();
    if (request.signal.aborted)
      return { failure: `the target did not respond within ${formatDuration(target.timeoutMs)}` };
    return { failure: reasonOf(error as Error) };
  } finally {
    clearTimeout(timer);
    signal.removeEventListener("abort", abort);
    abort();
  }
}

function reasonOf(error: Error): string {
  // A host with several addresses fails with an error for each.
  if (error instanceof AggregateError) return error.errors.map(reasonOf).join("; ");
  return error.message === "aborted" ? "the connection was closed before the response ended" : error.message;
}
