import type { DescService } from "@bufbuild/protobuf";
import { type Client, createClient, type Transport } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { FlushService, PeerService } from "@mon/proto/internal";
import { peerMessageBytesMax } from "@mon/rpc";
import { FlushStream } from "./flush-stream.ts";
import { type CallHeaders, PeerSession } from "./peer-session.ts";
import { checkAnyBroker, checkPeer, type PeerTls } from "./peer-tls.ts";
import { plainClientMethod } from "./plain-call.ts";
import { plainMethods } from "./plain-methods.ts";

/** Maximum bytes of flushes in flight to one broker. The receiver also enforces its own budget. */
const flushBytesMax = 8_388_608;

/** The single connection to another broker, which all its services share. */
export class PeerConnection {
  readonly address: string;
  /** The stream that carries reports and copies to the broker. */
  readonly flushes: FlushStream;
  readonly #session: PeerSession;
  readonly #transport: Transport;
  readonly #clients = new Map<DescService, Client<DescService>>();

  /** @param nodeId - the broker whose certificate is expected; undefined for any broker */
  constructor(tls: PeerTls | undefined, address: string, nodeId?: string, headers?: CallHeaders) {
    this.address = address;
    const baseUrl = `${tls === undefined ? "http" : "https"}://${address}`;
    this.#session = new PeerSession(
      baseUrl,
      () => ({
        ...tls,
        minVersion: "TLSv1.3",
        checkServerIdentity: nodeId === undefined ? checkAnyBroker : checkPeer(nodeId),
      }),
      headers,
    );
    this.#transport = createGrpcTransport({
      baseUrl,
      sessionManager: this.#session,
      readMaxBytes: peerMessageBytesMax,
      // Chunks are compressed already, and gzip is slower than the network between brokers.
      acceptCompression: [],
    });
    this.flushes = new FlushStream(this.client(FlushService), flushBytesMax);
  }

  /** Returns the cached client for one of the broker's services. */
  client<Service extends DescService>(service: Service): Client<Service> {
    const known = this.#clients.get(service) ?? this.#createClient(service);
    this.#clients.set(service, known);
    // The cast is safe, because the client was created for this service.
    return known as Client<Service>;
  }

  close(): void {
    this.#session.close();
  }

  #createClient(service: DescService): Client<DescService> {
    const client = createClient(service, this.#transport);
    for (const method of plainMethods.filter(({ parent }) => parent === service)) {
      Object.assign(client, { [method.localName]: plainClientMethod(this.#session, method) });
    }
    return client;
  }
}

/** Connections to the peer ports of other brokers, one each. */
export class PeerClients {
  readonly #tls: PeerTls | undefined;
  readonly #headers: CallHeaders | undefined;
  readonly #connections = new Map<string, PeerConnection>();

  /** @param tls - its content may be renewed, which affects only new connections */
  constructor(tls: PeerTls | undefined, headers?: CallHeaders) {
    this.#headers = headers;
    this.#tls = tls;
  }

  /** The connection to a member, made when it is first used, and replaced when the member has another address. */
  of(nodeId: string, address: string): PeerConnection {
    const known = this.#connections.get(nodeId);
    if (known?.address === address) return known;
    known?.close();
    const made = new PeerConnection(this.#tls, address, nodeId, this.#headers);
    this.#connections.set(nodeId, made);
    return made;
  }

  /** Makes one call to an address where it is not known yet which broker answers. */
  async once<Answer>(
    address: string,
    call: (client: Client<typeof PeerService>) => Promise<Answer>,
  ): Promise<Answer> {
    const connection = new PeerConnection(this.#tls, address, undefined, this.#headers);
    try {
      return await call(connection.client(PeerService));
    } finally {
      connection.close();
    }
  }

  /** Closes all connections but those to these members. */
  retain(nodeIds: ReadonlySet<string>): void {
    for (const [nodeId, connection] of this.#connections) {
      if (nodeIds.has(nodeId)) continue;
      connection.close();
      this.#connections.delete(nodeId);
    }
  }
}
