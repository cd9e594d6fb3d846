import {
  createSecureServer,
  createServer,
  type Http2Server,
  type Http2ServerRequest,
  type Http2ServerResponse,
} from "node:http2";
import { guardRequests, listen, pathOf, SessionGuard, sessionLimits, withHeaderLimits } from "@mon/rpc";
import { attemptOf } from "../rejections/write-attempt.ts";
import { ConnectionLimiter, type ConnectionRefusal, refuseCallNearLimit } from "./connection-limiter.ts";
import type { DescriptorBudget } from "./descriptor-budget.ts";
import { watchHandshakes, watchHttp2 } from "./failed-connections.ts";
import { endRequest, type RpcHandler } from "./rpc-handler.ts";
import { renewCertificates, type TlsFiles, tlsServerOptions } from "./server-tls.ts";

/** Limits for the connections of a server. */
export interface SocketLimits {
  readonly streamsPerConnectionMax: number;
  readonly connectionsPerAddressMax: number;
  readonly connectionsMax: number;
}

/** The flow-control windows of a stream and of a connection, in bytes. */
const streamWindowBytes = 1_048_576;
const sessionWindowBytes = 8_388_608;
/** A connection gets no further streams while Node counts this many MB for it, most of which are unsent responses. */
const maxSessionMemory = 10;
const unsentBytesMax = (maxSessionMemory * 1_000_000) / 2;
/** Each agent keeps one connection, so the thresholds are close to the limit. Lower ones would only reduce the number of agents. */
const stepOf = (max: number): number => Math.min(Math.floor(max / 10), 32);

/** The server of the gRPC port, 7400: gRPC, gRPC-web and Connect over HTTP/2, with or without TLS. */
export class GrpcServer {
  readonly #rpc: RpcHandler;
  readonly #server: Http2Server;
  readonly #guard: SessionGuard;
  readonly #limiter: ConnectionLimiter;

  constructor(
    rpc: RpcHandler,
    limits: SocketLimits,
    tls: TlsFiles | undefined,
    refused?: (refusal: ConnectionRefusal) => void,
    descriptors?: DescriptorBudget,
  ) {
    this.#rpc = rpc;
    const options = withHeaderLimits({
      settings: { initialWindowSize: streamWindowBytes, enablePush: false },
      maxSessionInvalidFrames: 100,
      maxSessionRejectedStreams: 50,
      maxOutstandingPings: 10,
      maxSessionMemory,
      unknownProtocolTimeout: 5_000,
    });
    this.#server =
      tls === undefined
        ? createServer(options)
        : createSecureServer({
            ...options,
            ...tlsServerOptions(tls),
            ALPNProtocols: ["h2"],
          });
    this.#server.on(
      "request",
      guardRequests<Http2ServerRequest, Http2ServerResponse>(
        (request, response) => this.#handle(request, response),
        rpc.logger,
        (request, status, message) => rpc.failedWrites?.addStatus(attemptOf(request), status, message),
      ),
    );
    this.#server.on("session", (session) => session.setLocalWindowSize(sessionWindowBytes));
    const { failedWrites } = rpc;
    if (failedWrites !== undefined) {
      watchHttp2(this.#server, failedWrites);
      if (tls !== undefined) watchHandshakes(this.#server, failedWrites);
    }
    this.#limiter = new ConnectionLimiter(this.#server, limits, {
      stepOf,
      refused,
      failedWrites,
      descriptors,
    });
    // The limiter enforces the limit for each address.
    this.#guard = new SessionGuard(
      { ...sessionLimits, unsentBytesMax, connectionsPerAddressMax: Number.POSITIVE_INFINITY },
      Math.random,
    );
    this.#guard.guard(this.#server);
    this.setLimits(limits);
  }

  /** Uses other limits from the next connection on. */
  setLimits(limits: SocketLimits): void {
    this.#server.updateSettings({ maxConcurrentStreams: limits.streamsPerConnectionMax });
    this.#limiter.setLimits(limits);
  }

  /** Open connections. */
  get connections(): number {
    return this.#guard.sessions;
  }

  /** @returns the port. @throws the error of `listen`, such as EADDRINUSE */
  async listen(address: string, port: number): Promise<number> {
    const taken = await listen(this.#server, { address, port }, this.#rpc.logger);
    this.#rpc.start();
    return taken;
  }

  /** Uses other certificates from the next connection on. */
  renewTls(tls: TlsFiles): void {
    renewCertificates(this.#server, tls);
  }

  /** Accepts no more connections and closes the others gracefully; resolves when they are closed. */
  async close(): Promise<void> {
    this.#rpc.stop();
    if (!this.#server.listening) return;
    await this.#guard.close(this.#server);
  }

  /** Closes every connection now. */
  destroy(): void {
    this.#guard.destroyAll();
  }

  async #handle(request: Http2ServerRequest, response: Http2ServerResponse): Promise<void> {
    const overload = this.#limiter.refusalOf(pathOf(request).slice(1), request.socket);
    if (overload === undefined) return await this.#rpc.handle(request, response);
    const { stream } = request;
    stream.once("wantTrailers", () => endRequest(request));
    refuseCallNearLimit(request, response, overload);
    // The GOAWAY frees the connection once its other calls have ended.
    stream.session?.close();
  }
}
