import http2, {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type ClientSessionRequestOptions,
  type OutgoingHttpHeaders,
} from "node:http2";
import { Code, ConnectError, type Transport } from "@connectrpc/connect";
import { type UniversalClientFn, validateReadWriteMaxBytes } from "@connectrpc/connect/protocol";
import { createTransport } from "@connectrpc/connect/protocol-grpc";
import { createNodeHttpClient } from "@connectrpc/connect-node";
import { connectHttp2, type Http2Connection } from "@mon/base/node";
import type { Clock, Timer } from "./clock.ts";
import { ClientError } from "./errors.ts";
import type { ResolvedOptions } from "./options.ts";

/** The maximum size of a response. An outcome with 1,000 rejections of the maximum length stays well below it. */
const responseBytesMax = 16 * 1024 * 1024;

export interface ConnectionDeps {
  readonly clock: Clock;
  /** Ends the attempt, or the connection. */
  readonly signal: AbortSignal;
  /** Called on a graceful GOAWAY. Open streams may finish, but new ones need another connection. */
  readonly onGoAway: () => void;
}

/**
 * One HTTP/2 connection to one broker, from its first byte to its last; it is never reopened.
 *
 *     open ─▶ ready ─▶ (going away) ─▶ closed
 *
 * Connect brings a session manager of its own, but it hides GOAWAY, which a stream that lives for hours must see, and
 * has no limit on the time to connect.
 */
export class BrokerConnection {
  /** Calls over this connection, in the gRPC protocol. */
  readonly transport: Transport;
  /** The broker's origin. Connect compares it with the transport's base URL. */
  readonly authority: string;
  /** The `:authority` header of calls. Node's default lacks the brackets of an IPv6 address. */
  readonly #host: string;
  readonly #session: ClientHttp2Session;
  readonly #destroy: Http2Connection["destroy"];
  readonly #clock: Clock;
  readonly #options: ResolvedOptions;
  readonly #closed: Promise<void>;
  readonly #httpClient = createNodeHttpClient({ httpVersion: "2", sessionProvider: () => this });
  #pingTimer: Timer | undefined;

  private constructor(
    broker: string,
    { session, destroy }: Http2Connection,
    options: ResolvedOptions,
    deps: ConnectionDeps,
  ) {
    const { origin, host } = new URL(broker);
    this.authority = origin;
    this.#host = host;
    this.#session = session;
    this.#destroy = destroy;
    this.#clock = deps.clock;
    this.#options = options;
    this.transport = grpcTransport(origin, this.#httpClient);
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#closed = promise;
    const onAbort = (): void => this.#destroy();
    deps.signal.addEventListener("abort", onAbort);
    session.on("goaway", (code) => {
      if (code === http2.constants.NGHTTP2_NO_ERROR) deps.onGoAway();
    });
    // The streams on the connection get the error too, and their readers report it.
    session.on("error", () => {});
    session.once("close", () => {
      this.#pingTimer?.clear();
      deps.signal.removeEventListener("abort", onAbort);
      resolve();
    });
    this.#schedulePing();
  }

  /**
   * Connects, and waits until the other side has shown that it speaks HTTP/2.
   *
   * @throws {ClientError} CLIENT_CONNECT_FAILED, CLIENT_CONNECT_TIMEOUT; CLIENT_STOPPED when the signal fires
   */
  static async open(
    broker: string,
    options: ResolvedOptions,
    deps: ConnectionDeps,
  ): Promise<BrokerConnection> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const { session, destroy } = connectHttp2(broker, { ...options.tls, settings: { enablePush: false } });
    const fail = (cause: unknown): void => {
      const text = cause instanceof Error ? cause.message : "the connection was closed";
      const options = cause === undefined ? { broker } : { broker, cause };
      reject(new ClientError("CLIENT_CONNECT_FAILED", `cannot connect to ${broker}: ${text}`, options));
    };
    const onClose = (): void => fail(undefined);
    const onAbort = (): void =>
      reject(new ClientError("CLIENT_STOPPED", "the client is stopped", { broker }));
    const timer = deps.clock.setTimeout(() => {
      const text = `${broker} did not speak HTTP/2 within ${options.connectTimeoutMs} ms`;
      reject(new ClientError("CLIENT_CONNECT_TIMEOUT", text, { broker }));
    }, options.connectTimeoutMs);
    session.once("remoteSettings", () => resolve());
    session.once("error", fail);
    session.once("close", onClose);
    deps.signal.addEventListener("abort", onAbort, { once: true });
    if (deps.signal.aborted) onAbort();
    try {
      await promise;
      // A broker that shuts down may send GOAWAY right after its settings, before there is a listener.
      if (session.closed || session.destroyed) {
        const text = `${broker} accepts no more calls on this connection (GOAWAY)`;
        throw new ClientError("CLIENT_CONNECT_FAILED", text, { broker });
      }
      return new BrokerConnection(broker, { session, destroy }, options, deps);
    } catch (error) {
      session.on("error", () => {}); // Destroying the session may emit the same error again.
      destroy();
      throw error;
    } finally {
      timer.clear();
      session.off("error", fail);
      session.off("close", onClose);
      deps.signal.removeEventListener("abort", onAbort);
    }
  }

  /** Probes whether a broker completes an HTTP/2 handshake in time, and closes the connection again. */
  static async isAnswered(broker: string, options: ResolvedOptions, deps: ConnectionDeps): Promise<boolean> {
    try {
      const connection = await BrokerConnection.open(broker, options, deps);
      await connection.close();
      return true;
    } catch {
      // The client sees the error when it connects there.
      return false;
    }
  }

  /** Pings the broker. `onAnswer` is not called when the connection closes before it answers. */
  ping(onAnswer: () => void): void {
    if (this.#session.closed || this.#session.destroyed) return;
    this.#session.ping((error) => {
      if (error === null) onAnswer();
    });
  }

  /**
   * Returns a transport for one call, which sends encoded gRPC messages in place of the call's input. It requests the next message only
   * when the previous one has been written.
   */
  transportWithBody(body: AsyncIterable<Uint8Array>): Transport {
    return grpcTransport(this.authority, (request) => this.#httpClient({ ...request, body }));
  }

  /** Opens a stream; called by Connect. */
  request(
    method: string,
    path: string,
    headers: OutgoingHttpHeaders,
    options: Omit<ClientSessionRequestOptions, "signal">,
  ): Promise<ClientHttp2Stream> {
    return new Promise((resolve) => {
      // Node would fail the stream on the next tick. When called from a timer, that is before Connect listens for errors, and
      // the unhandled error would end the process.
      if (this.#session.closed || this.#session.destroyed)
        throw new ConnectError(
          `${this.authority} accepts no more calls on this connection`,
          Code.Unavailable,
        );
      const call = { ...headers, ":method": method, ":authority": this.#host, ":path": path };
      resolve(this.#session.request(call, options));
    });
  }

  /** Called by Connect for each piece of a response. Pings have a fixed interval, so there is nothing to do. */
  notifyResponseByteRead(): void {}

  /** Closes the connection and its streams immediately. */
  async close(reason?: ClientError): Promise<void> {
    this.#destroy(reason);
    await this.#closed;
  }

  #schedulePing(): void {
    this.#pingTimer = this.#clock.setTimeout(() => this.#probe(), this.#options.pingIntervalMs);
  }

  #probe(): void {
    if (this.#session.closed || this.#session.destroyed) return;
    this.#pingTimer = this.#clock.setTimeout(() => {
      const text = `no answer to a ping within ${this.#options.pingTimeoutMs} ms`;
      this.#destroy(new ClientError("CLIENT_PING_TIMEOUT", text, { broker: this.authority }));
    }, this.#options.pingTimeoutMs);
    // Closing clears the timer, too.
    this.ping(() => {
      this.#pingTimer?.clear();
      this.#schedulePing();
    });
  }
}

function grpcTransport(baseUrl: string, httpClient: UniversalClientFn): Transport {
  return createTransport({
    ...validateReadWriteMaxBytes(responseBytesMax, undefined, undefined),
    baseUrl,
    httpClient,
    useBinaryFormat: true,
    interceptors: [],
    sendCompression: null,
    // Outcomes are a few bytes: compression gains nothing.
    acceptCompression: [],
  });
}
