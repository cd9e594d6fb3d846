import { create } from "@bufbuild/protobuf";
import type { Outcome } from "@mon/intake";
import { type ReportResponse, ReportResponseSchema } from "@mon/proto";
import { outcomeMessage } from "@mon/rpc";
import type { ReportBatch } from "./report-batch.ts";
import { ReportStream, type ReportStreamDeps, type ReportTransport } from "./report-stream.ts";

/** Adapts a {@link ReportStream} to Connect's async iterables, and yields the response to each batch. */
export async function* answerReports(
  batches: AsyncIterable<ReportBatch>,
  deps: ReportStreamDeps,
): AsyncGenerator<ReportResponse> {
  const transport = new IterableTransport(deps);
  void transport.read(batches);
  yield* transport.answers();
}

class IterableTransport implements ReportTransport {
  readonly #stream: ReportStream;
  readonly #signal: AbortSignal;
  readonly #answers: ReportResponse[] = [];
  #end: { readonly error: unknown } | undefined;
  /** These wake `read` when the stream can accept more, and `answers` when a response is ready. */
  #wakeReader: (() => void) | undefined;
  #wakeAnswerer: (() => void) | undefined;

  constructor(deps: ReportStreamDeps) {
    this.#signal = deps.signal;
    this.#stream = new ReportStream(deps, this);
    this.#stream.start();
    const wakeBoth = (): void => {
      this.#wakeReader?.();
      this.#wakeAnswerer?.();
    };
    deps.signal.addEventListener("abort", wakeBoth, { once: true });
  }

  /** Feeds the batches to the stream. It never rejects: a read error is thrown by {@link answers} instead. */
  async read(batches: AsyncIterable<ReportBatch>): Promise<void> {
    try {
      for await (const batch of batches) {
        if (this.#signal.aborted) return;
        this.#stream.take(batch);
        while (!this.#stream.hasRoom && !this.#signal.aborted) {
          await new Promise<void>((resolve) => {
            this.#wakeReader = resolve;
          });
        }
      }
      this.#stream.end();
    } catch (error) {
      this.#stream.fail(error);
    }
  }

  async *answers(): AsyncGenerator<ReportResponse> {
    while (true) {
      while (this.#answers.length > 0) {
        yield this.#answers.shift()!;
        this.#stream.sent(1);
        this.#wakeReader?.();
      }
      if (this.#signal.aborted) return;
      if (this.#end !== undefined) {
        if (this.#end.error !== undefined) throw this.#end.error;
        return;
      }
      await new Promise<void>((resolve) => {
        this.#wakeAnswerer = resolve;
      });
    }
  }

  answer({ sequence }: ReportBatch, outcome: Outcome): void {
    this.#answers.push(create(ReportResponseSchema, { sequence, outcome: outcomeMessage(outcome) }));
    this.#wakeAnswerer?.();
  }

  resume(): void {
    this.#wakeReader?.();
  }

  finish(error: unknown): void {
    this.#end = { error };
    this.#wakeAnswerer?.();
  }
}
