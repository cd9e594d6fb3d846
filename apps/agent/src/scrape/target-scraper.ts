import type { MetricDescription } from "@mon/client";
import type { EncodedReport } from "@mon/client/internal";
import { failureText } from "@mon/http-client/internal";
import { isOpenMetrics, type Target } from "@mon/prometheus-config";
import { freeBody } from "./body.ts";
import { LineReader } from "./lines.ts";
import { RejectionTally, type ScrapeRejection } from "./rejection-tally.ts";
import { AgentPausedError, MetricsEndpoint } from "./request.ts";
import { ownSeries, Scrape } from "./scrape.ts";
import { ReportWriter, type ScrapeReport } from "./scrape-reports.ts";
import { type Series, SeriesCache } from "./series-cache.ts";

/** Receives the samples and the metadata of scrapes. */
export interface ScrapeOutput {
  readonly report: (report: ScrapeReport) => void;
  /** Called with the type, help and unit of a target's metrics when they change, and every ten minutes. */
  readonly describe?: ((metrics: Iterable<MetricDescription>) => void) | undefined;
  /** Returns the number of connections to brokers so far. Metrics are described again when it changes. */
  readonly connections?: (() => number) | undefined;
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
  /** Whether it failed without any response. */
  readonly isUnreachable: boolean;
}

/** Returns the result of a scrape that was not made, because another agent writes its series. */
export function refusedScrape(failure: string): ScrapeResult {
  return {
    startedAtMs: Date.now(),
    durationSeconds: 0,
    samples: 0,
    discarded: 0,
    failure,
    isUnreachable: false,
  };
}

const describeEveryMs = 600_000;

/** Scrapes one target, and remembers its series between scrapes. Calls of its methods must not overlap. */
export class TargetScraper {
  readonly target: Target;
  readonly #output: ScrapeOutput;
  readonly #endpoint: MetricsEndpoint;
  readonly #cache: SeriesCache;
  readonly #own: readonly Series[];
  /** When the metrics were last described; undefined if they have changed since. */
  #described: { readonly atMs: number; readonly connections: number | undefined } | undefined;
  /** The outcomes of the last scrape to which a broker has responded. */
  #outcomes: RejectionTally | undefined;
  /** Why samples of the last scrape were not sent. */
  #dropped: ScrapeRejection | undefined;

  /** @param previous - the scraper of the target before its settings changed. It is closed, and its series continue here. */
  constructor(target: Target, output: ScrapeOutput, previous?: TargetScraper) {
    this.target = target;
    this.#output = output;
    this.#endpoint = new MetricsEndpoint(target);
    if (previous?.target.hostId === target.hostId) {
      previous.close();
      this.#cache = previous.#cache;
      this.#cache.clearLines();
    } else {
      previous?.end();
      this.#cache = new SeriesCache();
    }
    this.#own = ownSeries(target, this.#cache);
  }

  get rejection(): ScrapeRejection | undefined {
    return this.#outcomes?.rejection(this.#own.length) ?? this.#dropped;
  }

  /**
   * Scrapes the target and reports its samples. It never rejects.
   *
   * @param timestampMs - the timestamp of the samples; by default, the time at which the scrape begins
   * @param former - for the first scrape: the target under earlier labels, whose series end
   * @returns undefined if the signal has fired or the agent was paused before the response arrived; nothing is reported then
   */
  async scrape(
    signal: AbortSignal,
    timestampMs?: number,
    former?: readonly Target[],
  ): Promise<ScrapeResult | undefined> {
    const { target } = this;
    const startedAtMs = Date.now();
    const startMs = performance.now();
    const scrape = new Scrape(target, this.#cache, timestampMs ?? startedAtMs, former);
    let reader: LineReader | undefined;
    let failure: string | undefined;
    try {
      const { contentType, body } = await this.#endpoint.request(signal);
      reader = new LineReader(scrape, this.#cache, isOpenMetrics(contentType, target.fallbackProtocol));
      await reader.read(body);
      freeBody(body);
      scrape.checkSampleLimit();
    } catch (error) {
      if (error instanceof AgentPausedError || (reader === undefined && signal.aborted)) return undefined;
      failure = failureText(error);
    }
    const durationSeconds = (performance.now() - startMs) / 1_000;
    const writer = new ReportWriter(target.hostId, this.#output.report, this.#createTally());
    scrape.finish(writer, this.#own, failure === undefined, durationSeconds);
    this.#dropped = scrape.rejection;
    if (reader?.hasNewMetadata) this.#described = undefined;
    if (reader !== undefined && failure === undefined) this.#describe(reader, startMs);
    const { scraped: samples, discarded } = scrape;
    const { isUnreachable } = this.#endpoint;
    return { startedAtMs, durationSeconds, samples, discarded, failure, isUnreachable };
  }

  /** Reports a stale marker for each series, including `up`, and closes the scraper. Call this when the target is removed. */
  end(gridPointMs?: number): void {
    // In a scrape group, another agent may have written these series.
    if (gridPointMs !== undefined) for (const series of this.#own) series.isLive = true;
    // A marker must not have the timestamp of the last scrape.
    const timestampMs = Math.max(gridPointMs ?? Date.now(), this.#own[0]!.lastMs + 1);
    const writer = new ReportWriter(this.target.hostId, this.#output.report);
    new Scrape(this.target, this.#cache, timestampMs).finish(writer, [], false, 0);
    this.close();
  }

  /** Releases the connection to the target. */
  close(): void {
    this.#endpoint.close();
  }

  /** Returns the listener for the outcomes of one scrape's reports. */
  #createTally(): EncodedReport["onOutcome"] {
    const tally = new RejectionTally();
    return (outcome) => {
      tally.add(outcome);
      this.#outcomes = tally;
    };
  }

  #describe(reader: LineReader, nowMs: number): void {
    const last = this.#described;
    const connections = this.#output.connections?.();
    if (last !== undefined && last.connections === connections && nowMs - last.atMs < describeEveryMs) return;
    this.#described = { atMs: nowMs, connections };
    this.#output.describe?.(reader.families());
  }
}
