import type {
  ClientHttp2Session,
  ClientHttp2Stream,
  ClientSessionRequestOptions,
  OutgoingHttpHeaders,
  SecureClientSessionOptions,
} from "node:http2";
import type { GrpcTransportOptions } from "@connectrpc/connect-node";
import { connectHttp2, type Http2Connection } from "@mon/base/node";
import { MonctlError } from "./errors.ts";

/** An unresponsive broker is detected within the ping interval plus the ping timeout (R31). */
const pingIntervalMs = 20_000;
const pingTimeoutMs = 10_000;
/**
 * A connection that has been idle for this long is replaced. The broker closes it after 10 s (R31), and Node fails a request that
 * begins while that GOAWAY is in flight.
 */
const idleMsMax = 5_000;

type SessionManager = NonNullable<GrpcTransportOptions["sessionManager"]>;

/**
 * Manages the HTTP/2 connection to one broker. The connection counts as open once the peer has sent its SETTINGS frame, which
 * distinguishes a broker from a server that speaks another protocol. A lost or idle connection is reopened by the next request, and
 * concurrent requests share the attempt.
 */
export class BrokerSession implements SessionManager {
  readonly authority: string;
  /** The `:authority` header of requests. Node's default omits the brackets of an IPv6 address. */
  readonly #host: string;
  readonly #timeoutMs: number;
  readonly #tls: SecureClientSessionOptions;
  readonly #now: () => number;
  #opening: Promise<ClientHttp2Session> | undefined;
  #openStreams = 0;
  #lastUsedMs = 0;

  /**
   * @param authority - `http://host:port` or `https://host:port`
   * @param timeoutMs - the connection timeout
   * @param tls - the CA of the broker's certificate, by default the system's CAs, and the client certificate, if any
   * @param now - returns the current time in milliseconds
   */
  constructor(authority: string, timeoutMs: number, tls: SecureClientSessionOptions, now: () => number) {
    this.authority = authority;
    this.#host = new URL(authority).host;
    this.#timeoutMs = timeoutMs;
    this.#tls = tls;
    this.#now = now;
  }

  /**
   * Opens the connection unless it is open.
   *
   * @throws {MonctlError} MONCTL_UNREACHABLE
   */
  async connect(): Promise<void> {
    await this.#session();
  }

  async request(
    method: string,
    path: string,
    headers: OutgoingHttpHeaders,
    options: Omit<ClientSessionRequestOptions, "signal">,
  ): Promise<ClientHttp2Stream> {
    const session = await this.#session();
    const stream = session.request(
      { ...headers, ":method": method, ":authority": this.#host, ":path": path },
      options,
    );
    this.#openStreams++;
    return stream.once("close", () => {
      this.#openStreams--;
      this.#lastUsedMs = this.#now();
    });
  }

  /** Does nothing, because pings are sent at a fixed interval regardless of traffic. */
  notifyResponseByteRead(): void {}

  /** Closes the connection and all its streams. It is safe to call twice. */
  close(): void {
    this.#opening?.then(
      (session) => session.destroy(),
      () => {}, // It was never open; the caller gets the error.
    );
    this.#opening = undefined;
  }

  async #session(): Promise<ClientHttp2Session> {
    const previous = this.#opening;
    const known = await previous;
    // A concurrent request may have begun to replace the connection.
    if (this.#opening !== undefined && this.#opening !== previous) return await this.#opening;
    if (this.#openStreams === 0 && this.#now() - this.#lastUsedMs > idleMsMax) known?.destroy();
    if (known !== undefined && !known.closed && !known.destroyed) {
      this.#lastUsedMs = this.#now();
      return known;
    }
    const opening = openSession(this.authority, this.#timeoutMs, this.#tls);
    this.#opening = opening;
    opening.then(
      () => {
        this.#lastUsedMs = this.#now();
      },
      () => {
        if (this.#opening === opening) this.#opening = undefined;
      },
    );
    return await opening;
  }
}

function openSession(
  authority: string,
  timeoutMs: number,
  tls: SecureClientSessionOptions,
): Promise<ClientHttp2Session> {
  return new Promise((resolve, reject) => {
    // Node never stops counting the unsent bytes of a cancelled request, and refuses every response at its limit.
    const { session, destroy } = connectHttp2(authority, {
      ...tls,
      maxSessionMemory: Number.MAX_SAFE_INTEGER,
    });
    const fail = (why: string, cause?: unknown): void => {
      destroy();
      reject(
        new MonctlError("MONCTL_UNREACHABLE", `cannot reach the broker at ${authority}: ${why}`, {
          hint: hintFor(cause),
          cause,
        }),
      );
    };
    const timer = setTimeout(() => fail(`no HTTP/2 connection within ${timeoutMs}ms`), timeoutMs);
    const pings = setInterval(() => ping({ session, destroy }), pingIntervalMs);
    // Node may report an error more than once, and one without a listener would end the process.
    session.on("error", (error) => fail(describe(error), error));
    session.once("close", () => {
      clearTimeout(timer);
      clearInterval(pings);
      fail("the connection was closed");
    });
    session.once("remoteSettings", () => {
      clearTimeout(timer);
      resolve(session);
    });
  });
}

function ping({ session, destroy }: Http2Connection): void {
  if (session.destroyed) return;
  const timer = setTimeout(destroy, pingTimeoutMs);
  const sent = session.ping(() => clearTimeout(timer));
  if (!sent) clearTimeout(timer);
}

/** OpenSSL's error codes for a certificate whose issuer is not trusted. */
const untrusted: ReadonlySet<unknown> = new Set([
  "DEPTH_ZERO_SELF_SIGNED_CERT",
  "SELF_SIGNED_CERT_IN_CHAIN",
  "UNABLE_TO_GET_ISSUER_CERT",
  "UNABLE_TO_GET_ISSUER_CERT_LOCALLY",
  "UNABLE_TO_VERIFY_LEAF_SIGNATURE",
  "CERT_SIGNATURE_FAILURE",
]);

function hintFor(cause: unknown): string {
  if (cause instanceof Error && "code" in cause && untrusted.has(cause.code))
    return "name the authority that signed its certificate with --ca or MON_CA";
  return "is it running, is this its gRPC port (7400), and does it need https://? Choose with --broker or MON_BROKER";
}

function describe(error: Error & { code?: string; reason?: string }): string {
  if (error.code === "ERR_HTTP2_ERROR") return "what listens there does not speak HTTP/2";
  // TLS errors carry their cause in `reason`; the error of a name with several addresses has only a code.
  return error.reason ?? (error.message.trim() || (error.code ?? "unknown error"));
}
