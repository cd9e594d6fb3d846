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
 * What the other broker may send before this one confirms it. With HTTP/2's default of 64 KiB each megabyte of an answer takes
 * 16 turns of both event loops, and the answers to heartbeats wait for the same window.
 */
const streamWindowBytes = 1024 * 1024;
const sessionWindowBytes = 4 * streamWindowBytes;

type SessionManager = NonNullable<GrpcTransportOptions["sessionManager"]>;

/**
 * The one HTTP/2 connection to another broker, opened at the first request and again after it was lost. It is pinged as the
 * log's connections are, so that a broker that was cut off is reached again as soon as it is back. Connect's own manager lets
 * go of a connection's errors before the connection is gone, and one that comes then ends the process.
 *
 * Raft's `PeerConnection` does not fit here: it is never reopened, and it reports failures as Raft errors. Requests need the
 * socket's own error.
 */
export class PeerSession implements SessionManager {
  /** As Connect compares it: `http://host:port` in the form of URLs. */
  readonly authority: string;
  /** What requests name. Node's own is without the brackets of an IPv6 address. */
  readonly #host: string;
  readonly #options: () => SecureClientSessionOptions;
  #session: ClientHttp2Session | undefined;

  /**
   * @param authority - `http://host:port` or `https://host:port`
   * @param options - asked for each connection: certificates are renewed in between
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

  /** Nothing to do: pings go out at their interval whatever is read. */
  notifyResponseByteRead(): void {}

  /** Ends the connection and what is open on it; the next request opens another. */
  close(): void {
    this.#session?.destroy();
    this.#session = undefined;
  }

  /** Resolves when the connection stands. @throws what connecting fails with */
  async #open(): Promise<ClientHttp2Session> {
    let session = this.#session;
    if (session === undefined || session.closed || session.destroyed) {
      session = connect(this.authority, {
        ...this.#options(),
        settings: { initialWindowSize: streamWindowBytes },
      });
      this.#session = session;
      session.once("connect", (connected) => {
        // Node also reports the connection of a session that was destroyed meanwhile, and calls on that one throw.
        if (!connected.destroyed) connected.setLocalWindowSize(sessionWindowBytes);
      });
      // Requests have the error; the session is replaced by the next.
      session.on("error", () => {});
      keepPinging(session, defaults, systemClock);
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
