import type { Http2ServerRequest, Http2ServerResponse } from "node:http2";
import { Code, ConnectError } from "@connectrpc/connect";
import type { Outcome } from "@mon/intake";
import { connectionCut, type MessageBuffers, type MessageProgress } from "@mon/rpc";
import { GrpcFrames, grpcFrame } from "@mon/rpc/grpc";
import { decodeReportBatch, encodeReportResponse, type ReportBatch } from "../services/report-batch.ts";
import { ReportStream, type ReportStreamDeps, type ReportTransport } from "../services/report-stream.ts";

/** Dependencies of {@link ReportCall}. */
export interface ReportCallDeps extends Omit<ReportStreamDeps, "signal"> {
  /**
   * Called for each message.
   *
   * @throws {ConnectError} if the caller has lost access
   */
  readonly assertAllowed: () => void;
  readonly messageBytesMax: number;
  /** Returns the maximum number of objects that decoding a message may create. It is called for each message. */
  readonly messageElementsMax: () => number;
  /** The buffer pool for messages. A buffer is returned to it once its whole message is stored. */
  readonly buffers: MessageBuffers;
  readonly progress: MessageProgress;
  /** Called with the error that ends the call. */
  readonly failed: (error: ConnectError) => void;
}

/**
 * The fast path for a {@link ReportStream} over plain gRPC, which is what agents use. It bypasses Connect, each of whose layers
 * adds a message object, a promise and a write per batch; for a batch of one report that is most of the cost. Responses that
 * are ready at the same time are sent in one write.
 */
export class ReportCall implements ReportTransport {
  readonly #request: Http2ServerRequest;
  readonly #response: Http2ServerResponse;
  readonly #deps: ReportCallDeps;
  readonly #frames: GrpcFrames;
  readonly #closed = new AbortController();
  readonly #stream: ReportStream;
  /** Messages that arrived while the stream could not accept more. */
  readonly #backlog: Uint8Array[] = [];
  readonly #takeMessage = (message: Uint8Array): void => {
    this.#deps.progress.messageArrived();
    this.#backlog.push(message);
  };
  #hasEnded = false;
  #answers: Uint8Array[] = [];
  #isSending = false;
  #isWritable = true;
  #isOver = false;

  constructor(request: Http2ServerRequest, response: Http2ServerResponse, deps: ReportCallDeps) {
    this.#request = request;
    this.#response = response;
    this.#deps = deps;
    this.#frames = new GrpcFrames({ messageBytesMax: deps.messageBytesMax, buffers: deps.buffers });
    this.#stream = new ReportStream({ ...deps, signal: this.#closed.signal }, this);
  }

  /** Resolves when the call is over. It rejects with the original error if the caller was sent an internal error. */
  run(): Promise<void> {
    const request = this.#request;
    const response = this.#response;
    response.writeHead(200, {
      "content-type": request.headers["content-type"],
      "grpc-accept-encoding": "gzip",
    });
    request.on("data", (piece: Uint8Array) => this.#guarded(() => this.#read(piece)));
    request.once("end", () => this.#guarded(() => this.#end()));
    this.#stream.start();
    return new Promise((resolve, reject) => {
      response.once("close", () => {
        this.#isOver = true;
        this.#closed.abort();
        const { failure } = this.#stream;
        if (failure === undefined || failure instanceof ConnectError) resolve();
        else reject(failure);
      });
    });
  }

  answer(batch: ReportBatch, outcome: Outcome): void {
    // The buffer is not reused after a refusal, because the store may still be reading it for a write that timed out.
    if (batch.message !== undefined && outcome.refusals.length === 0) this.#deps.buffers.give(batch.message);
    if (this.#isOver) return;
    this.#answers.push(grpcFrame(encodeReportResponse(batch.sequence, outcome)));
    if (this.#isSending || !this.#isWritable) return;
    this.#isSending = true;
    setImmediate(() => this.#send());
  }

  resume(): void {
    this.#guarded(() => this.#takeBatches());
  }

  finish(failure: unknown): void {
    this.#isOver = true;
    const error = failure === undefined ? undefined : publicError(failure);
    if (error !== undefined) this.#deps.failed(error);
    this.#response.addTrailers({
      "grpc-status": String(error?.code ?? 0),
      ...(error !== undefined && { "grpc-message": encodeURIComponent(error.rawMessage) }),
    });
    this.#response.end();
  }

  #guarded(step: () => void): void {
    if (this.#isOver || this.#stream.failure !== undefined) return;
    try {
      step();
    } catch (error) {
      this.#stream.fail(error);
    }
  }

  #read(piece: Uint8Array): void {
    const { progress } = this.#deps;
    progress.pieceArrived(piece.length);
    this.#frames.read(piece, this.#takeMessage);
    if (!this.#frames.isInMessage) progress.messageArrived();
    this.#takeBatches();
  }

  #end(): void {
    if (this.#frames.isInMessage && this.#request.aborted) throw connectionCut();
    if (this.#frames.isInMessage)
      throw new ConnectError("the call ended in the middle of a message", Code.InvalidArgument);
    this.#hasEnded = true;
    this.#takeBatches();
  }

  #takeBatches(): void {
    const backlog = this.#backlog;
    // If the caller does not read its responses, its requests are not read either.
    while (backlog.length > 0 && this.#isWritable && this.#stream.hasRoom) {
      this.#deps.assertAllowed();
      this.#stream.take(decodeReportBatch(backlog.shift()!, this.#deps.messageElementsMax()));
    }
    if (backlog.length > 0) this.#request.pause();
    else if (this.#hasEnded) this.#stream.end();
    else if (this.#request.isPaused()) this.#request.resume();
  }

  #send(): void {
    this.#isSending = false;
    const answers = this.#answers;
    if (this.#isOver) return;
    if (answers.length > 0) {
      this.#answers = [];
      this.#isWritable = this.#response.write(answers.length === 1 ? answers[0]! : Buffer.concat(answers));
      if (!this.#isWritable) this.#response.once("drain", () => this.#drained());
      this.#stream.sent(answers.length);
    }
    this.resume();
  }

  #drained(): void {
    this.#isWritable = true;
    this.#send();
  }
}

/** Returns the error to send to the caller. Unexpected errors are replaced by a generic one. */
function publicError(error: unknown): ConnectError {
  return error instanceof ConnectError ? error : new ConnectError("internal error", Code.Internal);
}
