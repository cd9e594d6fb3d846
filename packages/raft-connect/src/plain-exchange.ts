import type { Http2ServerRequest, Http2ServerResponse } from "node:http2";
import type { ConnectError } from "@connectrpc/connect";
import { type FrameReader, grpcFrame } from "@mon/base/internal";
import { type Clock, type NodeId, RaftError, type Timer } from "@mon/raft";
import { batchOf, decodeOpening, decodeRequest, senderField } from "./exchange-frames.ts";
import { codeTrailer } from "./failure.ts";
import type { ExchangeRequest } from "./gen/mon/v1/raft_pb.ts";
import { framesOfPeer } from "./peer-frames.ts";

/** An incoming call that is in progress. */
export interface OpenCall {
  /** The caller, once it is known. */
  peer: NodeId | undefined;
  /** Ends the call; its caller gets the error. */
  end(error: RaftError): void;
}

/** Handles the requests of an exchange. An error ends the call. */
export interface ExchangeHandler {
  /** Handles the first request, and returns the encoded response. */
  open(request: ExchangeRequest): Uint8Array;
  /** Handles a batch from the node that opened the exchange. */
  deliver(batch: Uint8Array): void;
  /** Handles any other request. */
  take(request: ExchangeRequest): void;
  /** The error that the caller gets for a failure. */
  refusalOf(error: unknown): ConnectError;
  /** The call has ended. Called once. */
  over(): void;
}

/**
 * Serves a plain gRPC call of `Exchange` directly on Node's HTTP/2 stream. A message costs less than half of what it does
 * behind Connect's async iterables, and reaches the node in the same event loop turn in which it arrived.
 */
export class PlainExchange implements OpenCall {
  peer: NodeId | undefined;
  readonly #request: Http2ServerRequest;
  readonly #response: Http2ServerResponse;
  readonly #handler: ExchangeHandler;
  readonly #frames: FrameReader;
  /** The encoded `sender` field that begins each of the caller's requests. Undefined until the first request. */
  #sender: Uint8Array | undefined;
  #timer: Timer | undefined;
  #isOver = false;

  constructor(
    { request, response }: { request: Http2ServerRequest; response: Http2ServerResponse },
    { messageBytesMax, handler }: { messageBytesMax: number; handler: ExchangeHandler },
  ) {
    this.#request = request;
    this.#response = response;
    this.#handler = handler;
    this.#frames = framesOfPeer(messageBytesMax);
  }

  /** Starts serving the call. `openingMs` is the timeout for its first request. */
  run(clock: Clock, openingMs: number): void {
    const { stream, headers } = this.#request;
    this.#response.writeHead(200, { "content-type": headers["content-type"]! });
    const late = new RaftError("RAFT_TIMEOUT", `the peer sent nothing within ${openingMs} ms`);
    this.#timer = clock.setTimeout(() => this.#end(late), openingMs);
    // Read the stream directly, because Node's request wrapper would buffer each chunk.
    stream.on("data", (piece: Buffer) => this.#guard(() => this.#read(piece)));
    stream.once("end", () => this.#guard(() => this.#requestsEnded()));
    // A broken connection is not reported here: the peer notices it itself.
    stream.once("close", () => this.#over());
  }

  end(error: RaftError): void {
    this.#end(error);
  }

  #read(piece: Buffer): void {
    this.#frames.read(piece, (message) => {
      if (this.#isOver) return;
      if (this.#sender === undefined) {
        this.#open(decodeOpening(message));
        return;
      }
      const batch = batchOf(message, this.#sender);
      if (batch === undefined) this.#handler.take(decodeRequest(message));
      else this.#handler.deliver(batch);
    });
  }

  #open(request: ExchangeRequest): void {
    const answer = this.#handler.open(request);
    this.#timer?.cancel();
    this.#sender = senderField(request.sender);
    this.#response.write(grpcFrame(answer));
  }

  #requestsEnded(): void {
    // Node also emits "end" for an aborted stream.
    if (this.#request.stream.aborted) return;
    if (this.#sender === undefined)
      throw new RaftError("RAFT_MALFORMED", "the stream has no opening message");
    if (this.#frames.isInMessage) {
      throw new RaftError("RAFT_MALFORMED", "the request was cut off");
    }
    this.#end(undefined);
  }

  #guard(work: () => void): void {
    if (this.#isOver) return;
    try {
      work();
    } catch (error) {
      this.#end(error);
    }
  }

  #end(error: unknown): void {
    if (this.#isOver) return;
    const refusal = error === undefined ? undefined : this.#handler.refusalOf(error);
    this.#over();
    const code = refusal?.metadata.get(codeTrailer);
    this.#response.addTrailers({
      "grpc-status": String(refusal?.code ?? 0),
      ...(refusal !== undefined && { "grpc-message": encodeURIComponent(refusal.rawMessage) }),
      ...(code && { [codeTrailer]: code }),
    });
    this.#response.end();
  }

  #over(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#timer?.cancel();
    this.#handler.over();
  }
}
