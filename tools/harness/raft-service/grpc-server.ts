import {
  constants,
  createServer,
  type Http2Server,
  type IncomingHttpHeaders,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from "node:http2";
import { FrameReader, grpcFrame } from "@mon/proto/frames";
import { RaftError } from "@mon/raft";
import type { WriteOutcome } from "./key-value-machine.ts";
import { FieldWriter } from "./protobuf.ts";
import type { Service } from "./service.ts";
import {
  type Answer,
  type CallKind,
  decodeCall,
  decodeJson,
  decodeRequests,
  encodeAnswer,
  encodeJson,
  encodeRequest,
} from "./wire.ts";
import type { WriteBatcher, Writer } from "./write-batcher.ts";

const MiB = 1024 * 1024;
const messageBytesMax = 4 * MiB;
const pathPrefix = "/mon.tools.keyvalue.v1.KeyValue/";
const unaryCalls: Readonly<Record<string, CallKind>> = {
  Put: "put",
  Get: "get",
  CompareAndSet: "compareAndSet",
};
const operatorCalls: readonly string[] = ["Status", "TransferLeadership", "ChangeMembership", "Snapshot"];
/** gRPC status codes. */
const status = { ok: "0", unknown: "2", invalid: "3", unimplemented: "12", unavailable: "14" } as const;

/** What the server needs of a service. */
export interface Calls extends Pick<Service, "get" | "operate"> {
  readonly writes: Pick<WriteBatcher, "add">;
}

/**
 * Serves a service by gRPC directly on HTTP/2 streams. Without a framework, a message costs only a few microseconds.
 */
export function createGrpcServer(service: Calls): Http2Server {
  const settings = { enablePush: false, initialWindowSize: 2 * MiB, maxConcurrentStreams: 4096 };
  const server = createServer({ settings });
  server.on("session", (session: ServerHttp2Session) => {
    session.setLocalWindowSize(4 * MiB);
    session.on("error", () => session.destroy());
  });
  server.on("stream", (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => {
    // A client may disconnect at any time. Its writes proceed without it.
    stream.on("error", () => {});
    const path = String(headers[constants.HTTP2_HEADER_PATH]);
    const method = path.startsWith(pathPrefix) ? path.slice(pathPrefix.length) : "";
    if (method === "Exchange") serveExchange(stream, service);
    else if (unaryCalls[method] !== undefined) serveCall(stream, service, unaryCalls[method]);
    else if (operatorCalls.includes(method)) serveOperator(stream, service, method);
    else refuse(stream, status.unimplemented, `expected a call of KeyValue, got ${path}`);
  });
  return server;
}

const responseHeaders = {
  [constants.HTTP2_HEADER_STATUS]: 200,
  [constants.HTTP2_HEADER_CONTENT_TYPE]: "application/grpc",
};

/** Sends a trailers-only response. */
function refuse(stream: ServerHttp2Stream, code: string, message: string): void {
  if (stream.destroyed || stream.headersSent) return;
  const trailers = { "grpc-status": code, "grpc-message": encodeURIComponent(message) };
  stream.respond({ ...responseHeaders, ...trailers }, { endStream: true });
}

function reply(stream: ServerHttp2Stream, message: Uint8Array): void {
  if (stream.destroyed) return;
  stream.respond(responseHeaders, { waitForTrailers: true });
  stream.once("wantTrailers", () => stream.sendTrailers({ "grpc-status": status.ok }));
  stream.end(grpcFrame(message));
}

/** Calls back with the one message of a unary call. */
function receive(stream: ServerHttp2Stream, then: (message: Uint8Array) => void): void {
  const frames = new FrameReader({ messageBytesMax });
  let asked = false;
  stream.on("data", (chunk: Buffer) => {
    try {
      frames.read(chunk, (message) => {
        if (asked) return;
        asked = true;
        then(message);
      });
    } catch (error) {
      refuse(stream, status.invalid, String(error));
    }
  });
  stream.once("end", () => {
    if (!asked) refuse(stream, status.invalid, "the call has no message");
  });
}

function serveCall(stream: ServerHttp2Stream, service: Calls, kind: CallKind): void {
  const answer = (answered: Answer): void => {
    if (answered.error !== undefined) refuse(stream, status.unavailable, answered.error);
    else reply(stream, encodeAnswer(answered));
  };
  receive(stream, (message) => {
    if (kind === "get") {
      void service.get(decodeCall(kind, message).key, 0).then(answer);
      return;
    }
    const writer: Writer = {
      written: (number, outcome) => answer(answerOfWrite(number, outcome)),
      failed: (number, error) => answer(answerOfFailure(number, error)),
    };
    // Validates the call now, because a malformed log entry would stop every member.
    decodeCall(kind, message);
    service.writes.add(writer, 0, encodeRequest(0, kind, message));
  });
}

function serveOperator(stream: ServerHttp2Stream, service: Calls, method: string): void {
  receive(stream, (message) => {
    service.operate(method, decodeJson(message)).then(
      (result) => reply(stream, encodeJson(result ?? {})),
      (error: unknown) => refuse(stream, status.unknown, `${codeOf(error)}: ${String(error)}`),
    );
  });
}

/** Serves a stream of calls. Responses from the same event loop turn share a message. */
function serveExchange(stream: ServerHttp2Stream, service: Calls): void {
  stream.respond(responseHeaders, { waitForTrailers: true });
  stream.once("wantTrailers", () => stream.sendTrailers({ "grpc-status": status.ok }));
  const answers = new AnswerStream(stream);
  const frames = new FrameReader({ messageBytesMax });
  const accept = (message: Uint8Array): void => {
    for (const { call, field, kind, number } of decodeRequests(message)) {
      const { key } = decodeCall(kind, call);
      if (kind === "get") {
        answers.begin();
        void service.get(key, number).then((answer) => answers.add(answer));
      } else {
        answers.begin();
        service.writes.add(answers, number, field);
      }
    }
  };
  stream.on("data", (chunk: Buffer) => {
    try {
      frames.read(chunk, accept);
    } catch {
      stream.close(constants.NGHTTP2_PROTOCOL_ERROR);
    }
  });
  stream.once("end", () => answers.finish());
}

/** The limit of pending calls per stream. At the limit, reading pauses until half of them are answered. */
const maxOpenCalls = 16_384;
/** The limit of buffered response bytes. At the limit, reading pauses until the client has drained them. */
const maxUnreadBytes = MiB;

/** The answers of one stream. */
class AnswerStream implements Writer {
  readonly #stream: ServerHttp2Stream;
  #writer = new FieldWriter(1024);
  #open = 0;
  #ending = false;

  constructor(stream: ServerHttp2Stream) {
    this.#stream = stream;
    stream.on("drain", () => this.#throttle());
  }

  /** Counts a new pending call. */
  begin(): void {
    this.#open++;
    if (this.#open === maxOpenCalls) this.#throttle();
  }

  /** Ends the stream once all calls are answered. */
  finish(): void {
    this.#ending = true;
    this.#endIfDone();
  }

  written(number: number, outcome: WriteOutcome): void {
    this.add(answerOfWrite(number, outcome));
  }

  failed(number: number, error: unknown): void {
    this.add(answerOfFailure(number, error));
  }

  add(answer: Answer): void {
    this.#open--;
    if (this.#open === maxOpenCalls / 2) this.#throttle();
    if (this.#writer.length === 0) queueMicrotask(() => this.#flush());
    this.#writer.bytes(1, encodeAnswer(answer));
  }

  #flush(): void {
    const message = this.#writer.finish();
    this.#writer = new FieldWriter(1024);
    if (!this.#stream.destroyed) this.#stream.write(grpcFrame(message));
    if (this.#stream.writableLength >= maxUnreadBytes) this.#throttle();
    this.#endIfDone();
  }

  /** Applies backpressure: pauses reading while too many calls are pending or too many response bytes are unread. */
  #throttle(): void {
    const isFull = this.#open >= maxOpenCalls || this.#stream.writableLength >= maxUnreadBytes;
    if (isFull) this.#stream.pause();
    else this.#stream.resume();
  }

  #endIfDone(): void {
    if (this.#ending && this.#open === 0 && this.#writer.length === 0) this.#stream.end();
  }
}

function answerOfWrite(number: number, { refused, revision }: WriteOutcome): Answer {
  return { number, revision, value: undefined, refused, error: undefined };
}

function answerOfFailure(number: number, error: unknown): Answer {
  return { number, revision: 0, value: undefined, refused: false, error: codeOf(error) };
}

function codeOf(error: unknown): string {
  return RaftError.from(error).code;
}
