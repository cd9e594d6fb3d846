import { type Durability, decodeSamples, type WriteFate } from "@mon/store";
import type { ValueConflict } from "@mon/store/internal";
import { adviceFor, rowCountOf } from "@mon/store/internal";
import type { ReadBatch } from "./batch.ts";
import type { LimitedSeriesLog } from "./limited-series.ts";
import { type Outcome, type Refusal, weaker } from "./outcome.ts";
import type { Reason, Rejection } from "./reason.ts";

/** Retry delay of reports that are refused because this clock is behind, in milliseconds. */
const clockRetryDelayMs = 10_000;

const limitMessage =
  "the host has reached its limit of series, or 10 times as many including those that have ended: send fewer series, or raise the limit";

/** Receives the write results of a list of fragments. */
export interface WriteListener {
  /** Called once for each fragment, with its index in the list. */
  settled(index: number, fate: WriteFate): void;
}

/** A submitted batch. It collects the write results of its fragments, and builds the outcome when it has all of them. */
export class Submission implements WriteListener {
  readonly #batch: Omit<ReadBatch, "timestampsConverted">;
  /** The samples that the store has rejected. */
  readonly #rejectedByStore: Rejection[] = [];
  readonly #refusals: Refusal[];
  readonly #done: (outcome: Outcome) => void;
  readonly #limited: Pick<LimitedSeriesLog, "add"> | undefined;
  #open: number;
  #reportsStored = 0;
  #samplesStored = 0;
  #durability: Durability | undefined;
  #copies = 0;
  #retryDelayMs = 0;

  constructor(
    batch: Omit<ReadBatch, "timestampsConverted">,
    done: (outcome: Outcome) => void,
    limited?: Pick<LimitedSeriesLog, "add">,
  ) {
    this.#limited = limited;
    this.#batch = batch;
    this.#open = batch.reportIndexes.length;
    this.#refusals = batch.refusals ?? [];
    if (this.#refusals.length > 0) this.#retryDelayMs = clockRetryDelayMs;
    this.#done = done;
    if (this.#open === 0) this.#finish();
  }

  settled(index: number, fate: WriteFate): void {
    const rows = rowCountOf(this.#batch.fragments[index]!);
    const refused = fate.status === "retry" ? undefined : fate.refusedSamples;
    if (refused !== undefined) {
      const memoryReason = fate.status === "retry" ? undefined : fate.memoryReason;
      const rejectionOf = this.#rejecter(index, memoryReason === undefined ? "series_limit" : "memory_limit");
      const message =
        memoryReason === undefined ? limitMessage : `${memoryReason}; ${adviceFor("memory_limit").remedy}`;
      for (const place of refused)
        for (const each of forEachRow(rejectionOf(place, message), rows)) this.#rejectedByStore.push(each);
      this.#limited?.add(this.#batch.fragments[index]!, fate);
    }
    if (fate.status === "stored") {
      this.#reportsStored += rows;
      this.#samplesStored += rows * (this.#batch.sampleCounts[index]! - (refused?.length ?? 0));
      if (fate.conflicts !== undefined) this.#rejectConflicts(index, fate.conflicts, new Set(refused));
      this.#durability = weaker(this.#durability, fate.durability);
      this.#copies = this.#reportsStored === rows ? fate.copies : Math.min(this.#copies, fate.copies);
    } else if (refused === undefined) {
      // A store rejects only fragments that the intake should have rejected. That is reported as a refusal too, as a retry is
      // harmless.
      const refusal = { reportIndex: this.#batch.reportIndexes[index]!, message: fate.reason };
      for (const each of forEachRow(refusal, rows)) this.#refusals.push(each);
      const delayMs = fate.status === "retry" ? fate.retryDelayMs : 1_000;
      this.#retryDelayMs = Math.max(this.#retryDelayMs, delayMs);
    }
    if (--this.#open === 0) this.#finish();
  }

  /** @param refused - the samples that are already rejected for the series limit */
  #rejectConflicts(index: number, conflicts: readonly ValueConflict[], refused: ReadonlySet<number>): void {
    const { timestampMs, columns } = this.#batch.fragments[index]!;
    const rejectionOf = this.#rejecter(index, "value_conflict");
    for (const { index: place, row } of conflicts) {
      if (refused.has(place)) continue;
      const time = new Date(columns?.timestampsMs[row] ?? timestampMs).toISOString();
      // The stored value is not named, because the sender may have no right to read it.
      const message = `the series already has a different value at ${time}: to correct it, delete that sample with monctl delete, and send this one again`;
      this.#rejectedByStore.push({ ...rejectionOf(place, message), ...(columns && { row }) });
      this.#samplesStored--;
    }
  }

  /** Returns a function that describes the rejection of a fragment's sample, given its index there. */
  #rejecter(index: number, reason: Reason): (place: number, message: string) => Rejection {
    const { fragments, reportIndexes, places } = this.#batch;
    const { hostId, bytes } = fragments[index]!;
    const samples = decodeSamples(bytes);
    const reportIndex = reportIndexes[index]!;
    return (place, message) => {
      const sampleIndex = places[index]?.[place] ?? place;
      const field = `reports[${reportIndex}].samples[${sampleIndex}]`;
      return {
        reportIndex,
        sampleIndex,
        hostId,
        name: samples[place]!.name.slice(0, 128),
        reason,
        field,
        message,
      };
    };
  }

  #finish(): void {
    this.#done({
      reportsStored: this.#reportsStored,
      samplesStored: this.#samplesStored,
      durability: this.#durability,
      copies: this.#copies,
      rejections: this.#rejections(),
      refusals: this.#refusals,
      retryDelayMs: this.#retryDelayMs,
    });
  }

  /** Returns all rejections, sorted by report and sample. */
  #rejections(): readonly Rejection[] {
    const { rejections } = this.#batch;
    if (this.#rejectedByStore.length === 0) return rejections;
    return [...rejections, ...this.#rejectedByStore].sort(
      (a, b) =>
        a.reportIndex - b.reportIndex ||
        (a.row ?? 0) - (b.row ?? 0) ||
        (a.sampleIndex ?? -1) - (b.sampleIndex ?? -1),
    );
  }
}

/** Returns the outcome that a batch would have if the store accepted all of its fragments. */
export function predictedOutcome({ sampleCounts, rejections, refusals = [] }: ReadBatch): Outcome {
  return {
    reportsStored: sampleCounts.length,
    samplesStored: sampleCounts.reduce((sum, count) => sum + count, 0),
    durability: undefined,
    copies: 0,
    rejections,
    refusals,
    retryDelayMs: 0,
  };
}

/** Returns an entry of an outcome once for each row of its fragment. */
function forEachRow<Entry extends Refusal>(entry: Entry, rows: number): Entry[] {
  return rows === 1 ? [entry] : Array.from({ length: rows }, (_, row) => ({ ...entry, row }));
}
