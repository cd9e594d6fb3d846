import { isAddress } from "../arguments.ts";
import type { ConfChangeStep } from "../conf-change.ts";
import { addressIn, isJoint, isMember, membersOf } from "../conf-state.ts";
import type { RawNode } from "../core/raw-node.ts";
import type { NodeId } from "../entry.ts";
import { orRefusal } from "../errors.ts";
import type { Message } from "../message.ts";

/** An address that a peer has stated. */
interface Learned {
  readonly address: string;
  /** The peer's address in the membership at that time. When the membership gets another one, that is newer. */
  readonly recorded: string | undefined;
}

/** Limit on the learned addresses of nodes outside the membership. The oldest is dropped first. */
const othersMax = 256;

/**
 * Knows where each peer is reached. The membership records the addresses, but this node's copy may be outdated, and a member may have
 * moved. An address that a peer states when it connects therefore has priority, and the leader adds it to the membership.
 */
export class PeerAddresses {
  readonly own: string | undefined;
  readonly #id: NodeId;
  readonly #raw: RawNode;
  readonly #learned = new Map<NodeId, Learned>();

  constructor(id: NodeId, own: string | undefined, raw: RawNode) {
    this.#id = id;
    this.own = own;
    this.#raw = raw;
  }

  of(id: NodeId): string | undefined {
    if (id === this.#id && this.own !== undefined) return this.own;
    const recorded = addressIn(this.#raw.conf.conf, id);
    const learned = this.#learned.get(id);
    if (learned === undefined) return recorded;
    // The address of a removed member is kept, because its last request still needs a response.
    return recorded === undefined || recorded === learned.recorded ? learned.address : recorded;
  }

  /** Records the address of a peer whose identity has been checked. */
  learn(id: NodeId, address: string | undefined): void {
    if (!isAddress(address)) return;
    const { conf } = this.#raw.conf;
    const recorded = addressIn(conf, id);
    const before = this.#learned.get(id);
    if (before?.address === address && before.recorded === recorded) return;
    this.#learned.delete(id);
    this.#learned.set(id, { address, recorded });
    const others = [...this.#learned.keys()].filter((other) => !isMember(conf, other));
    if (others.length > othersMax) this.#learned.delete(others[0]!);
  }

  /** Records the addresses of the nodes that a change adds, because the leader contacts them before it appends the change. */
  expect(steps: readonly ConfChangeStep[]): void {
    for (const { id, address } of steps) {
      if (!isMember(this.#raw.conf.conf, id)) this.learn(id, address);
    }
  }

  /** On the leader, appends a membership with the current addresses if any has changed. A refusal is retried at the next call. */
  record(timestampMs: number): void {
    const { conf } = this.#raw.conf;
    if (this.#raw.leaderId !== this.#id || isJoint(conf)) return;
    const steps = membersOf(conf).flatMap((id): ConfChangeStep[] => {
      const address = this.of(id);
      if (address === undefined || address === addressIn(conf, id)) return [];
      return [{ kind: conf.voters.includes(id) ? "addVoter" : "addLearner", id, address }];
    });
    if (steps.length > 0) orRefusal(() => this.#raw.proposeConfChange({ steps, timestampMs }));
  }

  /**
   * Returns messages that make a node without a leader known to all members, because it may have moved, and a learner never contacts
   * them otherwise. Every release ignores their content, since it is of term 0.
   */
  announcements(): Message[] {
    if (this.own === undefined || this.#raw.leaderId !== undefined) return [];
    const from = this.#id;
    return membersOf(this.#raw.conf.conf)
      .filter((to) => to !== from)
      .map((to) => ({ type: "heartbeatResponse", from, to, term: 0, session: 0, readSequence: 0 }));
  }
}
