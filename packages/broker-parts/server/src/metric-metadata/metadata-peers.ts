import { randomUUID } from "node:crypto";
import type { Client, ConnectRouter } from "@connectrpc/connect";
import { MetadataPeerService } from "@mon/proto/internal";
import { callPeers, type MemberGate, type PeerCluster, type Peers, peersOf, servePeers } from "@mon/rpc";
import type { MetadataTable } from "./metadata-table.ts";

/** What the exchange needs of the cluster that the broker is a member of. */
export type MetadataCluster = Omit<PeerCluster<typeof MetadataPeerService>, "nodeId">;

const timeoutMs = 2_000;
const pageEntriesMax = 1_000;
/** Maximum number of pages per pull, which is enough for a full table. */
const pagesMax = 200;

/** Copies the descriptions of metrics from the other members, so that every broker has all of them. */
export class MetadataPeers {
  readonly #peers: Peers<Client<typeof MetadataPeerService>>;
  readonly #table: MetadataTable;
  /** A random prefix for this broker's cursors. It invalidates them on a restart, when the table's versions start over. */
  readonly #cursorPrefix = `${randomUUID()} `;
  /** Where this broker left off with each member. */
  readonly #cursors = new Map<string, string>();

  constructor(brokerId: string, cluster: MetadataCluster, table: MetadataTable) {
    this.#peers = peersOf(cluster, MetadataPeerService, brokerId);
    this.#table = table;
  }

  /** Adds what the other members have to the table. Never rejects. */
  async pull(signal: AbortSignal): Promise<void> {
    const ids = this.#peers.others();
    for (const id of this.#cursors.keys()) if (!ids.includes(id)) this.#cursors.delete(id);
    // An unreachable member is asked again next time, and a member of an older version has no descriptions.
    await callPeers(this.#peers, { timeoutMs, signal }, async (peer, { nodeId, peerId, options }) => {
      for (let pages = 0; pages < pagesMax; pages++) {
        const request = { nodeId, cursor: this.#cursors.get(peerId) ?? "" };
        const { entries, cursor, hasMore } = await peer.pullMetadata(request, options);
        for (const { metadata, seenMs } of entries)
          if (metadata !== undefined) this.#table.merge(metadata, Number(seenMs));
        this.#cursors.set(peerId, cursor);
        if (!hasMore) return;
      }
    });
  }

  /** Adds the service to the peer port. */
  routes(router: ConnectRouter, gate: MemberGate): void {
    servePeers(router, gate, MetadataPeerService, {
      pullMetadata: ({ cursor }) => {
        const prefix = this.#cursorPrefix;
        const changed = this.#table.since(
          cursor.startsWith(prefix) ? Number(cursor.slice(prefix.length)) : 0,
        );
        const page = changed.slice(0, pageEntriesMax);
        const hasMore = page.length < changed.length;
        return {
          entries: page.map(({ name, type, help, unit, seenMs }) => ({
            metadata: { name, type, help, unit },
            seenMs: BigInt(seenMs),
          })),
          cursor: `${prefix}${hasMore ? page.at(-1)!.version : this.#table.version}`,
          hasMore,
        };
      },
    });
  }
}
