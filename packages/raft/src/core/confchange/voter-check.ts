import { type NodeId, origin } from "../../entry.ts";
import { RaftError } from "../../errors.ts";
import type { HeartbeatResponse } from "../../message.ts";
import type { ServerState } from "../server-state.ts";

/**
 * Checks that a majority of the voters of a proposed membership responds, before the leader appends it. A membership takes effect
 * when it is appended, so without that majority nothing could be committed, not even a change that reverts it.
 *
 * Past activity is not enough to decide: a voter may have failed just now, and a new node has had no chance to respond. So the
 * check sends heartbeats with a session of its own, also to nodes that are not members yet, and counts only their responses.
 */
export class VoterCheck {
  readonly #raft: ServerState;
  readonly #voters: readonly NodeId[];
  readonly #session: number;
  readonly #silent: Set<NodeId>;
  #ticks = 0;

  /** @param session - a session that no progress record and no other check of this term has */
  constructor(raft: ServerState, voters: readonly NodeId[], session: number) {
    this.#raft = raft;
    this.#voters = voters;
    this.#session = session;
    this.#silent = new Set(voters.filter((id) => id !== raft.id));
  }

  get passed(): boolean {
    return this.#silent.size < this.#voters.length / 2;
  }

  /** Whether the time is up. It is two election timeouts, because the transport may have to connect to a new node first. */
  get expired(): boolean {
    return this.#ticks >= 2 * this.#raft.options.electionTicks;
  }

  /** Returns the error for a check that has expired. */
  refusal(): RaftError {
    return new RaftError(
      "RAFT_CHANGE_REFUSED",
      `the voters [${this.#voters}] would have no majority, because [${[...this.#silent]}] did not respond: ` +
        "start those nodes, or remove them first",
      { reason: "unsafe" },
    );
  }

  tick(): void {
    this.#ticks++;
    if (this.#ticks % this.#raft.options.heartbeatTicks === 0) {
      this.sendHeartbeats();
    }
  }

  /** Sends a heartbeat to each voter that has not responded. It commits nothing and confirms no read. */
  sendHeartbeats(): void {
    const { id: from, outbox, term } = this.#raft;
    const session = this.#session;
    for (const to of this.#silent) {
      outbox.send({ type: "heartbeat", from, to, term, session, commit: origin, readSequence: 0 });
    }
  }

  handleResponse({ from, session }: HeartbeatResponse): void {
    if (session === this.#session) {
      this.#silent.delete(from);
    }
  }
}
