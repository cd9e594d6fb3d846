import { crc32 } from "node:zlib";
import type { MetPeer, StableState, StableStore } from "@mon/raft/storage";
import { decodeText, encodeText } from "./bytes.ts";
import { corrupt } from "./failure.ts";
import { stableKey } from "./key.ts";
import type { Lease } from "./lease.ts";

/**
 * Stores a node's identity in the same LevelDB as its log, so that neither can be lost without the other. See
 * {@link StableStore} for the contract.
 *
 * The record is JSON. Its checksum is stored in the head by the same batch.
 */
export class LevelStableStore implements StableStore {
  readonly #lease: Lease;

  constructor(lease: Lease) {
    this.#lease = lease;
  }

  async load(): Promise<StableState | undefined> {
    const database = await this.#lease.database();
    const { stableCrc32 } = database.head;
    const record = await database.get(stableKey);
    if (record === undefined && stableCrc32 === undefined) return undefined;
    if (record === undefined || crc32(record) !== stableCrc32) {
      throw corrupt(`${database.directory}: the checksum of the identity is wrong`);
    }
    // The checksum is valid, so `save` wrote this record. Version 0.1.0 stored only an incarnation number for each peer.
    const state = JSON.parse(decodeText(record)) as StableState;
    const peers = Object.entries<MetPeer | number>(state.peers).map(([nodeId, met]) => [
      nodeId,
      typeof met === "number" ? { incarnation: met, confIndex: 0 } : met,
    ]);
    return { ...state, peers: Object.fromEntries(peers) };
  }

  async save(state: StableState): Promise<void> {
    const database = await this.#lease.database();
    const { identity, peers, fenced } = state;
    const record = encodeText(JSON.stringify({ identity, peers, fenced }));
    await database.commit((head, batch) => {
      batch.put(stableKey, record);
      return { ...head, stableCrc32: crc32(record) };
    });
  }

  async close(): Promise<void> {
    // The database waits for a pending save.
    await this.#lease.end(async () => {});
  }
}
