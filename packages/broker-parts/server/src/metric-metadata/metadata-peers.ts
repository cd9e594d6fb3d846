import { randomUUID } from "node:crypto";
import type { Client, ConnectRouter, HandlerContext } from "@connectrpc/connect";
import type { ClusterState } from "@mon/cluster";
import { MetadataPeerService } from "@mon/proto";
import type { MetadataTable } from "./metadata-table.ts";

/** What the exchange needs of the cluster that the broker is a member of. */
export interface MetadataCluster {
  readonly state: Pick<ClusterState, "members">;
  /** @throws {ConnectError} UNAVAILABLE at once when the member does not answer heartbeats */
  peer(nodeId: string): { client(service: typeof MetadataPeerService): Client<typeof MetadataPeerService> };
}

/** Checks that a call comes from the broker that it names. */
export interface MemberGate {
  /** @throws {ConnectError} PERMISSION_DENIED if the caller is not that member */
  assertMember(context: HandlerContext, nodeId: string): void;
}

const timeoutMs = 2_000;
const pageEntriesMax = 1_000;
/** Maximum number of pages per pull, which is enough for a full table. */
const pagesMax = 200;

/** Copies the descriptions of metrics from the other members, so that every broker has all of them. */
export class MetadataPeers {
  readonly #brokerId: string;
  readonly #cluster: MetadataCluster;
  readonly #table: MetadataTable;
  /** A random prefix for this broker's cursors. It invalidates them on a restart, when the table's versions start over. */
  readonly #cursorPrefix = `${randomUUID()} `;
  /** Where this broker left off with each member. */
  readonly #cursors = new Map<string, string>();

  constructor(brokerId: string, cluster: MetadataCluster, table: MetadataTable) {
    this.#brokerId = brokerId;
    this.#cluster = cluster;
    this.#table = table;
  }

  /** Adds what the other members have to the table. Never rejects. */
  async pull(signal: AbortSignal): Promise<void> {
    const ids = [...this.#cluster.state.members.values()].flatMap(({ nodeId, state }) =>
      nodeId === this.#brokerId || state === "left" ? [] : nodeId,
    );
    for (const id of this.#cursors.keys()) if (!ids.includes(id)) this.#cursors.delete(id);
    // An unreachable member is asked again next time, and a member of an older version has no descriptions.
    await Promise.allSettled(ids.map((id) => this.#pullFrom(id, signal)));
  }

  /** Adds the service to the peer port. */
  routes(router: ConnectRouter, gate: MemberGate): void {
    router.service(MetadataPeerService, {
      pullMetadata: ({ nodeId, cursor }, context) => {
        gate.assertMember(context, nodeId);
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

  async #pullFrom(id: string, signal: AbortSignal): Promise<void> {
    const client = this.#cluster.peer(id).client(MetadataPeerService);
    for (let pages = 0; pages < pagesMax; pages++) {
      const request = { nodeId: this.#brokerId, cursor: this.#cursors.get(id) ?? "" };
      const { entries, cursor, hasMore } = await client.pullMetadata(request, { timeoutMs, signal });
      for (const { metadata, seenMs } of entries)
        if (metadata !== undefined) this.#table.add(metadata, Number(seenMs));
      this.#cursors.set(id, cursor);
      if (!hasMore) return;
    }
  }
}
