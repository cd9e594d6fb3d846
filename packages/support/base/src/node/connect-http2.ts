import http2, { type ClientHttp2Session, type SecureClientSessionOptions } from "node:http2";
import type { Socket } from "node:net";

/** An outgoing HTTP/2 session, with the means to close its socket. */
export interface Http2Connection {
  readonly session: ClientHttp2Session;
  /** Destroys the session and its socket in any state, so that the session emits `close` promptly. Idempotent. */
  destroy(error?: Error): void;
}

/**
 * Opens an HTTP/2 session, as `http2.connect` does.
 *
 * Node's `session.destroy()` only ends the socket gracefully. If packets are dropped, a connecting socket stays open for minutes
 * while the kernel retransmits its SYN, and the session emits neither `error` nor `close` until then. After a GOAWAY, the session
 * also waits for the peer to close the socket, which a hung peer never does.
 */
export function connectHttp2(url: string, options: SecureClientSessionOptions): Http2Connection {
  // A session exposes its socket only once it is connected. Until then, only a signal in the socket's options can destroy it.
  const connecting = new AbortController();
  const withSignal = { ...options, signal: connecting.signal };
  const session = http2.connect(url, withSignal);
  let socket: Socket | undefined;
  session.once("connect", (_, connected) => {
    socket = connected;
  });
  return {
    session,
    destroy(error) {
      session.destroy(error);
      if (socket === undefined) connecting.abort();
      else socket.destroy();
    },
  };
}
