import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type ClientSessionRequestOptions,
  connect,
  type OutgoingHttpHeaders,
  type SecureClientSessionOptions,
} from "node:http2";
import type { GrpcTransportOptions } from "@connectrpc/connect-node";
import { defaults, keepPinging } from "@mon/raft-connect";
import { systemClock } from "@mon/runtime";

/**
 * The flow-control windows. With HTTP/2's default of 64 KiB, each megabyte of a response takes 16 turns of both event loops, and
 * heartbeat responses wait for the same window.
 */
const streamWindowBytes = 1024 * 1024;
const sessionWindowBytes = 4 * streamWindowBytes;
/** The stream of flushes never ends by itself, so the grace period after a GOAWAY is as short as that of the peer port. */
const pingTimes = { ...defaults, sessionAgeGraceMs: defaults.pingTimeoutMs } as const;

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
  #session: ClientHttp2Session | undefined;

  /**
   * @param authority - `http://host:port` or `https://host:port`
   * @param options - called for each new connection, because certificates may have been renewed
   */
  constructor(authority: string, options: () => SecureClientSessionOptions) {
    const { origin, host } = new URL(authority);
    this.authority = origin;
    this.#host = host;
    this.#options = options;
  }

  async request(
    method: string,
    path: string,
    headers: OutgoingHttpHeaders,
    options: Omit<ClientSessionRequestOptions, "signal">,
  ): Promise<ClientHttp2Stream> {
    const session = await this.#open();
    return session.request(
      { ...headers, ":method": method, ":authority": this.#host, ":path": path },
      options,
    );
  }

  /** Does nothing, because pings are sent at a fixed interval regardless of traffic. */
  notifyResponseByteRead(): void {}

  /** Ends the connection and what is open on it; the next request opens another. */
  close(): void {
    this.#session?.destroy();
    this.#session = undefined;
  }

  /** Returns the session once it is connected. @throws the connection error */
  async #open(): Promise<ClientHttp2Session> {
    let session = this.#session;
    if (session === undefined || session.closed || session.destroyed) {
      session = connect(this.authority, {
        ...this.#options(),
        settings: { initialWindowSize: streamWindowBytes },
        // Node never stops counting the unsent bytes of a cancelled request, and refuses every response at its limit.
        maxSessionMemory: Number.MAX_SAFE_INTEGER,
      });
      this.#session = session;
      session.once("connect", (connected) => {
        // Node emits `connect` even for a session that was destroyed in the meantime, and calls on such a session throw.
        if (!connected.destroyed) connected.setLocalWindowSize(sessionWindowBytes);
      });
      // The requests receive the error, and the next request opens a new session.
      session.on("error", () => {});
      keepPinging(session, pingTimes, systemClock);
    }
    if (!session.connecting) return session;
    const opening = session;
    return await new Promise((resolve, reject) => {
      const closed = (): void => reject(new Error(`the connection to ${this.authority} was closed`));
      opening.once("connect", () => (opening.destroyed ? closed() : resolve(opening)));
      opening.once("error", reject);
      opening.once("close", closed);
    });
  }
}
