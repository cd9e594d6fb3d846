import type { Outcome, Reason } from "@mon/intake";
import { retentionAdvice } from "../formats/retention-advice.ts";
import type { ImportPart } from "./part-writer.ts";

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

/** Counts the stored and rejected samples of an import. */
export class ImportTally {
  stored = 0;
  readonly #rejected = new Map<Reason, RejectedSamples>();

  get rejected(): readonly Readonly<RejectedSamples>[] {
    return [...this.#rejected.values()];
  }

  /** Counts a submitted part. Its outcome must have no refusals. */
  add({ samples, sampleCounts, timestampsMs }: ImportPart, { rejections }: Outcome): void {
    this.stored += samples;
    for (const { reportIndex, sampleIndex, reason, hostId, name, message } of rejections) {
      const count = sampleIndex === undefined ? sampleCounts[reportIndex]! : 1;
      this.stored -= count;
      this.reject(reason, count, timestampsMs[reportIndex]!, `${name || "samples"} of ${hostId}: ${message}`);
    }
  }

  reject(reason: Reason, samples: number, oldestMs: number, example: string): void {
    const known = this.#rejected.get(reason) ?? { reason, samples: 0, oldestMs, example };
    known.samples += samples;
    known.oldestMs = Math.min(known.oldestMs, oldestMs);
    this.#rejected.set(reason, known);
  }

  /** A line for each reason for which samples were rejected. */
  problems(nowMs: number): string[] {
    return this.rejected.map(({ reason, samples, oldestMs, example }) =>
      reason === "timestamp_too_old"
        ? `${samplesWere(samples)} rejected for being older than the retention, such as ${example}; ${retentionAdvice(oldestMs, nowMs)}`
        : `${samplesWere(samples)} rejected (${reason}), such as ${example}`,
    );
  }
}
