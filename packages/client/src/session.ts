import assert from "node:assert/strict";
import { freeBuffer } from "@mon/base/internal";
import type { Outcome } from "@mon/proto";
import { Fifo } from "./fifo.ts";
import { type Count, Ledger, type LedgerSnapshot } from "./ledger.ts";
import { type ReportOutcome, reportOutcomes, type Settlement, settlementOf } from "./settlement.ts";

/** An encoded report and how many samples it has. */
export interface EncodedReport {
  /** A `mon.v1.Report` on the wire. The session keeps the array and does not change it. */
  readonly bytes: Uint8Array;
  readonly samples: number;
  /** See `ReportInput.scraped`. The flag applies to a whole batch, so all reports of a batch have the same value. */
  readonly scraped?: boolean | undefined;
  /** If true, the memory behind `bytes` is freed as soon as a broker has stored or rejected the report. */
  readonly ownsBuffer?: boolean | undefined;
  /** Called when a broker has stored or rejected the report, if its response shows which. It must not call the client. */
  readonly onOutcome?: ((outcome: ReportOutcome) => void) | undefined;
}

/** A numbered batch of reports, as it goes on the stream. */
export interface Batch {
  /** From 1, unique among the batches without an outcome. */
  readonly sequence: number;
  readonly reports: readonly EncodedReport[];
}

/**
 * The result of a push: buffered; buffered in place of the oldest waiting reports; or dropped.
 */
export type PushResult = "buffered" | "displaced" | "dropped";

/** Why reports were dropped. */
export type DropReason = "buffer-full" | "too-large" | "stopped";

/** A position in the sequence of reports, and how many reports before it are still buffered. */
export interface Mark {
  readonly remaining: number;
}

/** The bounds of a session; see `ClientOptions`. */
export interface SessionOptions {
  readonly bufferReportsMax: number;
  readonly bufferBytesMax: number;
  readonly windowBatches: number;
  readonly batchReportsMax: number;
  readonly batchSamplesMax: number;
  readonly batchBytesMax: number;
  readonly messageBytesMax: number;
  readonly lingerMs: number;
}

/** The maximum encoding overhead of a batch (tag and sequence number) and of each report in it (tag and length). */
const batchOverheadBytes = 6;
const reportOverheadBytes = 6;

/** Bounds on the retry delay that a broker may ask for. */
const retryDelayMsMin = 10;
const retryDelayMsMax = 60_000;

const sequenceMax = 0xffff_ffff;

interface Held extends EncodedReport {
  /** The report's position in the order of pushes. */
  readonly order: number;
  readonly pushedAtMs: number;
  readonly onDone: (() => void) | undefined;
}

interface Refused {
  readonly held: Held;
  readonly dueMs: number;
}

interface PendingMark {
  readonly order: number;
  remaining: number;
}

/**
 * The client's buffer and send order: a pure state machine without clock, randomness or I/O.
 *
 *     push ─▶ waiting ─▶ in flight ─▶ acked | rejected
 *                ▲           │
 *                ├───────────┤ disconnect: everything in flight waits again, oldest first
 *                └─ refused ◀┘ refusal: waits until its delay has passed
 *
 * Only `push` into a full buffer (the oldest waiting reports, never those in flight) and `abandon` drop reports. At any
 * time `sent = acked + rejected + dropped + buffered`, in reports and in samples.
 *
 * Every method is O(reports of one batch), except `disconnect` and `abandon`: O(buffered).
 */
export class ReportSession {
  readonly #options: SessionOptions;
  #batchSamplesMax: number;
  #messageBytesMax: number;
  readonly #ledger = new Ledger();
  readonly #waiting = new Fifo<Held>();
  readonly #refused = new Fifo<Refused>();
  readonly #underWay = new Map<number, readonly Held[]>();
  readonly #marks = new Set<PendingMark>();
  #bufferedReports = 0;
  #bufferedBytes = 0;
  #underWayReports = 0;
  #underWayBytes = 0;
  #nextOrder = 0;
  #nextSequence = 1;
  #refusedDueMs = 0;
  #unackedSinceMs: number | undefined;

  constructor(options: SessionOptions) {
    this.#options = options;
    this.#batchSamplesMax = options.batchSamplesMax;
    this.#messageBytesMax = options.messageBytesMax;
  }

  /** The counters of everything that was pushed. */
  get ledger(): LedgerSnapshot {
    return this.#ledger.snapshot();
  }

  /** Reports in the buffer, in any state. */
  get bufferedReports(): number {
    return this.#bufferedReports;
  }

  /** Encoded bytes of the reports in the buffer. */
  get bufferedBytes(): number {
    return this.#bufferedBytes;
  }

  /** Batches without an outcome. */
  get batchesUnderWay(): number {
    return this.#underWay.size;
  }

  /** The time since which batches have been in flight without any outcome arriving; undefined if none is in flight. */
  get unackedSinceMs(): number | undefined {
    return this.#unackedSinceMs;
  }

  /**
   * Applies the limits of a broker where they are lower than the session's. Buffered reports that are too large now are still
   * sent; the broker decides.
   */
  narrow(limits: { readonly samplesMax: number; readonly messageBytesMax: number }): void {
    if (limits.samplesMax > 0) this.#batchSamplesMax = Math.min(this.#batchSamplesMax, limits.samplesMax);
    if (limits.messageBytesMax > 0) {
      this.#messageBytesMax = Math.min(this.#messageBytesMax, limits.messageBytesMax);
    }
  }

  /** Whether a report of this size fits in a message and in the buffer at all. */
  fits(report: EncodedReport): boolean {
    const size = report.bytes.length;
    const messageBytes = size + reportOverheadBytes + batchOverheadBytes;
    return messageBytes <= this.#messageBytesMax && size <= this.#options.bufferBytesMax;
  }

  /**
   * Adds a report.
   *
   * @param onDone - called when the report leaves the buffer, except by `abandon`
   * @returns the result, and what was dropped: older reports, or itself
   */
  push(report: EncodedReport, nowMs: number, onDone?: () => void): { result: PushResult; dropped: Count } {
    if (!this.fits(report) || !this.#canMakeRoomFor(report)) {
      this.#ledger.countDropped(report.samples);
      return { result: "dropped", dropped: { reports: 1, samples: report.samples } };
    }
    let reports = 0;
    let samples = 0;
    while (this.#isFullFor(report)) {
      const oldest = this.#takeOldestWaiting();
      assert(oldest !== undefined, "what is under way alone leaves room, so something waits");
      this.#drop(oldest);
      reports += 1;
      samples += oldest.samples;
    }
    const held: Held = {
      bytes: report.bytes,
      samples: report.samples,
      scraped: report.scraped,
      ownsBuffer: report.ownsBuffer,
      onOutcome: report.onOutcome,
      order: this.#nextOrder,
      pushedAtMs: nowMs,
      onDone,
    };
    this.#nextOrder += 1;
    this.#bufferedReports += 1;
    this.#bufferedBytes += report.bytes.length;
    this.#waiting.push(held);
    this.#ledger.accept(report.samples);
    return { result: reports > 0 ? "displaced" : "buffered", dropped: { reports, samples } };
  }

  /** Counts reports that were dropped without entering the buffer. */
  countDropped(samples: number, reports = 1): void {
    this.#ledger.countDropped(samples, reports);
  }

  /**
   * The next batch to send, which is in flight from now on; undefined when the window is full, nothing waits, or the linger
   * time has not passed. Refused reports whose delay has passed go first.
   */
  next(nowMs: number): Batch | undefined {
    if (this.#underWay.size >= this.#options.windowBatches) return undefined;
    if (!this.#isBatchDue(nowMs)) return undefined;
    const reports = this.#takeBatch(nowMs);
    const sequence = this.#takeSequence();
    this.#underWay.set(sequence, reports);
    this.#underWayReports += reports.length;
    this.#underWayBytes += bytesOf(reports);
    this.#unackedSinceMs ??= nowMs;
    return { sequence, reports };
  }

  /** When to call `next` again without further input; undefined when only input can change its result. */
  wakeAtMs(): number | undefined {
    if (this.#underWay.size >= this.#options.windowBatches) return undefined;
    const refusedMs = this.#refused.at(0)?.dueMs;
    const first = this.#waiting.at(0);
    const lingerMs = first === undefined ? undefined : first.pushedAtMs + this.#options.lingerMs;
    if (refusedMs === undefined) return lingerMs;
    return lingerMs === undefined ? refusedMs : Math.min(refusedMs, lingerMs);
  }

  /**
   * Applies the outcome of a batch.
   *
   * @returns the settlement, or undefined if no batch with this number is in flight
   */
  settle(sequence: number, outcome: Outcome, nowMs: number): Settlement | undefined {
    const reports = this.#underWay.get(sequence);
    if (reports === undefined) return undefined;
    this.#underWay.delete(sequence);
    this.#underWayReports -= reports.length;
    this.#underWayBytes -= bytesOf(reports);
    this.#unackedSinceMs = this.#underWay.size === 0 ? undefined : nowMs;

    const sampleCounts = reports.map((held) => held.samples);
    const settlement = settlementOf(sampleCounts, outcome);
    if (reports.some(({ onOutcome }) => onOutcome !== undefined))
      for (const [index, each] of reportOutcomes(sampleCounts, settlement, outcome.rejectionsOmitted > 0))
        reports[index]?.onOutcome?.(each);
    this.#ledger.settle(settlement.acked, settlement.rejected);
    const refused = new Set(settlement.refused);
    reports.forEach((held, index) => {
      if (refused.has(index)) return;
      this.#release(held);
      if (held.ownsBuffer === true) freeBuffer(held.bytes.buffer);
    });
    if (refused.size > 0) {
      const delayMs = Math.min(Math.max(outcome.retryDelayMs, retryDelayMsMin), retryDelayMsMax);
      // A later refusal never overtakes an earlier one, so that the queue stays ordered by due time.
      this.#refusedDueMs = Math.max(this.#refusedDueMs, nowMs + delayMs);
      for (const index of settlement.refused) {
        const held = reports[index];
        if (held !== undefined) this.#refused.push({ held, dueMs: this.#refusedDueMs });
      }
    }
    return settlement;
  }

  /** Puts all reports in flight back at the front of the queue, in their original order. Call it when the stream has ended. */
  disconnect(): void {
    const reports = [...this.#underWay.values()].flat().sort((a, b) => a.order - b.order);
    this.#underWay.clear();
    this.#underWayReports = 0;
    this.#underWayBytes = 0;
    this.#unackedSinceMs = undefined;
    this.#waiting.prepend(reports);
  }

  /** Empties the buffer. Its reports are dropped, except that those with `onDone` stay with their caller and count as buffered. */
  abandon(): Count {
    this.disconnect();
    let reports = 0;
    let samples = 0;
    for (let held = this.#takeOldestWaiting(); held !== undefined; held = this.#takeOldestWaiting()) {
      if (held.onDone !== undefined) {
        this.#release({ ...held, onDone: undefined });
        continue;
      }
      this.#drop(held);
      reports += 1;
      samples += held.samples;
    }
    return { reports, samples };
  }

  /** Marks this position, and skips the linger time until all reports before it are acked, rejected or dropped. */
  mark(): Mark {
    const mark: PendingMark = { order: this.#nextOrder, remaining: this.#bufferedReports };
    if (mark.remaining > 0) this.#marks.add(mark);
    return mark;
  }

  /** Removes a mark. */
  unmark(mark: Mark): void {
    for (const pending of this.#marks) {
      if (pending === mark) this.#marks.delete(pending);
    }
  }

  #isFullFor(report: EncodedReport): boolean {
    return (
      this.#bufferedReports + 1 > this.#options.bufferReportsMax ||
      this.#bufferedBytes + report.bytes.length > this.#options.bufferBytesMax
    );
  }

  /** Whether dropping all waiting reports would free enough. */
  #canMakeRoomFor(report: EncodedReport): boolean {
    return (
      this.#underWayReports + 1 <= this.#options.bufferReportsMax &&
      this.#underWayBytes + report.bytes.length <= this.#options.bufferBytesMax
    );
  }

  /** The older of the first waiting and the first refused report. */
  #takeOldestWaiting(): Held | undefined {
    const waiting = this.#waiting.at(0);
    const refused = this.#refused.at(0)?.held;
    if (refused === undefined) return this.#waiting.shift();
    if (waiting === undefined || refused.order < waiting.order) return this.#refused.shift()?.held;
    return this.#waiting.shift();
  }

  #isBatchDue(nowMs: number): boolean {
    const refused = this.#refused.at(0);
    if (refused !== undefined && refused.dueMs <= nowMs) return true;
    const first = this.#waiting.at(0);
    if (first === undefined) return false;
    const lingers = this.#options.lingerMs > 0 && this.#marks.size === 0;
    if (!lingers || nowMs >= first.pushedAtMs + this.#options.lingerMs) return true;
    // A full batch gains nothing by waiting.
    let bytes = 0;
    let samples = 0;
    for (let index = 0; index < this.#waiting.length; index += 1) {
      const held = this.#waiting.at(index) as Held; // The index is below the length.
      bytes += held.bytes.length + reportOverheadBytes;
      samples += held.samples;
      if (index + 1 >= this.#options.batchReportsMax) return true;
      if (samples >= this.#batchSamplesMax || bytes >= this.#batchBytes()) return true;
    }
    return false;
  }

  #batchBytes(): number {
    return Math.min(this.#options.batchBytesMax, this.#messageBytesMax - batchOverheadBytes);
  }

  /** Removes the reports of a batch: as many as its limits allow, and at least one. */
  #takeBatch(nowMs: number): readonly Held[] {
    const reports: Held[] = [];
    let bytes = 0;
    let samples = 0;
    const takes = (held: Held | undefined): held is Held => {
      if (held === undefined || reports.length >= this.#options.batchReportsMax) return false;
      if (reports.length === 0) return true;
      return (
        held.scraped === reports[0]?.scraped &&
        samples + held.samples <= this.#batchSamplesMax &&
        bytes + held.bytes.length + reportOverheadBytes <= this.#batchBytes()
      );
    };
    const add = (held: Held): void => {
      reports.push(held);
      bytes += held.bytes.length + reportOverheadBytes;
      samples += held.samples;
    };
    for (
      let head = this.#refused.at(0);
      head !== undefined && head.dueMs <= nowMs;
      head = this.#refused.at(0)
    ) {
      if (!takes(head.held)) return reports;
      add(head.held);
      this.#refused.shift();
    }
    for (let head = this.#waiting.at(0); takes(head); head = this.#waiting.at(0)) {
      add(head);
      this.#waiting.shift();
    }
    return reports;
  }

  #takeSequence(): number {
    const sequence = this.#nextSequence;
    this.#nextSequence = sequence === sequenceMax ? 1 : sequence + 1;
    return sequence;
  }

  #drop(held: Held): void {
    this.#ledger.drop({ reports: 1, samples: held.samples });
    this.#release(held);
  }

  /** Frees a report's space in the buffer, and counts it as done for the marks that wait for it. */
  #release(held: Held): void {
    this.#bufferedReports -= 1;
    this.#bufferedBytes -= held.bytes.length;
    held.onDone?.();
    for (const mark of this.#marks) {
      if (held.order >= mark.order) continue;
      mark.remaining -= 1;
      if (mark.remaining === 0) this.#marks.delete(mark);
    }
  }
}

function bytesOf(reports: readonly EncodedReport[]): number {
  return reports.reduce((sum, { bytes }) => sum + bytes.length, 0);
}
