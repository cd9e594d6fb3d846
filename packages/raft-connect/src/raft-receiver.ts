import type { X509Certificate } from "node:crypto";
import type { Http2ServerRequest, Http2ServerResponse } from "node:http2";
import { crc32 } from "node:zlib";
import { create, toBinary } from "@bufbuild/protobuf";
import { Code, ConnectError, type ConnectRouter, type HandlerContext } from "@connectrpc/connect";
import {
  type Clock,
  type Identity,
  type NodeId,
  type Peer,
  RaftError,
  type SnapshotMessage,
  type TransportHandler,
} from "@mon/raft";
import { isAddress, withAddresses } from "@mon/raft/internal";
import { decodeBatch, formatVersion } from "./batch.ts";
import { connectErrorFromFailure } from "./failure.ts";
import {
  type ExchangeRequest,
  type ExchangeResponse,
  ExchangeResponseSchema,
  type InstallSnapshotRequest,
  type RaftPeer,
  RaftService,
  type SnapshotHeader,
} from "./gen/mon/v1/raft_pb.ts";
import { assertSameCluster, assertSamePeer, identityFromPeer, peerFromIdentity } from "./identity.ts";
import { IncomingCall } from "./incoming-call.ts";
import type { ConnectTransportOptions } from "./options.ts";
import { assertCertificate, certificateKey, type PeerVerifier, peerContext } from "./peer-certificate.ts";
import { type ExchangeHandler, type OpenCall, PlainExchange } from "./plain-exchange.ts";

/** The dependencies of a receiver. */
export interface RaftReceiverDeps {
  readonly options: Required<ConnectTransportOptions>;
  readonly clock: Clock;
  readonly verifyPeer: PeerVerifier | undefined;
  /** Called for each refused or failed call, with the caller if it is known. */
  readonly onError: (error: RaftError, peer: NodeId | undefined) => void;
}

/** The fields that the first request of a call must carry. */
interface Claim {
  readonly sender?: RaftPeer | undefined;
  readonly receiverNodeId: NodeId;
  readonly format: number;
  readonly senderAddress: string;
}

/** An incoming `Exchange` stream of Raft messages, whose caller has been verified. */
interface Exchange {
  readonly peer: Peer;
  readonly handler: TransportHandler;
  /** The key of the caller in the map of exchanges. */
  readonly key: string;
}

/** Allowance for the sender field and the Protobuf tags that a request carries in addition to its batch. */
const requestOverheadBytes = 65_536;

/** Serves `mon.v1.RaftService` for one node. It verifies each caller, then passes its messages and snapshots to the handler. */
export class RaftReceiver {
  readonly #deps: RaftReceiverDeps;
  readonly #calls = new Set<OpenCall>();
  /** The current stream of each peer, by node id and incarnation. */
  readonly #exchanges = new Map<string, OpenCall>();
  #handler: TransportHandler | undefined;

  constructor(deps: RaftReceiverDeps) {
    this.#deps = deps;
  }

  /** Number of open calls. */
  get calls(): number {
    return this.#calls.size;
  }

  open(handler: TransportHandler): void {
    this.#handler = handler;
  }

  /** Ends all calls and rejects new ones. The handler is not called again. */
  close(): void {
    this.#handler = undefined;
    for (const call of this.#calls) call.end(new RaftError("RAFT_STOPPED", "the node is stopped"));
  }

  /** Adds the service to a router. */
  routes(router: ConnectRouter): void {
    router.service(
      RaftService,
      {
        exchange: (requests, context) => this.#exchange(requests, context),
        installSnapshot: (requests, context) => this.#installSnapshot(requests, context),
      },
      {
        readMaxBytes: this.#requestBytesMax,
        acceptCompression: [],
      },
    );
  }

  /** Serves a plain gRPC call of `Exchange`, bypassing Connect. */
  serveExchange(request: Http2ServerRequest, response: Http2ServerResponse): void {
    const { clock, options } = this.#deps;
    const exchangeHandler: ExchangeHandler = {
      open: (opening) => {
        const certificate = peerContext(request).get(certificateKey);
        exchange = this.#openExchange(call, opening, certificate);
        const receiver = peerFromIdentity(exchange.handler.identity);
        return toBinary(ExchangeResponseSchema, create(ExchangeResponseSchema, { receiver }));
      },
      deliver: (batch) => deliver(batch, exchange!),
      take: (other) => take(other, exchange!),
      refusalOf: (error) => this.#refused(error, call),
      over: () => this.#endCall(call, exchange),
    };
    let exchange: Exchange | undefined;
    const call = new PlainExchange(
      { request, response },
      { messageBytesMax: this.#requestBytesMax, handler: exchangeHandler },
    );
    call.run(clock, options.connectTimeoutMs);
    try {
      this.#begin(call);
    } catch (error) {
      call.end(RaftError.from(error));
    }
  }

  async *#exchange(
    requests: AsyncIterable<ExchangeRequest>,
    { values }: HandlerContext,
  ): AsyncGenerator<Pick<ExchangeResponse, "receiver">> {
    const call = new IncomingCall(requests, this.#deps.clock);
    let exchange: Exchange | undefined;
    try {
      this.#begin(call);
      const opening = await call.next(this.#deps.options.connectTimeoutMs);
      exchange = this.#openExchange(call, opening, values.get(certificateKey));
      yield { receiver: peerFromIdentity(exchange.handler.identity) };
      for (let request = await call.next(); request !== undefined; request = await call.next()) {
        take(request, exchange);
      }
    } catch (error) {
      throw this.#refused(error, call);
    } finally {
      this.#endCall(call, exchange);
    }
  }

  async #installSnapshot(
    requests: AsyncIterable<InstallSnapshotRequest>,
    { values }: HandlerContext,
  ): Promise<Record<string, never>> {
    const { clock, options } = this.#deps;
    const call = new IncomingCall(requests, clock);
    try {
      const handler = this.#begin(call);
      const first = await call.next(options.connectTimeoutMs);
      if (first?.part.case !== "header") {
        throw new RaftError(
          "RAFT_MALFORMED",
          `the snapshot begins with ${first?.part.case ?? "nothing"} instead of a header`,
        );
      }
      const header = first.part.value;
      const peer = this.#admit(call, header, handler.identity, values.get(certificateKey));
      const message = snapshotMessage(header, peer.nodeId, handler.identity.nodeId);
      await handler.receiveSnapshot(peer, message, chunksOf(call, options.snapshotStallMs));
      return {};
    } catch (error) {
      throw this.#refused(error, call);
    } finally {
      this.#endCall(call, undefined);
    }
  }

  get #requestBytesMax(): number {
    const { maxMessageBytes, maxBatchBytes } = this.#deps.options;
    return Math.max(maxMessageBytes, maxBatchBytes) + requestOverheadBytes;
  }

  #openExchange(
    call: OpenCall,
    opening: ExchangeRequest | undefined,
    certificate: X509Certificate | undefined,
  ): Exchange {
    if (opening?.content.case !== "opening") {
      throw new RaftError(
        "RAFT_MALFORMED",
        `the stream begins with ${opening?.content.case ?? "nothing"} instead of an opening`,
      );
    }
    const handler = this.#opened();
    const claim = { sender: opening.sender, ...opening.content.value };
    const peer = this.#admit(call, claim, handler.identity, certificate);
    const key = `${peer.nodeId}\n${peer.incarnation}`;
    this.#exchanges.get(key)?.end(new RaftError("RAFT_UNREACHABLE", "the peer has opened a newer stream"));
    this.#exchanges.set(key, call);
    return { peer, handler, key };
  }

  #endCall(call: OpenCall, exchange: Exchange | undefined): void {
    this.#calls.delete(call);
    if (exchange !== undefined && this.#exchanges.get(exchange.key) === call) {
      this.#exchanges.delete(exchange.key);
    }
  }

  #opened(): TransportHandler {
    if (this.#handler === undefined) throw new RaftError("RAFT_STOPPED", "the node is stopped");
    return this.#handler;
  }

  #begin(call: OpenCall): TransportHandler {
    const { maxInboundCalls } = this.#deps.options;
    const handler = this.#opened();
    if (this.#calls.size >= maxInboundCalls) {
      throw new RaftError("RAFT_OVERLOADED", `more than ${maxInboundCalls} calls at a time`);
    }
    this.#calls.add(call);
    return handler;
  }

  #admit(call: OpenCall, claim: Claim, own: Identity, certificate: X509Certificate | undefined): Peer {
    if (claim.format !== formatVersion) {
      throw new RaftError(
        "RAFT_MALFORMED",
        `expected messages of format ${formatVersion}, got ${claim.format}`,
      );
    }
    const peer = identityFromPeer(claim.sender);
    call.peer = peer.nodeId;
    assertSameCluster(own, peer);
    if (claim.receiverNodeId !== own.nodeId) {
      throw new RaftError(
        "RAFT_WRONG_NODE",
        `the call is for ${claim.receiverNodeId}, but this node is ${own.nodeId}`,
      );
    }
    if (peer.nodeId === own.nodeId) {
      throw new RaftError("RAFT_WRONG_NODE", `the caller says that it is ${own.nodeId}, which is this node`);
    }
    assertCertificate(this.#deps.verifyPeer, certificate, peer.nodeId);
    return claim.senderAddress === "" ? peer : { ...peer, address: claim.senderAddress };
  }

  #refused(error: unknown, { peer }: OpenCall): ConnectError {
    const refusal = connectErrorFromFailure(error);
    // A broken connection is not reported as an error here. The peer detects and reports it itself.
    const isBroken = refusal.code === Code.Aborted || refusal.code === Code.Canceled;
    if (this.#handler !== undefined && !isBroken) {
      const reported =
        error instanceof ConnectError
          ? new RaftError("RAFT_MALFORMED", error.message, { cause: error })
          : RaftError.from(error);
      this.#deps.onError(reported, peer);
    }
    return refusal;
  }
}

function take({ sender, content }: ExchangeRequest, exchange: Exchange): void {
  assertSamePeer(exchange.peer, sender);
  if (content.case !== "batch") {
    throw new RaftError(
      "RAFT_MALFORMED",
      `the stream continues with ${content.case ?? "nothing"} instead of a batch`,
    );
  }
  deliver(content.value, exchange);
}

function deliver(batch: Uint8Array, { handler, peer }: Exchange): void {
  const messages = decodeBatch(batch, peer.nodeId, handler.identity.nodeId);
  if (messages.some(({ type }) => type === "snapshot")) {
    throw new RaftError("RAFT_MALFORMED", "the message of a snapshot came without its content");
  }
  handler.receive(peer, messages);
}

function snapshotMessage(header: SnapshotHeader, from: NodeId, to: NodeId): SnapshotMessage {
  const [message, ...others] = decodeBatch(header.message, from, to);
  if (message?.type !== "snapshot" || others.length > 0) {
    throw new RaftError("RAFT_MALFORMED", "the header does not hold exactly one snapshot message");
  }
  const { addresses, timestampMs } = header;
  if (!Object.values(addresses).every(isAddress) || !Number.isFinite(timestampMs)) {
    throw new RaftError("RAFT_MALFORMED", "the header has an invalid address or timestamp");
  }
  const conf = withAddresses(message.snapshot.conf, addresses);
  return { ...message, snapshot: { ...message.snapshot, conf, ...(timestampMs > 0 && { timestampMs }) } };
}

/**
 * Yields the verified chunks of a snapshot. It completes only after the sender's end marker.
 *
 * @throws {RaftError} RAFT_SNAPSHOT_CORRUPT when a chunk is missing or damaged
 */
async function* chunksOf(
  call: IncomingCall<InstallSnapshotRequest>,
  stallMs: number,
): AsyncGenerator<Uint8Array, void, undefined> {
  let offset = 0n;
  for (;;) {
    const part = (await call.next(stallMs))?.part;
    switch (part?.case) {
      case "chunk": {
        const { data, crc32: sum } = part.value;
        if (part.value.offset !== offset || crc32(data) !== sum) {
          throw new RaftError("RAFT_SNAPSHOT_CORRUPT", `the chunk at ${offset} is damaged or missing`);
        }
        offset += BigInt(data.byteLength);
        yield data;
        break;
      }
      case "end":
        if (part.value.sizeBytes === offset) return;
        throw new RaftError(
          "RAFT_SNAPSHOT_CORRUPT",
          `the sender declares a snapshot of ${part.value.sizeBytes} bytes, but ${offset} arrived`,
        );
      default:
        throw new RaftError(
          "RAFT_MALFORMED",
          `the snapshot continues with ${part?.case ?? "nothing"} instead of a chunk or its end`,
        );
    }
  }
}
