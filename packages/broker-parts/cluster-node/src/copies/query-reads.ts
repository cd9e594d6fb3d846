import type { Client } from "@connectrpc/connect";
import type { ReplicaService } from "@mon/proto";
import type { ReadPeer } from "@mon/replication";
import { ReadStream } from "../legacy/read-stream.ts";
import { scanOf } from "./scans.ts";

/**
 * One query's reads from other brokers. Each scan gets its own call, and reads of single hosts share one stream to each broker.
 */
export class QueryReads {
  readonly #nodeId: string;
  readonly #replicasOf: (nodeId: string) => Client<typeof ReplicaService>;
  readonly #streams = new Map<string, ReadStream>();

  /**
   * @param nodeId - the id of this broker
   * @param replicasOf - throws for a broker that does not answer
   */
  constructor(nodeId: string, replicasOf: (nodeId: string) => Client<typeof ReplicaService>) {
    this.#nodeId = nodeId;
    this.#replicasOf = replicasOf;
  }

  /** Returns the reader for a broker. @throws the error of `replicasOf` */
  of(nodeId: string): ReadPeer {
    const client = this.#replicasOf(nodeId);
    return {
      read: (request) => this.#streamTo(nodeId, client).read(request),
      scan: (request) => scanOf(client, this.#nodeId, request),
    };
  }

  #streamTo(nodeId: string, client: Client<typeof ReplicaService>): ReadStream {
    const known = this.#streams.get(nodeId);
    if (known?.isBroken === false) return known;
    const stream = new ReadStream(client, this.#nodeId);
    this.#streams.set(nodeId, stream);
    return stream;
  }

  /** Ends all calls. Later reads make new ones. */
  end(): void {
    for (const stream of this.#streams.values()) stream.end();
    this.#streams.clear();
  }
}
