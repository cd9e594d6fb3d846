import {
  constants,
  type Http2Server,
  type Http2ServerRequest,
  type Http2ServerResponse,
  type OutgoingHttpHeaders,
  type SecureClientSessionOptions,
} from "node:http2";
import { type ConnectRouter, createConnectRouter } from "@connectrpc/connect";
import type { UniversalHandler } from "@connectrpc/connect/protocol";
import { universalRequestFromNodeRequest, universalResponseToNodeResponse } from "@connectrpc/connect-node";
import { isPlainGrpc } from "@mon/base/internal";
import {
  type Clock,
  type Message,
  type NodeId,
  RaftError,
  type Random,
  type SnapshotMessage,
  type Timer,
  type Transport,
  type TransportHandler,
} from "@mon/raft";
import { ConnectionPool } from "./connection-pool.ts";
import { defaultOnError } from "./default-on-error.ts";
import { exchangePath } from "./exchange-frames.ts";
import { type ConnectTransportOptions, resolveOptions } from "./options.ts";
import type { PeerDeps } from "./outgoing-exchange.ts";
import { type PeerVerifier, peerContext } from "./peer-certificate.ts";
import { PeerLink } from "./peer-link.ts";
import { RaftReceiver } from "./raft-receiver.ts";
import { ServerSessions } from "./server-sessions.ts";
import { type Mounted, receiverHeader, receiverName, SharedServer } from "./shared-server.ts";
import { callInstallSnapshot } from "./snapshot-call.ts";

/** The dependencies of a transport. */
export interface ConnectTransportDeps {
  /**
   * Overrides the address that the node knows for a peer, unless it returns undefined. An address is `http://host:port` or
   * `https://host:port`. It is called for each batch of messages, so that a node may move.
   */
  readonly addressOf?: (nodeId: NodeId) => string | undefined;
  /** TLS certificate, key and CAs for outgoing connections to https addresses. The minimum version defaults to TLS 1.3. */
  readonly tls?: SecureClientSessionOptions;
  /** Checks that a certificate belongs to the node. Without it, every certificate of a trusted authority is accepted. */
  readonly verifyPeer?: PeerVerifier;
  /** Returns further headers for an outgoing call, such as a credential that the peer's server checks before `take`. */
  readonly headers?: () => OutgoingHttpHeaders;
  /** Called for each failed or refused connection, in either direction, and for messages that are too large or have no address. */
  readonly onError?: (error: RaftError, peer: NodeId | undefined) => void;
  readonly clock: Clock;
  readonly random: Random;
}

/** The state of the link to one peer. */
export interface LinkStatus {
  readonly nodeId: NodeId;
  /** Whether the peer has accepted the stream, so that messages can be sent. */
  readonly isOpen: boolean;
  readonly queuedMessages: number;
  readonly queuedBytes: number;
  /** Number of messages dropped before sending, since the link was created. */
  readonly lostMessages: number;
}

/** How long a request stream may stay open after its response has ended, in milliseconds. */
const requestGraceMs = 1_000;

/**
 * The client and server of `mon.v1.RaftService`: it connects to peers and serves their calls.
 *
 *     made ─▶ started ─▶ stopped
 *
 * Mount it before the server listens. Until it is started it rejects calls, and peers retry.
 */
export class ConnectTransport implements Transport {
  readonly #options: Required<ConnectTransportOptions>;
  readonly #deps: ConnectTransportDeps;
  readonly #receiver: RaftReceiver;
  readonly #sessions: ServerSessions;
  readonly #links = new Map<NodeId, PeerLink>();
  /** Shutdowns in progress of links whose peer has changed its address. */
  readonly #closingLinks = new Set<Promise<void>>();
  readonly #snapshots = new AbortController();
  readonly #defaultOnError = defaultOnError();
  /** The peers whose missing address was reported within the last `backoffMaxMs`, each with the timer that ends that time. */
  readonly #unaddressed = new Map<NodeId, Timer>();
  #pool = new ConnectionPool();
  #name: string | undefined;
  #handler: TransportHandler | undefined;
  #stopped: Promise<void> | undefined;

  /** @throws {RangeError} when an option is out of range */
  constructor(deps: ConnectTransportDeps, options: ConnectTransportOptions = {}) {
    this.#options = resolveOptions(options);
    const misplaced = Object.keys(this.#options).find((name) => name in deps);
    if (misplaced !== undefined) {
      throw new TypeError(
        `ConnectTransport takes no ${misplaced} in its first argument: move it to the second`,
      );
    }
    this.#deps = deps;
    this.#receiver = new RaftReceiver({
      options: this.#options,
      clock: deps.clock,
      verifyPeer: deps.verifyPeer,
      onError: (error, peer) => this.#report(error, peer),
    });
    this.#sessions = new ServerSessions(this.#options, deps.clock, deps.random);
  }

  /**
   * Serves peers on a server created with {@link serverOptions}, and manages that server's connections (R31). Requests for
   * other paths are left to other listeners, or get a 404 if there are none.
   *
   * Several transports may be mounted on one server, such as one for each shard. They then also share their connections to peers, if
   * they have the same `tls` object or none. The options of the transport that was mounted or connected first apply to a connection.
   */
  mount(server: Http2Server): void {
    const router = createConnectRouter();
    this.routes(router);
    const handlers = new Map(router.handlers.map((handler) => [handler.requestPath, handler]));
    const mounted: Mounted = {
      name: () => this.#name,
      isStopped: () => this.#stopped !== undefined,
      serve: (request, response) => {
        if (this.take(request, response)) return true;
        const handler = handlers.get(request.url.split("?", 1)[0]!);
        if (handler !== undefined) void this.#serve(handler, request, response);
        return handler !== undefined;
      },
    };
    this.#pool = SharedServer.mount(server, mounted, this.#sessions).pool;
  }

  /**
   * Adds the service to the application's own router. The application must then manage connections itself. With
   * `verifyPeer`, pass {@link peerContext} to Connect as `contextValues`, because calls without a certificate are rejected.
   */
  routes(router: ConnectRouter): void {
    this.#receiver.routes(router);
  }

  /**
   * Serves the request if it is a plain gRPC call of `Exchange`, as peers make it. This fast path bypasses Connect, whose
   * overhead per message exceeds all other costs. A server with its own router should call this first.
   *
   * @returns false for any other request, which should then go to the router
   */
  take(request: Http2ServerRequest, response: Http2ServerResponse): boolean {
    if (request.url !== exchangePath || !isPlainGrpc(request)) return false;
    request.stream.once("wantTrailers", () => this.#endRequest(request));
    this.#receiver.serveExchange(request, response);
    return true;
  }

  /** The links to peers, in the order of their first use. */
  links(): LinkStatus[] {
    return [...this.#links].map(([nodeId, { isOpen, queuedMessages, queuedBytes, lostMessages }]) => {
      return { nodeId, isOpen, queuedMessages, queuedBytes, lostMessages };
    });
  }

  async start(handler: TransportHandler): Promise<void> {
    if (this.#stopped !== undefined) throw new RaftError("RAFT_STOPPED", "the transport is stopped");
    this.#handler = handler;
    this.#name = receiverName(handler.identity);
    this.#receiver.open(handler);
  }

  send(to: NodeId, messages: readonly Message[]): void {
    const handler = this.#handler;
    if (handler === undefined || this.#stopped !== undefined) return;
    const link = this.#link(to, handler);
    if (link === undefined) this.#reportNoAddress(to);
    else link.send(messages);
  }

  async sendSnapshot(
    to: NodeId,
    message: SnapshotMessage,
    chunks: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
  ): Promise<void> {
    const handler = this.#handler;
    if (handler === undefined) throw new RaftError("RAFT_STOPPED", "the transport is not started");
    const url = this.#addressOf(to, handler);
    if (url === undefined) throw noAddress(to);
    const both = AbortSignal.any([signal, this.#snapshots.signal]);
    await callInstallSnapshot(this.#peerDeps(to, url, handler), message, chunks, both);
  }

  stop(): Promise<void> {
    this.#stopped ??= this.#stop();
    return this.#stopped;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }

  async #stop(): Promise<void> {
    for (const timer of this.#unaddressed.values()) timer.cancel();
    this.#snapshots.abort(new RaftError("RAFT_STOPPED", "the transport is stopped"));
    await Promise.all([...this.#closingLinks, ...[...this.#links.values()].map((link) => link.stop())]);
    this.#receiver.close();
    this.#handler = undefined;
  }

  #addressOf(to: NodeId, handler: TransportHandler): string | undefined {
    return this.#deps.addressOf?.(to) ?? handler.addressOf?.(to);
  }

  #reportNoAddress(to: NodeId): void {
    this.#lost(to);
    if (this.#unaddressed.has(to)) return;
    const timer = this.#deps.clock.setTimeout(() => this.#unaddressed.delete(to), this.#options.backoffMaxMs);
    this.#unaddressed.set(to, timer);
    this.#report(noAddress(to), to);
  }

  #link(to: NodeId, handler: TransportHandler): PeerLink | undefined {
    const url = this.#addressOf(to, handler);
    const known = this.#links.get(to);
    if (known !== undefined && known.url === url) return known;
    if (known !== undefined) this.#closeLink(to, known);
    if (url === undefined) return undefined;
    const link = new PeerLink(this.#peerDeps(to, url, handler), this.#deps.random, {
      lost: () => this.#lost(to),
      failed: (error) => this.#report(error, to),
    });
    this.#links.set(to, link);
    return link;
  }

  /** Shuts down the link to a peer's old address. Messages that are already queued are still sent there. */
  #closeLink(to: NodeId, link: PeerLink): void {
    this.#links.delete(to);
    const left: Promise<void> = link.stop().then(() => {
      this.#closingLinks.delete(left);
    });
    this.#closingLinks.add(left);
  }

  #peerDeps(peer: NodeId, url: string, { identity, address }: TransportHandler): PeerDeps {
    const { clock, tls, verifyPeer } = this.#deps;
    const receiver = receiverName({ clusterId: identity.clusterId, nodeId: peer });
    const headers = (): OutgoingHttpHeaders => ({ ...this.#deps.headers?.(), [receiverHeader]: receiver });
    return {
      peer,
      url,
      identity,
      address,
      pool: this.#pool,
      options: this.#options,
      tls,
      verifyPeer,
      headers,
      clock,
    };
  }

  #report(error: RaftError, peer: NodeId | undefined): void {
    if (this.#deps.onError) this.#deps.onError(error, peer);
    else this.#defaultOnError(error);
  }

  /** Tells the node that a peer is unreachable. The call is deferred, because the node may be inside `send` right now. */
  #lost(to: NodeId): void {
    this.#deps.clock.setImmediate(() => {
      if (this.#stopped === undefined) this.#handler?.unreachable(to);
    });
  }

  async #serve(
    handler: UniversalHandler,
    request: Http2ServerRequest,
    response: Http2ServerResponse,
  ): Promise<void> {
    const { stream } = request;
    stream.once("wantTrailers", () => this.#endRequest(request));
    // Connect parses the authority as a URL, which fails for Node's client: it omits the brackets of an IPv6 address.
    request.headers[":authority"] = "localhost";
    try {
      const call = universalRequestFromNodeRequest(request, response, undefined, peerContext(request));
      await universalResponseToNodeResponse(await handler(call), response);
    } catch {
      // Connect could not parse the request, or the peer has disconnected, so no response can be sent.
      if (!stream.closed) stream.close(constants.NGHTTP2_INTERNAL_ERROR);
    }
  }

  /**
   * Closes a request stream that is still open after its response has ended, so that a peer cannot hold it open forever.
   * The peer first gets a grace period to read the response.
   */
  #endRequest({ complete, stream }: Http2ServerRequest): void {
    if (complete) return;
    stream.removeAllListeners("data").resume();
    const timer = this.#deps.clock.setTimeout(() => stream.close(constants.NGHTTP2_NO_ERROR), requestGraceMs);
    stream.once("close", () => timer.cancel());
  }
}

function noAddress(to: NodeId): RaftError {
  return new RaftError(
    "RAFT_UNREACHABLE",
    `there is no address of ${to}, so messages to it are dropped: add the member with its address`,
  );
}
