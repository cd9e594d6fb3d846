import { type NodeId, RaftError } from "@mon/raft";
import type { ConfChangeStep } from "@mon/raft/internal";
import type { Member } from "./member.ts";
import type { Plant } from "./member-options.ts";
import type { Answer } from "./wire.ts";
import { WriteBatcher } from "./write-batcher.ts";

/** The operations that a member offers to clients, independent of the protocol. */
export class Service {
  readonly #member: Member;
  readonly #plant: Plant | undefined;
  /** Accepts put and compareAndSet calls. */
  readonly writes: WriteBatcher;

  constructor(member: Member, plant?: Plant) {
    this.#member = member;
    this.#plant = plant;
    this.writes = new WriteBatcher(() => member.node, plant === "early-ack");
  }

  /** Reads a value; never rejects. Linearizable, by ReadIndex. */
  async get(key: Uint8Array, number: number): Promise<Answer> {
    const read = (): Answer => {
      const { machine } = this.#member;
      const { revision } = machine;
      return { number, revision, value: machine.get(key), refused: false, error: undefined };
    };
    try {
      return this.#plant === "stale-get" ? read() : await this.#member.node.read(read);
    } catch (error) {
      const { code } = RaftError.from(error);
      return { number, revision: 0, value: undefined, refused: false, error: code };
    }
  }

  /**
   * Performs an administrative call by name.
   *
   * @throws {RaftError} if the node rejects it
   */
  async operate(method: string, argument: unknown): Promise<unknown> {
    switch (method) {
      case "Status":
        return this.#member.status();
      case "TransferLeadership":
        // The node validates the argument.
        return await this.#member.node.transferLeadership((argument as { to?: NodeId } | undefined)?.to);
      case "ChangeMembership":
        return await this.#member.node.changeMembership((argument as { steps: ConfChangeStep[] }).steps);
      case "Snapshot":
        return await this.#member.node.snapshot();
      default:
        throw new RangeError(`expected a call of KeyValue, got ${method}`);
    }
  }
}
