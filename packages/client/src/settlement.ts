import { type Outcome, Reason, type Rejection } from "@mon/proto";
import type { Count } from "./ledger.ts";

/** What an outcome means for the reports of its batch. */
export interface Settlement {
  /** The reports of which at least one sample was stored, and the number of stored samples. */
  readonly acked: Count;
  /** The reports that were rejected completely, and the number of rejected samples in all reports. */
  readonly rejected: Count;
  /** Positions in the batch of the reports to send again, ascending. */
  readonly refused: readonly number[];
  /** The reasons for the rejections. Those of refused reports are omitted, since these are sent again. */
  readonly rejections: readonly Rejection[];
}

/**
 * Evaluates an outcome. Whatever it lists neither as rejected nor as refused is stored; positions outside the batch are
 * ignored and a sample that is listed twice counts once, so the parts always add up to the batch.
 *
 * A broker lists at most 1,000 rejections. If it omitted some, the counts come from its totals, but never fall below what the
 * list shows.
 *
 * @param sampleCounts - samples of each report, in the order of the batch
 */
export function settlementOf(sampleCounts: readonly number[], outcome: Outcome): Settlement {
  const batchRejection = outcome.rejections.find(isOfBatch);
  if (batchRejection !== undefined) {
    return {
      acked: { reports: 0, samples: 0 },
      rejected: { reports: sampleCounts.length, samples: sampleCounts.reduce((sum, n) => sum + n, 0) },
      refused: [],
      rejections: outcome.rejections,
    };
  }

  const refused = new Set<number>();
  for (const refusal of outcome.refusals) {
    if (refusal.reportIndex < sampleCounts.length) refused.add(refusal.reportIndex);
  }
  const rejections = outcome.rejections.filter(
    ({ reportIndex }) => reportIndex < sampleCounts.length && !refused.has(reportIndex),
  );
  const rejectedOf = rejectedSamples(sampleCounts, rejections);

  const judged = { reports: 0, samples: 0 };
  const rejected = { reports: 0, samples: 0 };
  sampleCounts.forEach((samples, index) => {
    if (refused.has(index)) return;
    judged.reports += 1;
    judged.samples += samples;
    const gone = rejectedOf.get(index);
    if (gone === undefined) return;
    rejected.samples += gone === "all" ? samples : gone.size;
    if (gone === "all" || gone.size === samples) rejected.reports += 1;
  });
  if (outcome.rejectionsOmitted > 0) {
    rejected.reports = Math.max(rejected.reports, judged.reports - outcome.reportsStored);
    rejected.samples = Math.max(rejected.samples, judged.samples - outcome.samplesStored);
  }
  return {
    acked: { reports: judged.reports - rejected.reports, samples: judged.samples - rejected.samples },
    rejected,
    refused: [...refused].sort((a, b) => a - b),
    rejections,
  };
}

/** What a broker has done with one report. */
export interface ReportOutcome {
  /** The number of samples that are known to be stored. */
  readonly stored: number;
  /** Why others were rejected; undefined if none were. */
  readonly reason: string | undefined;
}

/**
 * Yields the outcomes of a batch's reports with their positions. Refused reports have none. Beyond the end of a truncated list of
 * rejections, a report has one only if the totals show that most of it was rejected.
 */
export function* reportOutcomes(
  sampleCounts: readonly number[],
  { acked, refused, rejections }: Settlement,
  isTruncated: boolean,
): Generator<[index: number, ReportOutcome]> {
  const rejectedOf = rejectedSamples(sampleCounts, rejections);
  const reasons = new Map(rejections.map(({ reportIndex, message }) => [reportIndex, message]));
  const last = rejections.at(-1);
  const listedCount = rejections.some(isOfBatch)
    ? 0
    : isTruncated
      ? (last?.reportIndex ?? 0)
      : sampleCounts.length;
  const skipped = new Set(refused);
  let storedOfRest = acked.samples;
  for (const [index, samples] of sampleCounts.entries()) {
    if (skipped.has(index)) continue;
    if (index < listedCount) {
      const rejected = rejectedOf.get(index);
      const stored = rejected === "all" ? 0 : samples - (rejected?.size ?? 0);
      storedOfRest -= stored;
      yield [index, { stored, reason: reasons.get(index) }];
    } else if (samples > 2 * storedOfRest) yield [index, { stored: 0, reason: last?.message }];
  }
}

function isOfBatch(rejection: Rejection): boolean {
  return rejection.reason === Reason.TOO_MANY_SAMPLES || rejection.reason === Reason.MALFORMED;
}

/** For each report with rejections: the positions of its rejected samples, or "all" when the report itself is rejected. */
function rejectedSamples(
  sampleCounts: readonly number[],
  rejections: readonly Rejection[],
): Map<number, Set<number> | "all"> {
  const rejectedOf = new Map<number, Set<number> | "all">();
  for (const { reportIndex, sampleIndex } of rejections) {
    if (sampleIndex === undefined) {
      rejectedOf.set(reportIndex, "all");
      continue;
    }
    if (sampleIndex >= (sampleCounts[reportIndex] ?? 0)) continue;
    const places = rejectedOf.get(reportIndex) ?? new Set();
    if (places !== "all") rejectedOf.set(reportIndex, places.add(sampleIndex));
  }
  return rejectedOf;
}
