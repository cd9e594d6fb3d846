import {
  agreedCommandVersion,
  ClusterFsm,
  type ClusterState,
  commandVersion,
  deletesSince,
  encodeState,
} from "@mon/cluster";
import { type Entry, type FSM, FsmParts, type FsmSnapshot } from "@mon/raft";
import type { ChunkVersion } from "@mon/store";
import { type AnyPart, everyPart, type PartOutcome, type ReplicatedPart } from "./replicated-parts.ts";

/** The version of commands whose brokers read chunks of version 2. It has no commands of its own. */
const chunkVersion2Since = 5;

/** The newest version of chunks that all members read: they copy each other's, or share them in Redis. */
export function agreedChunkVersion(state: ClusterState): ChunkVersion {
  return agreedCommandVersion(state) >= chunkVersion2Since ? 2 : 1;
}

/** The version of commands whose brokers open store directories of format 3. It has no commands of its own. */
const directoryFormat3Since = 6;

/** The newest format of store directories that all members open. Until all do, an upgraded broker can go back to its old release. */
export function agreedDirectoryFormat(state: ClusterState): 2 | 3 {
  return agreedCommandVersion(state) >= directoryFormat3Since ? 3 : 2;
}

/** Called with changes. Neither may throw. */
export interface AgreementListeners {
  readonly cluster?: (state: ClusterState) => void;
  /** @param change - as the part describes it; undefined when all of it may have changed */
  readonly part?: (part: AnyPart, change: unknown) => void;
}

/** What the members of a cluster agree on: the cluster itself, and all replicated parts. One log has all of it. */
export class Agreement implements FSM<PartOutcome> {
  readonly cluster: ClusterFsm;
  /** The newest version of commands that a member with these parts knows. */
  readonly knownVersion: number;
  readonly #parts: readonly AnyPart[];
  /** By number. */
  readonly #machines: readonly FSM<PartOutcome>[];

  /** @throws {RangeError} when the numbers of the parts are not 1, 2, 3 and so on */
  constructor(parts: readonly AnyPart[] = everyPart, { cluster, part: changed }: AgreementListeners = {}) {
    for (const [index, { number }] of parts.entries())
      if (number !== index + 1) throw new RangeError(`expected part ${index + 1}, got ${number}`);
    this.knownVersion = Math.max(commandVersion, deletesSince, ...parts.map(({ since }) => since));
    this.cluster = new ClusterFsm(cluster, this.knownVersion);
    this.#parts = parts;
    const machines = parts.map((part) => part.create((change) => changed?.(part, change)));
    this.#machines = [this.cluster, ...machines];
  }

  /** The bytes to propose for a command. @param number - of its part; 0 for the cluster's own */
  static command(number: number, data: Uint8Array): Uint8Array {
    return FsmParts.command(number, data);
  }

  /** The state machine of a part. */
  machineOf<Machine extends FSM<PartOutcome>>({ number }: ReplicatedPart<Machine, never, unknown>): Machine {
    // The part has made it.
    return this.#machines[number] as Machine;
  }

  /** Has another state of the cluster, with the other parts as they are. */
  async replaceCluster(state: ClusterState): Promise<void> {
    await this.cluster.restore(once(encodeState(state)));
  }

  /** The snapshot in one piece, for a backup. */
  async toBytes(): Promise<Uint8Array> {
    const snapshot = await this.snapshot();
    try {
      const chunks: Uint8Array[] = [];
      for await (const chunk of snapshot.chunks()) chunks.push(chunk);
      return Buffer.concat(chunks);
    } finally {
      snapshot.release?.();
    }
  }

  /** Restores what {@link toBytes} returned. @throws {RangeError} when a newer version wrote it */
  async restoreBytes(bytes: Uint8Array): Promise<void> {
    await this.restore(once(bytes));
  }

  async apply(entries: readonly Entry[]): Promise<readonly PartOutcome[]> {
    return await new FsmParts(this.#machines).apply(entries);
  }

  async snapshot(): Promise<FsmSnapshot> {
    return await this.#agreedParts.snapshot();
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    await new FsmParts(this.#machines).restore(chunks);
  }

  hash(): string {
    return this.#agreedParts.hash();
  }

  /** Those that all members know. The others are empty: snapshots and hashes have to be as members make them that do not know them. */
  get #agreedParts(): FsmParts<PartOutcome> {
    const agreed = agreedCommandVersion(this.cluster.state);
    const known = this.#parts.filter(({ since }) => since <= agreed);
    return new FsmParts(this.#machines.slice(0, 1 + known.length));
  }
}

async function* once(chunk: Uint8Array): AsyncGenerator<Uint8Array, void> {
  yield chunk;
}
