import type { X509Certificate } from "node:crypto";
import {
  createSecureServer,
  createServer,
  type Http2Server,
  type Http2ServerRequest,
  type Http2ServerResponse,
  type Http2Session,
  type ServerHttp2Stream,
  type ServerOptions,
} from "node:http2";
import type { SecureContextOptions, Server, TLSSocket } from "node:tls";
import { Code, ConnectError, type ConnectRouter, createConnectRouter } from "@connectrpc/connect";
import type { UniversalHandler } from "@connectrpc/connect/protocol";
import { compressionGzip } from "@connectrpc/connect-node";
import { certifiedNameOf } from "@mon/cluster";
import { peerContext, serverOptions } from "@mon/raft-connect";
import { defaults } from "@mon/raft-connect/internal";
import {
  answerByConnect,
  checkedHandler,
  decodedMessages,
  guardRequests,
  listen,
  pathOf,
  peerMessageBytesMax,
  refuseCall,
  refuseUnknown,
  SessionGuard,
  sessionLimits,
  withHeaderLimits,
} from "@mon/rpc";
import { isPlainGrpc } from "@mon/rpc/grpc";
import type { Logger } from "@mon/runtime";
import { readOpenFilesLimit } from "@mon/runtime";
import { peerSecretHeader } from "../access/peer-credentials.ts";
import { addressKey, certificateKey } from "./call-context.ts";
import type { PeerGate } from "./peer-gate.ts";
import type { PeerTls } from "./peer-tls.ts";
import { answerPlain, type PlainHandler } from "./plain-handler.ts";
import { pathOfMethod, plainMethods } from "./plain-methods.ts";
import { UnusedConnections } from "./unused-connections.ts";

/** Bytes that a peer may send ahead of the reader on one connection. */
const sessionWindowBytes = 4_194_304;
/**
 * The session limits for brokers, with the ping times of Raft's transport. Each broker has a few connections, for calls, log and
 * snapshots.
 */
const peerLimits = {
  ...sessionLimits,
  pingIntervalMs: defaults.pingIntervalMs,
  pingTimeoutMs: defaults.pingTimeoutMs,
  // The stream of flushes never ends by itself, and a closing connection cannot be pinged.
  ageGraceMs: defaults.pingTimeoutMs,
  connectionsPerAddressMax: 4_096,
} as const;

/** Raft's options, adjusted for the connection that carries all other calls of a broker, including its heartbeats. */
const peerServerOptions: ServerOptions = {
  ...serverOptions,
  // Each watcher and each running query holds a stream. At the limit, heartbeats would wait for one of them to end.
  settings: { ...serverOptions.settings, maxConcurrentStreams: 4_096 },
  // Node never stops counting the unsent bytes of a cancelled scan, so any limit would be reached. Each call buffers one message.
  maxSessionMemory: Number.MAX_SAFE_INTEGER,
};

/**
 * The size limits of a peer's message. A flush holds at most 100,000 reports. A Raft message may reach the peer limit, plus a
 * little for its envelope.
 */
const messageLimits = { bytesMax: peerMessageBytesMax + 65_536, elementsMax: () => 131_072 } as const;

/** Handles a call without Connect, or returns false to leave it to the routes. */
type Taker = (request: Http2ServerRequest, response: Http2ServerResponse) => boolean;

/** The handlers of the routes, by path. */
interface Handlers {
  readonly byConnect: ReadonlyMap<string, UniversalHandler>;
  /** Serve the calls of some methods that are plain gRPC. */
  readonly plain: ReadonlyMap<string, PlainHandler>;
}

export interface PeerServerDeps {
  /** Undefined for plaintext. */
  readonly tls: PeerTls | undefined;
  /** The initial routes, until `serve` replaces them. */
  readonly routes: (router: ConnectRouter) => void;
  /** Asked before each call is read. */
  readonly gate: Pick<PeerGate, "refusalOf" | "isRemoved">;
  readonly logger: Logger;
}

/**
 * The server of the peer port, 7401, in plaintext or with mutual TLS. Its routes can be replaced while it is open, because the
 * Raft log is reopened after a disk failure.
 */
export class PeerServer {
  readonly unused: UnusedConnections = new UnusedConnections(readOpenFilesLimit);
  readonly #server: Http2Server;
  readonly #guard: SessionGuard;
  readonly #gate: PeerServerDeps["gate"];
  readonly #logger: Logger;
  #handlers: Handlers;
  #take: Taker = () => false;

  constructor({ tls, routes, gate, logger }: PeerServerDeps) {
    this.#gate = gate;
    this.#logger = logger;
    const options = withHeaderLimits(peerServerOptions);
    this.#server =
      tls === undefined
        ? createServer(options)
        : createSecureServer({
            ...options,
            ...contextOptions(tls),
            requestCert: true,
            rejectUnauthorized: true,
            handshakeTimeout: 10_000,
            ALPNProtocols: ["h2"],
          });
    this.#handlers = handlersOf(routes);
    this.#server.on(
      "request",
      guardRequests((request, response) => this.#serve(request, response), logger),
    );
    this.#server.on("session", (session) => {
      session.setLocalWindowSize(sessionWindowBytes);
      // The authority also signs client certificates, which are refused here. Each call checks which broker the certificate
      // names.
      if (tls === undefined) return;
      const certificate = certificateOf(session);
      if (certifiedNameOf(certificate?.subjectAltName)?.role !== "peer") session.destroy();
    });
    // A stream error ends the stream, and is reported to its reader.
    this.#server.on("stream", (stream: ServerHttp2Stream) => stream.on("error", () => {}));
    this.#guard = new SessionGuard(peerLimits, Math.random);
    this.#guard.guard(this.#server);
    this.#server.on("connection", (socket) => this.unused.add(socket));
  }

  /** Uses renewed certificates for all further connections. */
  renewTls(tls: PeerTls): void {
    // The cast is safe, because Node's secure HTTP/2 server is a TLS server.
    (this.#server as unknown as Server).setSecureContext(contextOptions(tls));
  }

  /** Replaces the routes for all further calls. @param take - gets the first chance to handle each call */
  serve(routes: (router: ConnectRouter) => void, take: Taker): void {
    this.#handlers = handlersOf(routes);
    this.#take = take;
  }

  /** Closes the connections of removed brokers, including their open calls. */
  endRemoved(): void {
    this.#guard.destroyWhere((session) => this.#gate.isRemoved(certificateOf(session)));
  }

  /** Ends all connections gracefully, so that no stream outlives a change of what the gate admits. */
  retireConnections(): void {
    this.#guard.retireAll();
  }

  /** Starts listening. @returns the port @throws the error of `listen`, such as EADDRINUSE */
  async listen(address: string, port: number): Promise<number> {
    return await listen(this.#server, { address, port }, this.#logger);
  }

  /** Ends every connection. */
  async close(): Promise<void> {
    if (!this.#server.listening) return;
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    this.#guard.destroyAll();
    await closed;
  }

  async #serve(request: Http2ServerRequest, response: Http2ServerResponse): Promise<void> {
    const { session } = request.stream;
    const address = session?.socket?.remoteAddress ?? "";
    if (session?.socket !== undefined) this.unused.markUsed(session.socket);
    const certificate = certificateOf(session);
    const secret = request.headers[peerSecretHeader];
    const refusal = this.#gate.refusalOf({
      certificate,
      secret,
      address,
      operation: pathOf(request).slice(1),
    });
    if (refusal !== undefined) {
      refuseCall(request, response, 403, new ConnectError(refusal, Code.PermissionDenied));
      return;
    }
    if (this.#take(request, response)) return;
    const path = pathOf(request);
    const handler = this.#handlers.byConnect.get(path);
    const values = peerContext(request).set(certificateKey, certificate).set(addressKey, address);
    if (handler === undefined) refuseUnknown(request, response);
    else if (this.#handlers.plain.has(path) && isPlainGrpc(request))
      await answerPlain(() => this.#plainHandler(path), request, response, values);
    else await answerByConnect(handler, request, response, { values });
  }

  #plainHandler(path: string): PlainHandler {
    const handler = this.#handlers.plain.get(path);
    if (handler === undefined) throw new ConnectError(`${path} is no longer served`, Code.Unimplemented);
    return handler;
  }
}

function contextOptions({ cert, key, ca }: PeerTls): SecureContextOptions {
  return { cert, key, ca, minVersion: "TLSv1.3" };
}

function handlersOf(routes: (router: ConnectRouter) => void): Handlers {
  const router = createConnectRouter({
    interceptors: [decodedMessages],
    acceptCompression: [compressionGzip],
  });
  const plain = new Map<string, PlainHandler>();
  routes({
    ...router,
    service(service, implementation, options) {
      for (const method of plainMethods.filter(({ parent }) => parent === service)) {
        // The cast is safe, because the method belongs to this service.
        const respond = implementation[method.localName]?.bind(implementation) as
          | PlainHandler["respond"]
          | undefined;
        if (respond !== undefined)
          plain.set(pathOfMethod(method), { method, respond, limits: messageLimits });
      }
      return router.service(service, implementation, options);
    },
  });
  const byConnect = new Map(
    router.handlers.map((handler) => [handler.requestPath, checkedHandler(handler, messageLimits)]),
  );
  return { byConnect, plain };
}

/** Returns the peer's certificate, or undefined without TLS or after the connection has closed. */
function certificateOf(session: Http2Session | undefined): X509Certificate | undefined {
  if (session === undefined || session.destroyed || session.encrypted !== true) return undefined;
  return (session.socket as TLSSocket).getPeerX509Certificate();
}
