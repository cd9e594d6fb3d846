import { type IncomingMessage, type Server, type ServerResponse, STATUS_CODES } from "node:http";
import type { Socket } from "node:net";

/** The responses to errors of Node's HTTP parser, by error code. */
const answers: Readonly<Record<string, readonly [status: number, reason: string]>> = {
  HPE_HEADER_OVERFLOW: [431, "the URL and the headers are too large: send a long query by POST"],
  HPE_CHUNK_EXTENSIONS_OVERFLOW: [413, "the extensions of a chunk are too large"],
  ERR_HTTP_REQUEST_TIMEOUT: [408, "the request did not arrive in time"],
};

/** For each connection, the last request that {@link allowSlowBody} was called for. */
const slowRequests = new WeakMap<object, IncomingMessage>();

/** Exempts a request from the server's `requestTimeout`. Its route must then enforce an idle timeout itself. */
export function allowSlowBody(request: IncomingMessage): void {
  slowRequests.set(request.socket, request);
}

/** A request that was refused by the HTTP parser or for its timeout. */
interface ClientError {
  readonly status: number;
  readonly reason: string;
  readonly address: string | undefined;
  /** Undefined if its headers were not read completely. */
  readonly request: IncomingMessage | undefined;
  /** The bytes at which the parser failed. */
  readonly rawPacket: Buffer | undefined;
}

/** Makes a server respond to malformed or timed-out requests with an error message, and close the connection. */
export function answerClientErrors(server: Server, refused?: (error: ClientError) => void): void {
  server.on(
    "clientError",
    ({ code = "", message, rawPacket }: NodeJS.ErrnoException & { rawPacket?: Buffer }, socket) => {
      if (code === "ERR_HTTP_REQUEST_TIMEOUT" && slowRequests.get(socket)?.complete === false) return;
      // If a response has begun, the error would end up inside it. `_httpMessage` is missing from Node's type declarations.
      const { _httpMessage: answer, remoteAddress: address } = socket as Socket & {
        _httpMessage?: ServerResponse | null;
      };
      if (!socket.writable || answer?.headersSent) {
        socket.destroy();
        return;
      }
      const [status, reason] = answers[code] ?? [400, `expected a request of HTTP/1.1: ${message}`];
      refused?.({ status, reason, address, request: answer?.req, rawPacket });
      const body = `${reason}\n`;
      const head = [
        `HTTP/1.1 ${status} ${STATUS_CODES[status]}`,
        "connection: close",
        "content-type: text/plain; charset=utf-8",
        `content-length: ${Buffer.byteLength(body)}`,
      ];
      socket.end(`${head.join("\r\n")}\r\n\r\n${body}`);
    },
  );
}
