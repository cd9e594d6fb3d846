import assert from "node:assert/strict";
import { freeBuffer } from "@mon/base/internal";
import type { Outcome } from "@mon/proto";
import { Lane } from "./lane.ts";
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
  readonly host: HostLane | undefined;
}

/** The reports that go through one connection. */
export type ReportLane = Lane<Held>;

/** The host of a report, and the lane that it should take. The default is the main lane. */
export interface Route {
  readonly hostId: string;
  readonly lane: ReportLane | undefined;
}

/** The lane that holds a host's reports, and their number. */
interface HostLane {
  readonly hostId: string;
  lane: ReportLane;
  reports: number;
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
 * Each connection has a lane with its own queue and window, and all lanes share the limits of the buffer. A host changes its lane only
 * while it has no report in the buffer, or with all of them, so its reports never overtake each other on different connections.
 *
 * Every method is O(reports of one batch), except `disconnect`, `closeLane` and `abandon`: O(buffered).
 */
export class ReportSession {
  /** The lane of the main connection, which is never closed. */
  readonly main: ReportLane = new Lane();
  readonly #options: SessionOptions;
  #batchSamplesMax: number;
  #messageBytesMax: number;
  readonly #ledger = new Ledger();
  readonly #lanes = new Set([this.main]);
  readonly #hosts = new Map<string, HostLane>();
  readonly #marks = new Set<PendingMark>();
  #bufferedReports = 0;
  #bufferedBytes = 0;
  #underWayReports = 0;
  #underWayBytes = 0;
  #nextOrder = 0;
  #nextSequence = 1;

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

  openLane(): ReportLane {
    const lane: ReportLane = new Lane();
    this.#lanes.add(lane);
    return lane;
  }

  /** Moves all reports of a lane to the main lane, in the order of their pushes. */
  closeLane(lane: ReportLane): void {
    this.disconnect(lane);
    this.#lanes.delete(lane);
    const moved = [...lane.refused.takeAll().map(({ held }) => held), ...lane.waiting.takeAll()];
    if (moved.length === 0) return;
    for (const { host } of moved) if (host !== undefined) host.lane = this.main;
    this.main.waiting.prepend(moved.concat(this.main.waiting.takeAll()).sort((a, b) => a.order - b.order));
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
   * @returns the result; what was dropped, which is older reports or itself; and the lane that has got it
   */
  push(
    report: EncodedReport,
    nowMs: number,
    onDone?: () => void,
    route?: Route,
  ): { result: PushResult; dropped: Count; lane?: ReportLane } {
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
    const host = route && this.#enter(route);
    const lane = host?.lane ?? this.main;
    const held: Held = {
      bytes: report.bytes,
      samples: report.samples,
      scraped: report.scraped,
      ownsBuffer: report.ownsBuffer,
      onOutcome: report.onOutcome,
      order: this.#nextOrder,
      pushedAtMs: nowMs,
      onDone,
      host,
    };
    this.#nextOrder += 1;
    this.#bufferedReports += 1;
    this.#bufferedBytes += report.bytes.length;
    lane.waiting.push(held);
    this.#ledger.accept(report.samples);
    return { result: reports > 0 ? "displaced" : "buffered", dropped: { reports, samples }, lane };
  }

  /** Counts reports that were dropped without entering the buffer. */
  countDropped(samples: number, reports = 1): void {
    this.#ledger.countDropped(samples, reports);
  }

  /**
   * The next batch to send, which is in flight from now on; undefined when the window is full, nothing waits, or the linger
   * time has not passed. Refused reports whose delay has passed go first.
   */
  next(nowMs: number, lane: ReportLane = this.main): Batch | undefined {
    if (lane.underWay.size >= this.#options.windowBatches) return undefined;
    if (!this.#isBatchDue(nowMs, lane)) return undefined;
    const reports = this.#takeBatch(nowMs, lane);
    const sequence = this.#takeSequence();
    lane.underWay.set(sequence, reports);
    this.#underWayReports += reports.length;
    this.#underWayBytes += bytesOf(reports);
    lane.unackedSinceMs ??= nowMs;
    return { sequence, reports };
  }

  /** When to call `next` again without further input; undefined when only input can change its result. */
  wakeAtMs(lane: ReportLane = this.main): number | undefined {
    if (lane.underWay.size >= this.#options.windowBatches) return undefined;
    const refusedMs = lane.refused.at(0)?.dueMs;
    const first = lane.waiting.at(0);
    const lingerMs = first === undefined ? undefined : first.pushedAtMs + this.#options.lingerMs;
    if (refusedMs === undefined) return lingerMs;
    return lingerMs === undefined ? refusedMs : Math.min(refusedMs, lingerMs);
  }

  /**
   * Applies the outcome of a batch.
   *
   * @returns the settlement, or undefined if no batch with this number is in flight
   */
  settle(
    sequence: number,
    outcome: Outcome,
    nowMs: number,
    lane: ReportLane = this.main,
  ): Settlement | undefined {
    const reports = lane.underWay.get(sequence);
    if (reports === undefined) return undefined;
    lane.underWay.delete(sequence);
    this.#underWayReports -= reports.length;
    this.#underWayBytes -= bytesOf(reports);
    lane.unackedSinceMs = lane.underWay.size === 0 ? undefined : nowMs;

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
      lane.refusedDueMs = Math.max(lane.refusedDueMs, nowMs + delayMs);
      for (const index of settlement.refused) {
        const held = reports[index];
        if (held !== undefined) lane.refused.push({ held, dueMs: lane.refusedDueMs });
      }
    }
    return settlement;
  }

  /** Puts all reports in flight back at the front of the queue, in their original order. Call it when the stream has ended. */
  disconnect(lane: ReportLane = this.main): void {
    const reports = [...lane.underWay.values()].flat().sort((a, b) => a.order - b.order);
    lane.underWay.clear();
    this.#underWayReports -= reports.length;
    this.#underWayBytes -= bytesOf(reports);
    lane.unackedSinceMs = undefined;
    lane.waiting.prepend(reports);
  }

  /** Empties the buffer. Its reports are dropped, except that those with `onDone` stay with their caller and count as buffered. */
  abandon(): Count {
    for (const lane of this.#lanes) this.disconnect(lane);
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

  /** Counts a further report of a host. */
  #enter({ hostId, lane = this.main }: Route): HostLane {
    const host = this.#hosts.get(hostId) ?? { hostId, lane, reports: 0 };
    if (host.reports++ === 0) this.#hosts.set(hostId, host);
    return host;
  }

  /** Removes the oldest report among the first waiting and the first refused one of each lane. */
  #takeOldestWaiting(): Held | undefined {
    let oldest: { readonly held: Held; readonly queue: { shift(): unknown } } | undefined;
    const consider = (held: Held | undefined, queue: { shift(): unknown }): void => {
      if (held !== undefined && (oldest === undefined || held.order < oldest.held.order))
        oldest = { held, queue };
    };
    for (const { waiting, refused } of this.#lanes) {
      consider(waiting.at(0), waiting);
      consider(refused.at(0)?.held, refused);
    }
    oldest?.queue.shift();
    return oldest?.held;
  }

  #isBatchDue(nowMs: number, lane: ReportLane): boolean {
    const refused = lane.refused.at(0);
    if (refused !== undefined && refused.dueMs <= nowMs) return true;
    const first = lane.waiting.at(0);
    if (first === undefined) return false;
    const lingers = this.#options.lingerMs > 0 && this.#marks.size === 0;
    if (!lingers || nowMs >= first.pushedAtMs + this.#options.lingerMs) return true;
    // A full batch gains nothing by waiting.
    let bytes = 0;
    let samples = 0;
    for (let index = 0; index < lane.waiting.length; index += 1) {
      const held = lane.waiting.at(index) as Held; // The index is below the length.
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
  #takeBatch(nowMs: number, lane: ReportLane): readonly Held[] {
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
      let head = lane.refused.at(0);
      head !== undefined && head.dueMs <= nowMs;
      head = lane.refused.at(0)
    ) {
      if (!takes(head.held)) return reports;
      add(head.held);
      lane.refused.shift();
    }
    for (let head = lane.waiting.at(0); takes(head); head = lane.waiting.at(0)) {
      add(head);
      lane.waiting.shift();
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
    if (held.host !== undefined && --held.host.reports === 0) this.#hosts.delete(held.host.hostId);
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
