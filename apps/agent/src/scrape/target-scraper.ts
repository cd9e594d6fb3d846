import { TextFormat } from "@mon/base/exposition";
import type { MetricDescription, ReportInput } from "@mon/client";
import { formatDuration } from "../duration.ts";
import { readLines } from "./lines.ts";
import { isOpenMetrics } from "./protocols.ts";
import { requestMetrics } from "./request.ts";
import { Scrape } from "./scrape.ts";
import { scrapeReports } from "./scrape-reports.ts";
import { SeriesCache } from "./series-cache.ts";
import type { Target } from "./target.ts";

/** Receives the samples and the metadata of scrapes. */
export interface ScrapeOutput {
  readonly report: (report: ReportInput) => void;
  /** Called with the type, help and unit of the metrics of each scrape that succeeds. */
  readonly describe?: ((metrics: Iterable<MetricDescription>) => void) | undefined;
}

/** The outcome of one scrape. */
export interface ScrapeResult {
  /** Milliseconds since the Unix epoch. */
  readonly startedAtMs: number;
  readonly durationSeconds: number;
  /** The number of samples in the response. */
  readonly samples: number;
  /** The number of samples that were duplicates, out of order, or out of bounds. */
  readonly discarded: number;
  /** Why the scrape failed; undefined if it succeeded. */
  readonly failure: string | undefined;
}

/** Scrapes one target, and remembers its series between scrapes. */
export class TargetScraper {
  readonly target: Target;
  readonly #output: ScrapeOutput;
  readonly #cache = new SeriesCache();
  #scrapes = 0;

  constructor(target: Target, output: ScrapeOutput) {
    this.target = target;
    this.#output = output;
  }

  /**
   * Scrapes the target and reports its samples. It never rejects. Calls must not overlap.
   *
   * @returns undefined if the signal has fired; nothing is reported then
   */
  async scrape(signal: AbortSignal, keepsNonFinite: boolean): Promise<ScrapeResult | undefined> {
    const { target } = this;
    const [startedAtMs, startMs] = [Date.now(), performance.now()];
    const scrape = new Scrape(target, this.#cache, { number: ++this.#scrapes, timestampMs: startedAtMs });
    const { failure, families } = await readTarget(target, scrape, signal);
    if (signal.aborted) return undefined;
    if (families !== undefined) this.#output.describe?.(families);
    const durationSeconds = (performance.now() - startMs) / 1_000;
    const samples = scrape.finish(failure === undefined, durationSeconds);
    for (const report of scrapeReports(target.hostId, samples, keepsNonFinite)) this.#output.report(report);
    return { startedAtMs, durationSeconds, samples: scrape.scraped, discarded: scrape.discarded, failure };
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
