import type { HistogramFault, HistogramOutcome, Outcome } from "@mon/intake";
import { retentionAdvice } from "../formats/retention-advice.ts";
import type { ImportPart } from "./series-buffer.ts";

type Reason = HistogramFault["reason"];

/** The samples of an import that were rejected for one reason. */
export interface RejectedSamples {
  readonly reason: Reason;
  samples: number;
  oldestMs: number;
  /** A readable description of the first rejection. */
  readonly example: string;
}

/** Returns the start of a sentence, such as "3 samples were". */
export function samplesWere(samples: number): string {
  return samples === 1 ? "1 sample was" : `${samples} samples were`;
}

/** Counts each sample of an import once: as stored, duplicate, filtered or rejected. */
export class ImportTally {
  stored = 0;
  /** Valid samples that repeat the series and timestamp of another sample in the same buffer. */
  duplicate = 0;
  /** Samples outside the time range that the input declares. */
  filtered = 0;
  readonly #rejected = new Map<Reason, RejectedSamples>();

  get rejected(): readonly Readonly<RejectedSamples>[] {
    return [...this.#rejected.values()];
  }

  /** Counts a submitted part. Its outcome must have no refusals. */
  add({ samples, sampleCounts, timestampsMs, duplicates }: ImportPart, outcome: Outcome): void {
    let valid = samples;
    let stored = outcome.samplesStored;
    for (const sampleIndexes of duplicates.values()) stored -= sampleIndexes.length;
    for (const [report, rejections] of Map.groupBy(outcome.rejections, ({ reportIndex }) => reportIndex)) {
      // The rejection of a whole report includes the samples that were also rejected individually.
      const whole = rejections.find(({ sampleIndex }) => sampleIndex === undefined);
      const count = whole === undefined ? 1 : sampleCounts[report]!;
      const repeated = new Set(duplicates.get(report));
      for (const { sampleIndex, reason, hostId, name, message } of whole === undefined
        ? rejections
        : [whole]) {
        this.reject(reason, count, timestampsMs[report]!, `${name || "samples"} of ${hostId}: ${message}`);
        valid -= count;
        // A rejected duplicate was subtracted above, although the outcome does not count it as stored.
        stored += sampleIndex === undefined ? repeated.size : Number(repeated.has(sampleIndex));
      }
    }
    this.stored += stored;
    this.duplicate += valid - stored;
  }

  addHistograms({ stored, rejections }: HistogramOutcome): void {
    this.stored += stored;
    for (const { reason, timestampMs, name, hostId, message } of rejections)
      this.reject(reason, 1, timestampMs, `${name} of ${hostId}: ${message}`);
  }

  reject(reason: Reason, samples: number, oldestMs: number, example: string): void {
    const known = this.#rejected.get(reason) ?? { reason, samples: 0, oldestMs, example };
    known.samples += samples;
    known.oldestMs = Math.min(known.oldestMs, oldestMs);
    this.#rejected.set(reason, known);
  }

  /** A line for each reason for which samples were rejected. */
  problems(nowMs: number, hasRetentionRules = false): string[] {
    return this.rejected.map(({ reason, samples, oldestMs, example }) =>
      reason === "timestamp_too_old"
        ? `${samplesWere(samples)} rejected for being older than the retention, such as ${example}; ${retentionAdvice(oldestMs, nowMs, hasRetentionRules)}`
        : `${samplesWere(samples)} rejected (${reason}), such as ${example}`,
    );
  }
}
