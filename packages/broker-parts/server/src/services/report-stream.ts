import type { Outcome, ProtocolIntake, SubmitOptions } from "@mon/intake";
import { stopping } from "@mon/rpc";
import { type Admission, refusedOutcome } from "./admission.ts";
import { mayQueue, type ReportBatch } from "./report-batch.ts";

/** Maximum number of a stream's batches without a sent response. At the limit the stream is not read (R8). */
const unansweredMax = 256;

/** Returns the options for a batch of one caller. */
export type Sending = (mayQueue: boolean) => SubmitOptions;

/** Dependencies of {@link ReportStream}. */
export interface ReportStreamDeps {
  readonly intake: Pick<ProtocolIntake, "submit">;
  /** The intake for batches of scraped samples. */
  readonly scrapeIntake: Pick<ProtocolIntake, "submit">;
  readonly admission: Admission;
  /** Describes the caller. */
  readonly sending: Sending;
  /** Called with each batch's time from arrival to outcome, in milliseconds. */
  readonly acked: (durationMs: number) => void;
  /** Called with the number of reports in each batch that admission refused. */
  readonly refused: (reports: number) => void;
  /** Called when a new call or a batch is refused because the broker is stopping. */
  readonly refusedAtStop?: () => void;
  /** Aborted when the broker stops. Batches that were already read still get a response, and no more are read. */
  readonly draining: AbortSignal;
  /** Aborted when the call is over. */
  readonly signal: AbortSignal;
}

/** The protocol side of a report stream: it reads batches, sends their answers, and ends the call. */
export interface ReportTransport {
  /** Sends the outcome of a batch, and calls {@link ReportStream.sent} once it has. */
  answer(batch: ReportBatch, outcome: Outcome): void;
  /** Called when the byte budgets have capacity again. Reading may continue if {@link ReportStream.hasRoom} is true. */
  resume(): void;
  /**
   * Ends the call after all responses are sent. It is called at most once.
   *
   * @param error - undefined on success
   */
  finish(error: unknown): void;
}

/**
 * The flow control of one `Report` call, independent of its transport. It accepts batches while the byte budgets and the window
 * of unanswered batches allow, and responds to each with its outcome, in order of completion.
 */
export class ReportStream {
  readonly #deps: ReportStreamDeps;
  readonly #transport: ReportTransport;
  /** The number of accepted batches whose responses have not been sent. */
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
    if (draining.aborted) this.#deps.refusedAtStop?.();
    draining.addEventListener("abort", () => this.#finishWhenAnswered(), { once: true, signal });
    this.#finishWhenAnswered();
  }

  /** Whether the next batch may be taken. */
  get hasRoom(): boolean {
    return !this.#isAwaitingBytes && this.#failure === undefined && this.#unanswered < unansweredMax;
  }

  /** The error that will end the call once all responses are sent; undefined while nothing has failed. */
  get failure(): unknown {
    return this.#failure;
  }

  /** Takes a batch; call it only while {@link hasRoom}. @throws {ConnectError} UNAVAILABLE when the broker stops */
  take(batch: ReportBatch): void {
    // This batch arrived too late to get an outcome, so the call must end with an error.
    if (this.#deps.draining.aborted) {
      this.#deps.refusedAtStop?.();
      throw stopping();
    }
    const arrivedAt = performance.now();
    let bytes = 0;
    for (const report of batch.reports) bytes += report.length;
    this.#unanswered++;
    if (this.#deps.admission.tryEnter(bytes)) this.#submit(batch, bytes, arrivedAt);
    else void this.#awaitBytes(batch, bytes, arrivedAt);
  }

  /** Records that the transport has sent this many responses. */
  sent(answers: number): void {
    this.#unanswered -= answers;
    this.#finishWhenAnswered();
  }

  /** Records that the caller will send no more batches. */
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
    const { admission, sending, acked } = this.#deps;
    const intake = batch.scraped ? this.#deps.scrapeIntake : this.#deps.intake;
    const failed = (error: unknown): void => {
      admission.leave(bytes);
      this.#unanswered--;
      this.fail(error);
    };
    try {
      void intake.submit(batch.reports, sending(mayQueue(batch))).then((outcome) => {
        admission.leave(bytes);
        acked(performance.now() - arrivedAt);
        this.#transport.answer(batch, outcome);
      }, failed);
    } catch (error) {
      failed(error);
    }
  }

  /** Ends the call if all responses are sent, and the caller has finished, the stream has failed or the broker is stopping. */
  #finishWhenAnswered(): void {
    if (this.#isFinished || this.#unanswered > 0) return;
    const { draining, signal } = this.#deps;
    if (signal.aborted || (this.#failure === undefined && !this.#hasEnded && !draining.aborted)) return;
    this.#isFinished = true;
    this.#transport.finish(this.#failure ?? (this.#hasEnded ? undefined : stopping()));
  }
}
