import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { Server as NetServer, type Socket } from "node:net";
import { finished } from "node:stream/promises";
import { isPoolBlocked } from "@mon/base/node";
import { type AccessRefusal, audiences } from "@mon/cluster";
import {
  acceptsGzip,
  answerClientErrors,
  type Caller,
  guardRequests,
  listen,
  methodsOf,
  pathOf,
  type Routes,
  routeOf,
} from "@mon/rpc";
import type { Logger } from "@mon/runtime";
import { alignedInterval } from "@mon/runtime";
import { isWrite } from "../rejections/failed-writes.ts";
import { attemptOf, operationOf } from "../rejections/write-attempt.ts";
import {
  ConnectionLimiter,
  type ConnectionLimits,
  type ConnectionRefusal,
  refuseCallNearLimit,
  retryAfterSeconds,
} from "./connection-limiter.ts";
import type { DescriptorBudget } from "./descriptor-budget.ts";
import { extraParameterRefusal } from "./extra-parameters.ts";
import { watchHandshakes, watchHttp1 } from "./failed-connections.ts";
import { OwnNames } from "./own-names.ts";
import type { Page } from "./page.ts";
import { type RefusalBody, type RefusalStatus, refusalBody, textBody } from "./refusal-body.ts";
import { headBytesMax, headerRefusal, IncompleteHeads } from "./request-heads.ts";
import type { RpcHandler } from "./rpc-handler.ts";
import { renewCertificates, type TlsFiles, tlsServerOptions } from "./server-tls.ts";

/** What the HTTP port serves. */
export interface HttpServerDeps {
  readonly rpc: RpcHandler;
  readonly page: Pick<Page, "serve"> & Partial<Pick<Page, "has">>;
  /** The routes that are not RPCs. */
  readonly routes: Routes;
  /** Authenticates a request, and checks whether it may call the route. */
  readonly admit: (operation: string, request: IncomingMessage) => Caller;
  /** Names that a `Host` header may have, in addition to addresses, `localhost` and the names of the certificate. */
  readonly hostNames: readonly string[];
  /** Called for each request that is refused for the name in one of its headers. */
  readonly refusedName?: ((header: "Host" | "Origin", value: string, path: string) => void) | undefined;
  /** Called for each request or connection that is refused because of a limit on connections. */
  readonly refusedAtLimit?: ((refusal: ConnectionRefusal) => void) | undefined;
  readonly descriptors?: DescriptorBudget | undefined;
  readonly logger: Logger;
}

/** The limits of an HTTP port. */
export interface HttpLimits extends ConnectionLimits {
  /** How long a connection stays open between requests. Default 120,000. */
  readonly httpIdleTimeoutMs?: number;
}

/** A load balancer must close an idle connection first, or it may send a request while the broker closes it. Most wait for 60 s. */
const idleTimeoutMs = 120_000;

const securityHeaders: Readonly<Record<string, string>> = {
  "content-security-policy":
    "default-src 'self'; img-src 'self' data:; object-src 'none'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  "x-content-type-options": "nosniff",
  "x-frame-options": "DENY",
  "referrer-policy": "no-referrer",
  "cross-origin-resource-policy": "same-origin",
};

/** The hint in the response to a refused name. */
const hostNamesHint = "names of proxies and services go into listen.hostNames";

/**
 * How long idle connections stay open when the server closes, in milliseconds. A request that arrives meanwhile gets a response
 * that closes its connection.
 */
const noticeMs = 1_000;
const headSweepIntervalMs = 250;

/** Each request in flight needs a connection, so they come in bursts, and the thresholds are a tenth of the limit apart. */
const stepOf = (max: number): number => Math.floor(max / 10);

/** The server of an HTTP port. On 7480: the page, health, metrics, and the services as Connect over HTTP/1.1. */
export class HttpServer {
  readonly #deps: HttpServerDeps;
  readonly #server: Server;
  readonly #names: OwnNames;
  readonly #limiter: ConnectionLimiter;
  readonly #pendingResponses = new Set<ServerResponse>();
  readonly #heads = new IncompleteHeads();
  #isClosing = false;

  constructor(deps: HttpServerDeps, limits: HttpLimits, tls: TlsFiles | undefined) {
    const unguarded = Object.keys(deps.routes).find((operation) => !audiences.has(operation));
    if (unguarded !== undefined)
      throw new Error(`the route ${unguarded} has no audience: add it to the audiences of @mon/cluster`);
    this.#deps = deps;
    this.#names = new OwnNames(deps.hostNames);
    if (tls !== undefined) this.#names.setCertificate(tls.cert);
    const options = {
      headersTimeout: 10_000,
      requestTimeout: 30_000,
      connectionsCheckingInterval: 5_000,
      keepAliveTimeout: limits.httpIdleTimeoutMs ?? idleTimeoutMs,
      maxHeaderSize: headBytesMax,
      // `#respond` handles requests without a Host itself.
      requireHostHeader: false,
    };
    const { failedWrites } = deps.rpc;
    const listener = guardRequests<IncomingMessage, ServerResponse>(
      (request, response) => this.#handle(request, response),
      deps.logger,
      (request, status, message) => failedWrites?.addStatus(attemptOf(request), status, message),
    );
    this.#server =
      tls === undefined
        ? createServer(options, listener)
        : createSecureServer({ ...options, ...tlsServerOptions(tls) }, listener);
    this.#server.maxRequestsPerSocket = 1_000;
    this.#server.on(tls === undefined ? "connection" : "secureConnection", (socket: Socket) =>
      this.#heads.addConnection(socket),
    );
    answerClientErrors(this.#server, ({ status, reason, address, request, rawPacket }) => {
      if (request !== undefined) return failedWrites?.addStatus(attemptOf(request), status, reason);
      // Browsers open connections in advance, which time out without a request.
      if (rawPacket === undefined) return;
      const [, method, path] = /^([A-Z]+) (\/[^ ?]*)/.exec(rawPacket.toString("latin1", 0, 256)) ?? [];
      failedWrites?.addStatus({ operation: path && operationOf(method, path), address }, status, reason);
    });
    const expectation = guardRequests<IncomingMessage, ServerResponse>(
      ({ headers }, response) => refuse(response, 417, `expected 100-continue, got ${headers.expect}`),
      deps.logger,
    );
    this.#server.on("checkExpectation", expectation);
    if (failedWrites !== undefined) {
      watchHttp1(this.#server, failedWrites);
      if (tls !== undefined) watchHandshakes(this.#server, failedWrites);
    }
    this.#limiter = new ConnectionLimiter(this.#server, limits, {
      stepOf,
      refused: deps.refusedAtLimit,
      descriptors: deps.descriptors,
      failedWrites,
    });
  }

  /** Uses other limits from the next connection on. */
  setLimits(limits: HttpLimits): void {
    this.#limiter.setLimits(limits);
    this.#server.keepAliveTimeout = limits.httpIdleTimeoutMs ?? idleTimeoutMs;
  }

  /** @returns the port. @throws the error of `listen`, such as EADDRINUSE */
  async listen(address: string, port: number): Promise<number> {
    const taken = await listen(this.#server, { address, port }, this.#deps.logger);
    this.#deps.rpc.start();
    this.#server.once(
      "close",
      alignedInterval(() => this.#heads.sweep(), headSweepIntervalMs),
    );
    return taken;
  }

  /** Uses other certificates from the next connection on. */
  renewTls(tls: TlsFiles): void {
    renewCertificates(this.#server, tls);
    this.#names.setCertificate(tls.cert);
  }

  /** Replaces the additional host names under which requests are accepted, such as those of proxies and services. */
  setHostNames(names: readonly string[]): void {
    this.#names.setFurther(names);
  }

  /**
   * Stops accepting connections, and resolves when the existing ones have closed. A client that keeps its connection busy gets
   * `connection: close` with a response, so that no request is lost on a closing connection.
   */
  async close(): Promise<void> {
    this.#deps.rpc.stop();
    if (!this.#server.listening) return;
    this.#isClosing = true;
    for (const response of this.#pendingResponses)
      if (!response.headersSent) response.setHeader("connection", "close");
    // `close` of an HTTP server would close idle connections at once.
    const closed = new Promise<void>((resolve) =>
      NetServer.prototype.close.call(this.#server, () => resolve()),
    );
    // Timers run before sockets are read: after a stall, a connection whose request has arrived would still look idle.
    const sweep = setInterval(() => setImmediate(() => this.#server.closeIdleConnections()), noticeMs);
    await closed;
    clearInterval(sweep);
  }

  /** Closes every connection now. */
  destroy(): void {
    this.#server.closeAllConnections();
  }

  async #handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    for (const [name, value] of Object.entries(securityHeaders)) response.setHeader(name, value);
    if (this.#isClosing || !this.#limiter.mayKeepAlive(request.socket))
      response.setHeader("connection", "close");
    this.#heads.addRequest(request, response);
    this.#pendingResponses.add(response);
    try {
      // Responses are compressed in the thread pool, but a broker with a hung disk must still show its metrics and alerts.
      // Writes have short responses, and must not wait for the check.
      if (acceptsGzip(request) && !isWrite(attemptOf(request))) {
        if (await isPoolBlocked()) delete request.headers["accept-encoding"];
        if (response.destroyed) return;
      }
      await this.#respond(request, response);
    } finally {
      this.#pendingResponses.delete(response);
    }
  }

  async #respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { rpc, page, routes, admit } = this.#deps;
    const path = pathOf(request);
    const tooLarge = headerRefusal(request, path);
    if (tooLarge !== undefined) {
      rpc.failedWrites?.addStatus(attemptOf(request), 431, tooLarge);
      refuse(response.setHeader("connection", "close"), 431, tooLarge);
      return;
    }
    const { host, origin } = request.headers;
    // Load balancers send health checks in HTTP/1.0 without a Host. Browsers always send one.
    if (host === undefined && request.httpVersion !== "1.0") {
      refuse(response, 400, "the request has no Host");
      return;
    }
    if (host !== undefined && !this.#names.allowsHost(host)) {
      this.#recordRefusedName("Host", host, request);
      refuse(
        response,
        421,
        `expected a Host that is an address or a name of this broker, got ${host}; ${hostNamesHint}`,
      );
      return;
    }
    if (origin !== undefined && !this.#names.allowsOrigin(origin, host)) {
      this.#recordRefusedName("Origin", origin, request);
      refuse(response, 403, `expected an Origin that is this broker's, got ${origin}; ${hostNamesHint}`);
      return;
    }
    const isCall = rpc.serves(path);
    const found = isCall ? undefined : routeOf(routes, request.method ?? "", path);
    const overload = this.#limiter.refusalOf(found?.operation ?? path.slice(1), request.socket);
    if (overload !== undefined) {
      // Closing a connection that has unread bytes resets it, and the client could lose the response.
      // An error only means that the client has disconnected.
      await finished(request.resume()).catch(() => {});
      // Prometheus retries a write after a 503, but by default drops it after a 429.
      if (isCall) refuseCallNearLimit(request, response, overload);
      else refuseAsRoute(response.setHeader("retry-after", retryAfterSeconds), 503, overload);
      return;
    }
    const isOpenToAll = !isCall && (found === undefined || audiences.get(found.operation) === "anyone");
    const unfiltered = isOpenToAll ? undefined : extraParameterRefusal(request.url ?? "", path);
    if (unfiltered !== undefined) {
      rpc.failedWrites?.addStatus(attemptOf(request), 400, unfiltered);
      refuseAsRoute(response.setHeader("connection", "close"), 400, unfiltered);
      return;
    }
    if (isCall) {
      await rpc.handle(request, response);
      return;
    }
    if (found !== undefined) {
      const caller = admit(found.operation, request);
      const { refusal } = caller;
      if (refusal !== undefined) {
        denyAccess(response, refusal);
        return;
      }
      await found.route(request, response, { caller, key: found.key });
      caller.ended(response.statusCode < 400 ? "ok" : String(response.statusCode));
      return;
    }
    rpc.failedWrites?.addUnserved(request);
    const methods = methodsOf(routes, path);
    const isRead = request.method === "GET" || request.method === "HEAD";
    // The target `*` names the server itself.
    if (methods.length > 0 || (!isRead && (path === "*" || page.has?.(path) === true))) {
      const allowed = methods.length > 0 ? methods : ["GET", "HEAD"];
      response.setHeader("allow", allowed.join(", "));
      refuse(response, 405, `expected ${allowed.join(" or ")}, got ${request.method}`);
    } else if (!isRead || !page.serve(path, request, response)) refuse(response, 404, "no such page");
  }

  #recordRefusedName(header: "Host" | "Origin", value: string, request: IncomingMessage): void {
    const { rpc, refusedName } = this.#deps;
    refusedName?.(header, value, pathOf(request));
    rpc.failedWrites?.add("name_refused", attemptOf(request), `the ${header} is ${value}`);
  }
}

/** Sends the response for a caller that is denied access. */
function denyAccess(response: ServerResponse, { code, reason, retryDelayMs }: AccessRefusal): void {
  if (code === "UNAUTHENTICATED") response.setHeader("www-authenticate", "Bearer");
  if (retryDelayMs !== undefined) response.setHeader("retry-after", Math.ceil(retryDelayMs / 1_000));
  refuseAsRoute(response, statuses[code], reason);
}

const statuses = {
  UNAUTHENTICATED: 401,
  PERMISSION_DENIED: 403,
  RESOURCE_EXHAUSTED: 429,
  UNAVAILABLE: 503,
} as const satisfies Record<AccessRefusal["code"], number>;

function refuse(response: ServerResponse, status: number, message: string): void {
  send(response, status, textBody(message));
}

function refuseAsRoute(response: ServerResponse, status: RefusalStatus, message: string): void {
  const { req: request } = response;
  const refused = { path: pathOf(request), contentType: request.headers["content-type"] };
  send(response, status, refusalBody(refused, status, message));
}

function send(response: ServerResponse, status: number, { contentType, body }: RefusalBody): void {
  response.writeHead(status, { "content-type": contentType }).end(body);
}
