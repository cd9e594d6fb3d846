import { createServer, type Http2Server } from "node:http2";
import type { AddressInfo } from "node:net";
import process from "node:process";

/** The flow control windows match those of the broker's gRPC port, so that the comparison is fair. */
const streamWindowBytes = 1_048_576;
const sessionWindowBytes = 8_388_608;

/** An HTTP/2 server without TLS. */
export function createHttp2Server(): Http2Server {
  const server = createServer({ settings: { initialWindowSize: streamWindowBytes, enablePush: false } });
  server.on("session", (session) => session.setLocalWindowSize(sessionWindowBytes));
  return server;
}

/** Listens on a free port, and sends its number to the parent. */
export function open(server: Http2Server): void {
  server.listen(0, "127.0.0.1", () => {
    // The cast is safe, because the server listens on a TCP port.
    sendPort((server.address() as AddressInfo).port);
  });
}

export function sendPort(port: number): void {
  process.send?.({ port });
}
