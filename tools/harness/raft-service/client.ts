import { type ClientHttp2Session, type ClientHttp2Stream, connect } from "node:http2";
import { FrameReader, grpcFrame } from "@mon/proto/frames";
import {
  type Answer,
  type Call,
  decodeAnswers,
  decodeJson,
  encodeCall,
  encodeJson,
  encodeRequest,
} from "./wire.ts";

const MiB = 1024 * 1024;
const messageBytesMax = 4 * MiB;
const path = "/mon.tools.keyvalue.v1.KeyValue/";
const requestHeaders = { ":method": "POST", "content-type": "application/grpc", te: "trailers" };

interface Pending {
  readonly resolve: (answer: Answer) => void;
  readonly reject: (error: Error) => void;
}

/** A client of one member, with one connection and one stream. Calls from the same event loop turn share a message. */
export class KeyValueClient {
  readonly #session: ClientHttp2Session;
  readonly #stream: ClientHttp2Stream;
  readonly #pending = new Map<number, Pending>();
  readonly #onceClosed = Promise.withResolvers<void>();
  #queue: Uint8Array[] = [];
  #lastNumber = 0;
  #failure: Error | undefined;

  /** @param authority - http://host:port */
  constructor(authority: string) {
    this.#session = connect(authority, { settings: { initialWindowSize: 2 * MiB } });
    this.#session.once("connect", () => this.#session.setLocalWindowSize(4 * MiB));
    this.#session.on("error", (error) => this.#fail(error));
    this.#session.once("close", () => {
      this.#fail(new Error("expected an open connection, got its end"));
      this.#onceClosed.resolve();
    });
    this.#stream = this.#session.request(
      { ...requestHeaders, ":path": `${path}Exchange` },
      { endStream: false },
    );
    const frames = new FrameReader({ messageBytesMax });
    const takeAnswers = (message: Uint8Array): void => {
      for (const answer of decodeAnswers(message)) {
        this.#pending.get(answer.number)?.resolve(answer);
        this.#pending.delete(answer.number);
      }
    };
    this.#stream.on("data", (chunk: Buffer) => frames.read(chunk, takeAnswers));
    this.#stream.on("error", (error) => this.#fail(error));
    this.#stream.once("close", () => this.#fail(new Error("expected an open stream, got its end")));
  }

  /** Whether calls can be made. */
  get isOpen(): boolean {
    return this.#failure === undefined;
  }

  /** The number of calls that await a response. */
  get openCalls(): number {
    return this.#pending.size;
  }

  /** @throws {Error} if the connection broke, in which case the outcome of the call is unknown */
  call(call: Call): Promise<Answer> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    const { promise, reject, resolve } = Promise.withResolvers<Answer>();
    const number = ++this.#lastNumber;
    this.#pending.set(number, { resolve, reject });
    if (this.#queue.length === 0) setImmediate(() => this.#flush());
    this.#queue.push(encodeRequest(number, call.kind, encodeCall(call)));
    return promise;
  }

  /** Ends the connection; calls that are open are rejected. */
  async close(): Promise<void> {
    this.#session.destroy();
    await this.#onceClosed.promise;
  }

  #flush(): void {
    const message = Buffer.concat(this.#queue);
    this.#queue = [];
    if (this.#failure === undefined) this.#stream.write(grpcFrame(message));
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    for (const { reject } of this.#pending.values()) reject(this.#failure);
    this.#pending.clear();
    this.#session.destroy();
  }
}

/**
 * Makes one unary call with a JSON argument: Status, TransferLeadership, ChangeMembership or Snapshot.
 *
 * @throws {Error} with the member's error message, or on a timeout
 */
export async function operate(
  authority: string,
  method: string,
  argument: unknown,
  timeoutMs: number,
): Promise<unknown> {
  const session = connect(authority);
  const { promise, reject, resolve } = Promise.withResolvers<unknown>();
  const timer = setTimeout(() => reject(new Error(`waited ${timeoutMs} ms for an answer`)), timeoutMs);
  const trailersOf = (headers: Record<string, unknown>): void => {
    const status = headers["grpc-status"];
    if (status !== undefined && status !== "0") {
      reject(new Error(decodeURIComponent(String(headers["grpc-message"]))));
    }
  };
  try {
    session.on("error", reject);
    const stream = session.request({ ...requestHeaders, ":path": `${path}${method}` });
    const frames = new FrameReader({ messageBytesMax });
    stream.on("response", trailersOf);
    stream.on("trailers", trailersOf);
    stream.on("error", reject);
    stream.on("data", (chunk: Buffer) => frames.read(chunk, (message) => resolve(decodeJson(message))));
    stream.once("close", () => reject(new Error("expected an answer, got the end of the stream")));
    stream.end(grpcFrame(encodeJson(argument ?? {})));
    return await promise;
  } finally {
    clearTimeout(timer);
    session.destroy();
  }
}
