import type { ConfState } from "../conf-state.ts";
import type { RoleName } from "../core/role.ts";
import type { LogIndex, NodeId, Term } from "../entry.ts";
import type { RaftError } from "../errors.ts";
import type { SnapshotMeta } from "../snapshot.ts";

/**
 * The events of a node. Listeners run between two turns of work. An error that a listener throws becomes an uncaught exception in
 * a later turn.
 */
export interface RaftNodeEvents {
  /** The known leader has changed, or is no longer known. */
  leaderChanged: { readonly leaderId: NodeId | undefined; readonly term: Term };
  /** The role of this node has changed. */
  roleChanged: { readonly role: RoleName; readonly term: Term };
  /** A membership was committed, which may be a joint one. */
  configChanged: { readonly conf: ConfState; readonly index: LogIndex };
  /** A snapshot of this node's state machine is durable. */
  snapshotTaken: SnapshotMeta;
  /** The state machine was replaced by a snapshot from the leader. */
  snapshotInstalled: SnapshotMeta;
  /** An error that does not stop the node: a snapshot failed, or a peer or message was refused. */
  degraded: { readonly error: RaftError; readonly peer?: NodeId };
  /**
   * State machines differ at the same index. With `hasQuorum`, `ids` are the members that differ from a quorum. Otherwise no hash had a
   * quorum within an election timeout, and `ids` are all members that were compared.
   */
  diverged: { readonly index: LogIndex; readonly ids: readonly NodeId[]; readonly hasQuorum: boolean };
  /**
   * This node's state machine differs from that of a quorum at `index`. It serves no reads, results or snapshots until it is
   * {@link RaftNodeEvents.rebuilt}. The node still votes and stores the log.
   */
  fenced: { readonly index: LogIndex };
  /** A snapshot from the leader has replaced the diverged state machine, which serves again. */
  rebuilt: SnapshotMeta;
  /** The node has failed, and stopped. */
  failed: { readonly error: RaftError };
}

export class Emitter<Events> {
  readonly #listeners = new Map<keyof Events, Set<(event: never) => void>>();
  readonly #onThrow: (error: unknown) => void;

  /** @param onThrow - called with the error of a listener; the other listeners are still called */
  constructor(onThrow: (error: unknown) => void) {
    this.#onThrow = onThrow;
  }

  /** Adds a listener. @returns a function that removes it */
  on<Name extends keyof Events>(name: Name, listener: (event: Events[Name]) => void): () => void {
    const listeners = this.#listeners.get(name) ?? new Set();
    this.#listeners.set(name, listeners);
    listeners.add(listener);
    return () => {
      listeners.delete(listener);
    };
  }

  emit<Name extends keyof Events>(name: Name, event: Events[Name]): void {
    for (const listener of [...(this.#listeners.get(name) ?? [])]) {
      try {
        listener(event as never);
      } catch (error) {
        this.#onThrow(error);
      }
    }
  }
}
