import type http2 from "node:http2";
import { FrameReader, formatHostAndPort, grpcFrame } from "@mon/base/internal";
import { connectHttp2 } from "@mon/base/node";
import type { GrpcReading } from "@mon/hostmgr/internal";
import { HostIoError } from "./errors.ts";

/** The service to check. */
export interface GrpcTarget {
  /** The configured host, which is used as the request's authority and to verify the certificate. */
  readonly host: string;
  readonly port: number;
  /** Empty for the whole server. */
  readonly service: string;
  readonly isTls: boolean;
}

/** The size limit of a response. A valid health response has only two bytes. */
const messageBytesMax = 4_096;

/**
 * Calls `grpc.health.v1.Health/Check` at an address, over a new connection.
 *
 * @throws {HostIoError} HOST_IO_NO_ANSWER, HOST_IO_BAD_ANSWER; or the signal's reason
 * @see https://github.com/grpc/grpc/blob/master/doc/health-checking.md
 */
export function grpcHealthOnce(
  target: GrpcTarget,
  address: string,
  signal: AbortSignal,
): Promise<GrpcReading> {
  return new Promise((resolve, reject) => {
    if (signal.aborted) {
      reject(signal.reason);
      return;
    }
    const { host, port, service, isTls } = target;
    const name = host.replace(/^\[|\]$/g, "");
    const authority = formatHostAndPort({ host: address, port });
    const { session, destroy } = connectHttp2(`${isTls ? "https" : "http"}://${authority}`, {
      settings: { enablePush: false },
      maxSessionMemory: 1,
      ...(isTls && name !== address ? { servername: name } : {}),
    });
    const end = (): void => {
      signal.removeEventListener("abort", abort);
      destroy();
    };
    const fail = (error: unknown): void => {
      end();
      reject(error);
    };
    const abort = (): void => fail(signal.reason);
    signal.addEventListener("abort", abort, { once: true });
    // A server that does not speak HTTP/2 causes a protocol error.
    session.on("error", (error: NodeJS.ErrnoException) => {
      const isBad = error.code?.startsWith("ERR_HTTP2") === true;
      fail(HostIoError.from(error, isBad ? "HOST_IO_BAD_ANSWER" : "HOST_IO_NO_ANSWER"));
    });
    session.on("close", () => fail(new HostIoError("HOST_IO_NO_ANSWER", "the connection was closed")));

    const stream = session.request({
      ":method": "POST",
      ":path": "/grpc.health.v1.Health/Check",
      ":authority": formatHostAndPort({ host: name, port }),
      "content-type": "application/grpc",
      te: "trailers",
      "user-agent": "mon",
    });
    let headers: http2.IncomingHttpHeaders & http2.IncomingHttpStatusHeader = {};
    let trailers: http2.IncomingHttpHeaders = {};
    const parts: Buffer[] = [];
    let bytes = 0;
    stream.on("response", (received) => {
      headers = received;
    });
    stream.on("trailers", (received) => {
      trailers = received;
    });
    stream.on("data", (chunk: Buffer) => {
      parts.push(chunk);
      bytes += chunk.length;
      if (bytes > messageBytesMax)
        fail(new HostIoError("HOST_IO_BAD_ANSWER", `the response is larger than ${messageBytesMax} bytes`));
    });
    stream.on("error", (error) => fail(HostIoError.from(error)));
    stream.on("end", () => {
      try {
        const reading = readingOf(headers, trailers, Buffer.concat(parts));
        end();
        resolve(reading);
      } catch (error) {
        fail(error);
      }
    });
    stream.end(requestOf(service));
  });
}

/** Encodes `HealthCheckRequest { string service = 1 }` as a gRPC frame. */
function requestOf(service: string): Uint8Array {
  const text = Buffer.from(service);
  const message =
    service === "" ? Buffer.alloc(0) : Buffer.concat([Buffer.of(0x0a, ...varint(text.length)), text]);
  return grpcFrame(message);
}

function varint(value: number): number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...varint(value >>> 7)];
}

function readingOf(
  headers: http2.IncomingHttpHeaders & http2.IncomingHttpStatusHeader,
  trailers: http2.IncomingHttpHeaders,
  body: Buffer,
): GrpcReading {
  const status = headers[":status"];
  const type = headers["content-type"] ?? "";
  if (status !== 200 || !type.startsWith("application/grpc"))
    throw new HostIoError(
      "HOST_IO_BAD_ANSWER",
      `not a gRPC response: HTTP status ${status}, content-type ${type || "none"}`,
    );
  // A response without a message has its status in the headers.
  const text = trailers["grpc-status"] ?? headers["grpc-status"];
  const code = typeof text === "string" && /^\d{1,3}$/.test(text) ? Number(text) : undefined;
  if (code === undefined) throw new HostIoError("HOST_IO_BAD_ANSWER", "the response has no grpc-status");
  const detail = trailers["grpc-message"] ?? headers["grpc-message"];
  const message = typeof detail === "string" ? detail.slice(0, 200) : "";
  return { code, message, serving: code === 0 ? servingOf(body) : undefined };
}

/** Decodes `HealthCheckResponse { ServingStatus status = 1 }` from a gRPC frame. An absent field is 0, as in Protobuf. */
function servingOf(body: Buffer): number {
  const frames = new FrameReader({ messageBytesMax, errorOf: badResponse });
  const messages: Uint8Array[] = [];
  frames.read(body, (message) => messages.push(message));
  const [message] = messages;
  if (message === undefined || messages.length > 1 || frames.isInMessage) throw badResponse();
  if (message.length === 0) return 0;
  if (message[0] === 0x08 && message.length === 2 && message[1]! < 0x80) return message[1]!;
  throw badResponse();
}

function badResponse(): HostIoError {
  return new HostIoError("HOST_IO_BAD_ANSWER", "the response is not a HealthCheckResponse");
}
