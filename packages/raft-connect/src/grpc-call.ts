import type { ClientHttp2Stream, IncomingHttpHeaders, IncomingHttpStatusHeader } from "node:http2";
import { Code, ConnectError } from "@connectrpc/connect";
import { codeTrailer } from "./failure.ts";
import { framesOfPeer } from "./peer-frames.ts";
import { withResolvers } from "./with-resolvers.ts";

/** The headers that open a gRPC call. */
export const callHeaders: Readonly<Record<string, string>> = Object.freeze({
  ":method": "POST",
  "content-type": "application/grpc+proto",
  te: "trailers",
});

/** The client side of a gRPC call on an HTTP/2 stream. */
export class GrpcCall {
  /** Resolves when the peer has ended the call; rejects with its {@link ConnectError}, or the error that broke the call. */
  readonly ended: Promise<void>;
  readonly #stream: ClientHttp2Stream;

  /** If `onMessage` throws, the call ends with that error. */
  constructor(
    stream: ClientHttp2Stream,
    answerBytesMax: number,
    { onMessage, onDrain }: { onMessage: (message: Uint8Array) => void; onDrain: () => void },
  ) {
    this.#stream = stream;
    const { promise, resolve, reject } = withResolvers<void>();
    this.ended = promise;
    const frames = framesOfPeer(answerBytesMax);
    let failure: unknown;
    let status: ConnectError | "ok" | undefined;
    const settle = (): void => {
      if (failure !== undefined) reject(failure);
      else if (status === "ok") resolve();
      else reject(status ?? new ConnectError("the peer ended the call without a status", Code.Unavailable));
    };
    stream.on("response", (headers) => {
      status = statusOf(headers) ?? refusalOf(headers);
    });
    stream.on("trailers", (headers) => {
      status = statusOf(headers);
    });
    stream.on("data", (piece: Buffer) => {
      if (failure !== undefined) return;
      try {
        frames.read(piece, onMessage);
      } catch (error) {
        failure = error;
        settle();
      }
    });
    stream.on("drain", onDrain);
    stream.on("error", (error) => {
      failure ??= error;
    });
    stream.once("end", settle);
    stream.once("close", settle);
  }

  /** Whether the buffer of the stream is full, so that more frames would only wait in memory. */
  get isFull(): boolean {
    return this.#stream.writableNeedDrain;
  }

  /** Sends one or more frames. Does nothing when the stream has ended. */
  send(frame: Uint8Array): void {
    if (this.#stream.writable) this.#stream.write(frame);
  }

  /** Half-closes the stream, to tell the peer that no more requests follow. */
  finish(): void {
    if (this.#stream.writable) this.#stream.end();
  }
}

function statusOf(headers: IncomingHttpHeaders): ConnectError | "ok" | undefined {
  const status = headers["grpc-status"];
  if (status === undefined) return undefined;
  if (status === "0") return "ok";
  const code = headers[codeTrailer];
  const text = decodeText(String(headers["grpc-message"] ?? ""));
  // Connect's codes are gRPC's numbers.
  const known = Code[Number(status)] === undefined ? Code.Unknown : (Number(status) as Code);
  return new ConnectError(text, known, code === undefined ? undefined : { [codeTrailer]: String(code) });
}

function refusalOf(headers: IncomingHttpHeaders & IncomingHttpStatusHeader): ConnectError | undefined {
  const { ":status": http, "content-type": type = "none" } = headers;
  if (http === 200 && type.startsWith("application/grpc")) return undefined;
  return new ConnectError(
    `the peer does not speak gRPC: it answered HTTP ${http} with content type ${type}`,
    Code.Unavailable,
  );
}

/** Decodes a percent-encoded gRPC status message. An invalid encoding is returned unchanged. */
function decodeText(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
