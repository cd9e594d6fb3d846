import type { X509Certificate } from "node:crypto";
import http2, {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type ClientSessionRequestOptions,
  type OutgoingHttpHeaders,
  type SecureClientSessionOptions,
} from "node:http2";
import { Code, ConnectError, type Transport } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { connectHttp2 } from "@mon/base/node";
import { type Clock, type NodeId, RaftError } from "@mon/raft";
import { callHeaders } from "./grpc-call.ts";
import type { ConnectTransportOptions } from "./options.ts";
import { assertCertificate, certificateOf, type PeerVerifier } from "./peer-certificate.ts";
import { keepPinging } from "./ping.ts";
import { withResolvers } from "./with-resolvers.ts";

/** Limit on the size of a response, which holds at most an identity. */
export const answerBytesMax = 65_536;

/** The dependencies of a connection. */
export interface PeerConnectionDeps {
  readonly peer: NodeId;
  /** The peer's address: `http://host:port` or `https://host:port`. */
  readonly url: string;
  readonly options: Required<ConnectTransportOptions>;
  readonly tls: SecureClientSessionOptions | undefined;
  readonly verifyPeer: PeerVerifier | undefined;
  readonly headers?: (() => OutgoingHttpHeaders) | undefined;
  readonly clock: Clock;
  /** Aborts the connection attempt or the established connection. */
  readonly signal: AbortSignal;
}

/**
 * One HTTP/2 connection to one peer. It is never reopened.
 *
 * It replaces Connect's session manager, which hides the GOAWAY that a long-lived stream must react to, shares sessions
 * between calls, and uses the system clock.
 */
export class PeerConnection {
  /** A Connect transport for calls over this connection. */
  readonly transport: Transport;
  /** The peer's origin, as Connect's session manager interface requires. */
  readonly authority: string;
  /** The `:authority` of requests. Node's default omits the brackets of an IPv6 address. */
  readonly #host: string;
  readonly #headers: PeerConnectionDeps["headers"];
  readonly #session: ClientHttp2Session;
  readonly #destroy: () => Promise<void>;

  private constructor(session: ClientHttp2Session, destroy: () => Promise<void>, deps: PeerConnectionDeps) {
    const { origin, host } = new URL(deps.url);
    this.authority = origin;
    this.#host = host;
    this.#headers = deps.headers;
    this.#session = session;
    this.#destroy = destroy;
    this.transport = createGrpcTransport({
      baseUrl: this.authority,
      sessionManager: this,
      readMaxBytes: answerBytesMax,
      acceptCompression: [],
    });
    keepPinging(session, deps.options, deps.clock);
  }

  /**
   * Connects, and waits for the peer's HTTP/2 SETTINGS frame.
   *
   * @throws {RaftError} RAFT_UNREACHABLE; RAFT_WRONG_NODE when its certificate is not that of the peer
   */
  static async open(deps: PeerConnectionDeps): Promise<PeerConnection> {
    const { peer, url, options, tls, verifyPeer, clock, signal } = deps;
    const ready = withResolvers<void>();
    const closed = withResolvers<void>();
    const fail = (why: string, cause?: unknown): void =>
      ready.reject(
        new RaftError("RAFT_UNREACHABLE", `${peer} cannot be reached at ${url}: ${why}`, { cause }),
      );
    const connection = connectHttp2(url, {
      minVersion: "TLSv1.3",
      ...tls,
      settings: { enablePush: false },
    });
    const { session } = connection;
    const destroy = (): Promise<void> => {
      connection.destroy();
      return closed.promise;
    };
    const onAbort = (): void => void destroy();
    const timer = clock.setTimeout(
      () => fail(`no HTTP/2 within ${options.connectTimeoutMs} ms`),
      options.connectTimeoutMs,
    );
    session.once("remoteSettings", () => ready.resolve());
    // Later errors reach the streams on the connection too, and their readers report them.
    session.on("error", (error) => fail(error.message, error));
    session.once("close", () => {
      signal.removeEventListener("abort", onAbort);
      closed.resolve();
      fail("a connection that was closed");
    });
    signal.addEventListener("abort", onAbort);
    if (signal.aborted) onAbort();
    try {
      await ready.promise;
      assertCertificate(verifyPeer, certificateOf(session), peer);
      return new PeerConnection(session, destroy, deps);
    } catch (error) {
      await destroy();
      throw error;
    } finally {
      timer.cancel();
    }
  }

  /** Calls `callback` on a graceful GOAWAY, after which open streams may still finish. */
  onGoAway(callback: () => void): void {
    this.#session.on("goaway", (code) => {
      if (code === http2.constants.NGHTTP2_NO_ERROR) callback();
    });
  }

  /** Whether the connection accepts further calls. */
  get isOpen(): boolean {
    return !this.#session.closed && !this.#session.destroyed;
  }

  /** The certificate of the server, if it has shown one. */
  get certificate(): X509Certificate | undefined {
    return certificateOf(this.#session);
  }

  /** Opens a stream for a gRPC call, bypassing Connect. */
  call(path: string, headers: OutgoingHttpHeaders | undefined): ClientHttp2Stream {
    return this.#session.request(
      { ...headers, ...callHeaders, ":authority": this.#host, ":path": path },
      { endStream: false },
    );
  }

  /** Opens a stream; called by Connect. */
  request(
    method: string,
    path: string,
    headers: OutgoingHttpHeaders,
    options: Omit<ClientSessionRequestOptions, "signal">,
  ): Promise<ClientHttp2Stream> {
    return new Promise((resolve) => {
      // Node would fail the stream on the next tick, possibly before Connect listens for errors, which would crash the
      // process.
      if (!this.isOpen)
        throw new ConnectError(
          `${this.authority} accepts no more calls on this connection`,
          Code.Unavailable,
        );
      const call = {
        ...this.#headers?.(),
        ...headers,
        ":method": method,
        ":authority": this.#host,
        ":path": path,
      };
      resolve(this.#session.request(call, options));
    });
  }

  /** Called by Connect for each response chunk. It does nothing, because pings are sent regardless of traffic. */
  notifyResponseByteRead(): void {}

  /** Destroys the connection and all its streams. */
  close(): Promise<void> {
    return this.#destroy();
  }
}
