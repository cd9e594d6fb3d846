import type { RuleStore } from "@mon/alerts";
import type { QueryRange } from "@mon/promql";
import { lookBackMs, selectionsOf } from "@mon/promql/internal";

/** What the store has of the series that a query reads in a past range. */
export interface InputSurvey {
  /** The samples up to the end of the range. The number grows while senders deliver their backlog. */
  readonly samples: number;
  /** Whether a series stops within the range without having ended, so that its sender may still have samples. */
  readonly hasSilentSeries: boolean;
}

/** Counts the input of a query's steps. Of long windows, it reads only the part that an outage during these steps can have affected. */
export async function surveyInput(
  store: Pick<RuleStore, "select">,
  query: string,
  range: QueryRange,
): Promise<InputSurvey> {
  const survey = { samples: 0, hasSilentSeries: false };
  for (const { matchers, untilMs: endMs } of selectionsOf(query, range, { isEach: true }).values()) {
    const startMs = endMs - (range.endMs - range.startMs);
    const request = { matchers, afterMs: startMs - lookBackMs, untilMs: endMs, lastOnly: false };
    for await (const batch of store.select(request)) {
      for (const { timestampsMs, values, histograms = [] } of batch) {
        survey.samples += histograms.reduce((sum, run) => sum + run.timestampsMs.length, values.length);
        const times = histograms.at(-1)?.timestampsMs ?? timestampsMs;
        if (times.length < 2 || Number.isNaN(values.at(-1))) continue;
        const [lastMs, spacingMs] = [times.at(-1)!, times.at(-1)! - times.at(-2)!];
        const wasActive = lastMs + 2 * spacingMs >= startMs - range.stepMs;
        survey.hasSilentSeries ||= wasActive && lastMs + 2 * spacingMs < endMs;
      }
    }
  }
  return survey;
}
