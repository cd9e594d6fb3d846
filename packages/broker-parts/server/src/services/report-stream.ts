import type { Intake, Outcome } from "@mon/intake";
import { stopping } from "@mon/rpc";
import { type Admission, refusedOutcome } from "./admission.ts";
import { mayQueue, type ReportBatch } from "./report-batch.ts";

/** Batches of a stream whose answers have not been sent yet; beyond it the stream is not read (R8). */
const unansweredMax = 256;

/** What a report stream works with. */
export interface ReportStreamDeps {
  readonly intake: Pick<Intake, "submit">;
  /** Takes batches of scraped samples. By default `intake` does. */
  readonly scrapeIntake?: Pick<Intake, "submit"> | undefined;
  readonly admission: Admission;
  /** Asked for the host of each report; absent when the caller may report for all. */
  readonly mayReportFor?: ((hostId: string) => boolean) | undefined;
  /** Called with each batch's time from arrival to outcome, in milliseconds. */
  readonly acked: (durationMs: number) => void;
  /** Called with the size of each batch that found no room. */
  readonly refused: (reports: number) => void;
  /** Aborted when the broker stops: what was read is still answered, nothing more is read. */
  readonly draining: AbortSignal;
  /** Aborted when the call is over. */
  readonly signal: AbortSignal;
}

/** The protocol side of a report stream: it reads batches, sends their answers, and ends the call. */
export interface ReportTransport {
  /** Sends the outcome of a batch, and calls {@link ReportStream.sent} once it has. */
  answer(batch: ReportBatch, outcome: Outcome): void;
  /** There is room in the byte budgets again: reading may go on, if {@link ReportStream.hasRoom}. */
  resume(): void;
  /** Ends the call: all answers are sent. Called once at most. @param error - undefined when all went well */
  finish(error: unknown): void;
}

/**
 * One `Report` call, whichever protocol carries it: takes its batches while there is room, in the byte budgets and in the
 * window of unanswered batches, and answers each with its outcome, in the order in which outcomes come.
 */
export class ReportStream {
  readonly #deps: ReportStreamDeps;
  readonly #transport: ReportTransport;
  /** Batches taken whose answers have not been sent. */
  #unanswered = 0;
  #isAwaitingBytes = false;
  #hasEnded = false;
  #failure: unknown;
  #isFinished = false;

  constructor(deps: ReportStreamDeps, transport: ReportTransport) {
    this.#deps = deps;
    this.#transport = transport;
  }

  /** Begins the call; a broker that is stopping ends it at once. */
  start(): void {
    const { draining, signal } = this.#deps;
    draining.addEventListener("abort", () => this.#finishWhenAnswered(), { once: true, signal });
    this.#finishWhenAnswered();
  }

  /** Whether the next batch may be taken. */
  get hasRoom(): boolean {
    return !this.#isAwaitingBytes && this.#failure === undefined && this.#unanswered < unansweredMax;
  }

  /** What ends the call once everything is answered; undefined while nothing has failed. */
  get failure(): unknown {
    return this.#failure;
  }

  /** Takes a batch; call it only while {@link hasRoom}. @throws {ConnectError} UNAVAILABLE when the broker stops */
  take(batch: ReportBatch): void {
    // Read too late: it gets no outcome, so the call must not end as if it had.
    if (this.#deps.draining.aborted) throw stopping();
    const arrivedAt = performance.now();
    let bytes = 0;
    for (const report of batch.reports) bytes += report.length;
    this.#unanswered++;
    if (this.#deps.admission.tryEnter(bytes)) this.#submit(batch, bytes, arrivedAt);
    else void this.#awaitBytes(batch, bytes, arrivedAt);
  }

  /** The transport has sent so many answers. */
  sent(answers: number): void {
    this.#unanswered -= answers;
    this.#finishWhenAnswered();
  }

  /** The caller sends no more batches. */
  end(): void {
    this.#hasEnded = true;
    this.#finishWhenAnswered();
  }

  /** Takes no more batches, and ends the call with an error once those taken before are answered. */
  fail(error: unknown): void {
    this.#failure ??= error;
    this.#finishWhenAnswered();
  }

  async #awaitBytes(batch: ReportBatch, bytes: number, arrivedAt: number): Promise<void> {
    const { admission, refused, signal } = this.#deps;
    this.#isAwaitingBytes = true;
    const refusal = await admission.enter(bytes, signal);
    this.#isAwaitingBytes = false;
    if (refusal === undefined) {
      this.#submit(batch, bytes, arrivedAt);
    } else {
      refused(batch.reports.length);
      this.#transport.answer(batch, refusedOutcome(batch.reports.length, refusal));
    }
    this.#transport.resume();
  }

  #submit(batch: ReportBatch, bytes: number, arrivedAt: number): void {
    const { admission, mayReportFor, acked } = this.#deps;
    const intake = (batch.scraped ? this.#deps.scrapeIntake : undefined) ?? this.#deps.intake;
    const failed = (error: unknown): void => {
      admission.leave(bytes);
      this.#unanswered--;
      this.fail(error);
    };
    try {
      void intake.submit(batch.reports, mayReportFor, mayQueue(batch)).then((outcome) => {
        admission.leave(bytes);
        acked(performance.now() - arrivedAt);
        this.#transport.answer(batch, outcome);
      }, failed);
    } catch (error) {
      failed(error);
    }
  }

  /** Ends the call once everything taken is answered, when there is a reason to. */
  #finishWhenAnswered(): void {
    if (this.#isFinished || this.#unanswered > 0) return;
    const { draining, signal } = this.#deps;
    if (signal.aborted || (this.#failure === undefined && !this.#hasEnded && !draining.aborted)) return;
    this.#isFinished = true;
    this.#transport.finish(this.#failure ?? (this.#hasEnded ? undefined : stopping()));
  }
}
