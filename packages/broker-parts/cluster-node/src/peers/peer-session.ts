import type {
  ClientHttp2Session,
  ClientHttp2Stream,
  ClientSessionRequestOptions,
  OutgoingHttpHeaders,
  SecureClientSessionOptions,
} from "node:http2";
import type { GrpcTransportOptions } from "@connectrpc/connect-node";
import { connectHttp2, type Http2Connection, systemClock } from "@mon/base/node";
import { defaults, keepPinging } from "@mon/raft-connect/internal";

/**
 * The flow-control windows. With HTTP/2's default of 64 KiB, each megabyte of a response takes 16 turns of both event loops, and
 * heartbeat responses wait for the same window.
 */
const streamWindowBytes = 1024 * 1024;
const sessionWindowBytes = 4 * streamWindowBytes;
/** The stream of flushes never ends by itself, so the grace period after a GOAWAY is as short as that of the peer port. */
const pingTimes = { ...defaults, sessionAgeGraceMs: defaults.pingTimeoutMs } as const;

interface Connection extends Http2Connection {
  /** Settles when the connection attempt has ended. */
  readonly connected: Promise<void>;
}

/** Returns the headers with the credential for a call. */
export type CallHeaders = () => OutgoingHttpHeaders;

type SessionManager = NonNullable<GrpcTransportOptions["sessionManager"]>;

/**
 * The HTTP/2 connection to another broker, opened on the first request and reopened after it is lost. It is pinged like Raft's
 * connections, so that a partitioned broker is reached again as soon as it is back. Connect's own session manager is not used,
 * because it removes its error listener before the connection has closed, and a late error would crash the process.
 *
 * Raft's `PeerConnection` does not fit here: it is never reopened, and it reports failures as Raft errors. Requests need the
 * socket's own error.
 */
export class PeerSession implements SessionManager {
  /** The origin, `http://host:port`, normalised as a URL because Connect compares it in that form. */
  readonly authority: string;
  /** The `:authority` of requests. Node's default would omit the brackets of an IPv6 address. */
  readonly #host: string;
  readonly #options: () => SecureClientSessionOptions;
  readonly #headers: CallHeaders | undefined;
  #connection: Connection | undefined;

  /**
   * @param authority - `http://host:port` or `https://host:port`
   * @param options - called for each new connection, because certificates may have been renewed
   */
  constructor(authority: string, options: () => SecureClientSessionOptions, headers?: CallHeaders) {
    const { origin, host } = new URL(authority);
    this.authority = origin;
    this.#host = host;
    this.#options = options;
    this.#headers = headers;
  }

  async request(
    method: string,
    path: string,
    headers: OutgoingHttpHeaders,
    options: Omit<ClientSessionRequestOptions, "signal">,
  ): Promise<ClientHttp2Stream> {
    const session = await this.open();
    return session.request({ ...headers, ...this.headersOf(method, path) }, options);
  }

  /** Returns the pseudo-headers and the credential of a call. */
  headersOf(method: string, path: string): OutgoingHttpHeaders {
    return { ...this.#headers?.(), ":method": method, ":authority": this.#host, ":path": path };
  }

  /** Does nothing, because pings are sent at a fixed interval regardless of traffic. */
  notifyResponseByteRead(): void {}

  /** Ends the connection and what is open on it; the next request opens another. */
  close(): void {
    this.#connection?.destroy();
    this.#connection = undefined;
  }

  /** Returns the session once it is connected. @throws the connection error */
  async open(): Promise<ClientHttp2Session> {
    // After a ping timeout, the socket stays open for as long as it has unsent bytes.
    if (this.#connection?.session.destroyed) this.close();
    if (this.#connection === undefined || this.#connection.session.closed) this.#connection = this.#connect();
    const { session, connected } = this.#connection;
    if (session.connecting) await connected;
    return session;
  }

  #connect(): Connection {
    const { session, destroy } = connectHttp2(this.authority, {
      ...this.#options(),
      settings: { initialWindowSize: streamWindowBytes },
      // Node never stops counting the unsent bytes of a cancelled request, and refuses every response at its limit.
      maxSessionMemory: Number.MAX_SAFE_INTEGER,
    });
    const timer = systemClock.setTimeout(() => {
      const error = new Error(`no connection to ${this.authority} within ${defaults.connectTimeoutMs} ms`);
      // Connect maps this code to Unavailable.
      destroy(Object.assign(error, { code: "ETIMEDOUT" }));
    }, defaults.connectTimeoutMs);
    const connected = new Promise<void>((resolve, reject) => {
      session.once("connect", () => {
        // Node emits `connect` even for a session that was destroyed in the meantime, and calls on such a session throw.
        if (session.destroyed) return;
        session.setLocalWindowSize(sessionWindowBytes);
        keepPinging(session, pingTimes, systemClock);
        resolve();
      });
      // Later errors reach the open requests, and the next request opens a new session.
      session.on("error", reject);
      session.once("close", () => reject(new Error(`the connection to ${this.authority} was closed`)));
    }).finally(() => timer.cancel());
    return { session, destroy, connected };
  }
}
