import {
  agreedCommandVersion,
  ClusterFsm,
  type ClusterState,
  commandVersion,
  encodeState,
} from "@mon/cluster";
import { type Entry, type FSM, FsmParts, type FsmSnapshot } from "@mon/raft";
import { type AnyPart, type PartOutcome, type ReplicatedPart, replicatedParts } from "@mon/shared-state";

/** Called with changes. Neither may throw. */
export interface AgreementListeners {
  readonly cluster?: (state: ClusterState) => void;
  /** @param change - as the part describes it; undefined when all of it may have changed */
  readonly part?: (part: AnyPart, change: unknown) => void;
}

/** The combined state machine of a cluster: its own state and all replicated parts, which share one Raft log. */
export class Agreement implements FSM<PartOutcome> {
  readonly cluster: ClusterFsm;
  /** The newest version of commands that a member with these parts knows. */
  readonly knownVersion: number;
  readonly #parts: readonly AnyPart[];
  /** The state machines, indexed by part number. */
  readonly #machines: readonly FSM<PartOutcome>[];

  /** @throws {RangeError} when the numbers of the parts are not 1, 2, 3 and so on */
  constructor(
    parts: readonly AnyPart[] = replicatedParts,
    { cluster, part: changed }: AgreementListeners = {},
  ) {
    for (const [index, { number }] of parts.entries())
      if (number !== index + 1) throw new RangeError(`expected part ${index + 1}, got ${number}`);
    this.knownVersion = Math.max(commandVersion, ...parts.map(({ since }) => since));
    this.cluster = new ClusterFsm(cluster, this.knownVersion);
    this.#parts = parts;
    const machines = parts.map((part) => part.create((change) => changed?.(part, change)));
    this.#machines = [this.cluster, ...machines];
  }

  /** Encodes a command for the log. @param number - the number of its part, or 0 for the cluster's own state machine */
  static command(number: number, data: Uint8Array): Uint8Array {
    return FsmParts.command(number, data);
  }

  /** The state machine of a part. */
  machineOf<Machine extends FSM<PartOutcome>>({ number }: ReplicatedPart<Machine, never, unknown>): Machine {
    // The cast is safe, because this part created the machine.
    return this.#machines[number] as Machine;
  }

  /** Replaces the cluster's own state, and leaves the other parts unchanged. */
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

  /**
   * The parts that all members support. The others are still empty, and are left out so that snapshots and hashes match those of
   * older members.
   */
  get #agreedParts(): FsmParts<PartOutcome> {
    const agreed = agreedCommandVersion(this.cluster.state);
    const known = this.#parts.filter(({ since }) => since <= agreed);
    return new FsmParts(this.#machines.slice(0, 1 + known.length));
  }
}

async function* once(chunk: Uint8Array): AsyncGenerator<Uint8Array, void> {
  yield chunk;
}
