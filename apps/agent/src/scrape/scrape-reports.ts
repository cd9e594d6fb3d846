import type { ReportInput, SampleInput } from "@mon/client";
import type { ScrapedSample } from "./scrape.ts";

/** The size limits of one report. They keep it within a broker's limits, and bound the agent's memory while it is encoded. */
const reportSamplesMax = 500;
const reportCharactersMax = 524_288;

/** The `instance` with which a broker stores a series that has none. Without it, the series would get its host's id. */
const noInstance = "(none)";

/**
 * Groups the samples of a scrape into reports, each with one timestamp.
 *
 * @param keepsNonFinite - if false, a stale marker replaces each NaN and infinity, so that the previous value does not stay current
 */
export function* scrapeReports(
  hostId: string,
  samples: Iterable<ScrapedSample>,
  keepsNonFinite: boolean,
): Generator<ReportInput, void, void> {
  const byTime = new Map<number, SampleInput[]>();
  let count = 0;
  let characters = 0;
  function* flush(): Generator<ReportInput, void, void> {
    for (const [timestampMs, group] of byTime) yield { hostId, timestampMs, samples: group, scraped: true };
    byTime.clear();
    count = 0;
    characters = 0;
  }
  for (const { key, kind, timestampMs, value } of samples) {
    const { __name__, ...labels } = JSON.parse(key) as Record<string, string>;
    const name = __name__!;
    labels.instance ??= noInstance;
    const isStale = value === undefined || !(keepsNonFinite || Number.isFinite(value));
    const group = byTime.get(timestampMs) ?? [];
    group.push(
      isStale ? { name, labels, kind, value: Number.NaN, stale: true } : { name, labels, kind, value },
    );
    byTime.set(timestampMs, group);
    characters += key.length;
    if (++count === reportSamplesMax || characters >= reportCharactersMax) yield* flush();
  }
  yield* flush();
}
