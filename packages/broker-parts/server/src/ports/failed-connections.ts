import type { Server as HttpServer } from "node:http";
import type { Http2Server } from "node:http2";
import type { Server, Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { socketOf } from "@mon/rpc";
import { LRUCache } from "lru-cache";
import type { FailedWrites } from "../rejections/failed-writes.ts";
import { onCloseAfterCertificate } from "./silent-refusals.ts";

/** The first byte of a TLS handshake record. */
const tlsHandshakeByte = 0x16;
/** nghttp2's error for a connection that does not begin with the preface of HTTP/2. */
const badClientMagic = -903;
/** OpenSSL's errors for a client that only goes away, and for the SSLv3 greeting of HAProxy's `ssl-hello-chk`. */
const harmlessErrors = /UNEXPECTED_EOF|USER_CANCELLED|VERSION_TOO_LOW/;

/**
 * Records the TLS handshakes that fail because the two sides disagree. A client that gives up, such as a health check of a busy broker,
 * is not recorded.
 */
export function watchHandshakes(server: Server, failed: FailedWrites): void {
  const succeeded = new LRUCache<string, true>({ max: 1_000 });
  // A closed socket has lost its addresses.
  const ends = new WeakMap<Socket, Pick<Socket, "remoteAddress" | "localPort">>();
  // Node does not declare the TCP socket under a TLS socket.
  const endsOf = (socket: TLSSocket) =>
    ends.get((socket as { _parent?: Socket })._parent ?? socket) ?? socket;
  const record = (socket: TLSSocket, reason: string): void => {
    const { remoteAddress: address, localPort } = endsOf(socket);
    failed.add("tls_handshake", { address }, `port ${localPort}: ${reason}`);
  };
  server.prependListener("connection", (socket) =>
    ends.set(socket, { remoteAddress: socket.remoteAddress, localPort: socket.localPort ?? 0 }),
  );
  server.on("secureConnection", ({ remoteAddress = "" }: TLSSocket) => succeeded.set(remoteAddress, true));
  server.prependListener(
    "tlsClientError",
    ({ code = "", reason, message }: NodeJS.ErrnoException & { reason?: string }, socket: TLSSocket) => {
      if (!code.startsWith("ERR_SSL_") || harmlessErrors.test(code)) return;
      // After its user has accepted an untrusted certificate, Chrome still aborts a handshake before each successful one.
      if (code.endsWith("ALERT_CERTIFICATE_UNKNOWN") && succeeded.has(endsOf(socket).remoteAddress ?? ""))
        return;
      record(socket, reason ?? message);
    },
  );
  onCloseAfterCertificate(server, (socket) =>
    record(socket, "the client read the certificate, and then closed the connection"),
  );
}

/** Records clients that send HTTP/2 to an HTTP/1.1 port, or TLS to one that has no certificate. */
export function watchHttp1(server: HttpServer, failed: FailedWrites): void {
  server.prependListener("clientError", ({ rawPacket }: Error & { rawPacket?: Buffer }, socket) => {
    const isTls = rawPacket?.[0] === tlsHandshakeByte;
    if (!isTls && rawPacket?.toString("latin1", 0, 4) !== "PRI ") return;
    // The server's connections are all TCP sockets.
    const { remoteAddress: address, localPort } = socket as Socket;
    failed.add(
      "wrong_protocol",
      { address },
      `port ${localPort}: expected HTTP/1.1, got ${isTls ? "TLS" : "HTTP/2"}`,
    );
  });
}

/** Records clients that send anything else to an HTTP/2 port. */
export function watchHttp2(server: Http2Server, failed: FailedWrites): void {
  server.prependListener("session", (session) => {
    const { remoteAddress: address, localPort } = socketOf(session) ?? {};
    session.once("error", ({ errno }: NodeJS.ErrnoException) => {
      if (errno === badClientMagic)
        failed.add(
          "wrong_protocol",
          { address },
          `port ${localPort}: expected HTTP/2, got another protocol, such as TLS or HTTP/1.1`,
        );
    });
  });
}
