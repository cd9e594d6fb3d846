import http2, {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type ClientSessionRequestOptions,
  type OutgoingHttpHeaders,
} from "node:http2";
import type { Socket } from "node:net";
import { Code, ConnectError, type Transport } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import type { Clock, Timer } from "./clock.ts";
import { ClientError } from "./errors.ts";
import type { ResolvedOptions } from "./options.ts";

/** An outcome with the 1,000 longest rejections that a broker may list stays well below this. */
const responseBytesMax = 16 * 1024 * 1024;

/** What a connection needs of the client. */
export interface ConnectionDeps {
  readonly clock: Clock;
  /** Ends the attempt, or the connection. */
  readonly signal: AbortSignal;
  /** The broker sent GOAWAY: open streams may finish, new ones belong elsewhere. */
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
  /** The broker's address, in the form of URLs: Connect compares it. */
  readonly authority: string;
  /** The `:authority` of calls. Node's own lacks the brackets of an IPv6 address. */
  readonly #host: string;
  readonly #session: ClientHttp2Session;
  readonly #socket: Socket;
  readonly #clock: Clock;
  readonly #options: ResolvedOptions;
  readonly #closed: Promise<void>;
  #pingTimer: Timer | undefined;

  private constructor(
    broker: string,
    { session, socket }: { readonly session: ClientHttp2Session; readonly socket: Socket },
    options: ResolvedOptions,
    deps: ConnectionDeps,
  ) {
    const { origin, host } = new URL(broker);
    this.authority = origin;
    this.#host = host;
    this.#session = session;
    this.#socket = socket;
    this.#clock = deps.clock;
    this.#options = options;
    this.transport = createGrpcTransport({
      baseUrl: origin,
      sessionManager: this,
      readMaxBytes: responseBytesMax,
      // Outcomes are a few bytes: compression gains nothing.
      acceptCompression: [],
    });
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#closed = promise;
    const onAbort = (): void => this.#destroy(undefined);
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
    const session = http2.connect(broker, { ...options.tls, settings: { enablePush: false } });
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
    let socket: Socket | undefined;
    session.once("connect", (_, connected) => {
      socket = connected;
    });
    session.once("remoteSettings", () => resolve());
    session.once("error", fail);
    session.once("close", onClose);
    deps.signal.addEventListener("abort", onAbort, { once: true });
    if (deps.signal.aborted) onAbort();
    try {
      await promise;
      // A broker that shuts down may send GOAWAY right after its settings, before there is a listener.
      if (session.closed || session.destroyed || socket === undefined) {
        const text = `${broker} accepts no more calls on this connection (GOAWAY)`;
        throw new ClientError("CLIENT_CONNECT_FAILED", text, { broker });
      }
      return new BrokerConnection(broker, { session, socket }, options, deps);
    } catch (error) {
      session.on("error", () => {}); // Destroying may emit again what was reported already.
      session.destroy();
      socket?.destroy();
      throw error;
    } finally {
      timer.clear();
      session.off("error", fail);
      session.off("close", onClose);
      deps.signal.removeEventListener("abort", onAbort);
    }
  }

  /** Whether a broker speaks HTTP/2 in time; the connection is closed again. */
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

  /** Opens a stream; called by Connect. */
  request(
    method: string,
    path: string,
    headers: OutgoingHttpHeaders,
    options: Omit<ClientSessionRequestOptions, "signal">,
  ): Promise<ClientHttp2Stream> {
    return new Promise((resolve) => {
      // Node would fail the stream on the next tick, which from a timer is before Connect listens: that ends the process.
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

  /** A session that closed gracefully waits until the broker closes the socket, which some never do. */
  #destroy(reason: ClientError | undefined): void {
    this.#session.destroy(reason);
    this.#socket.destroy();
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
