import { isMember } from "../conf-state.ts";
import type { ConfAt } from "../core/conf-history.ts";
import type { LogIndex, NodeId } from "../entry.ts";
import { RaftError } from "../errors.ts";
import type { Identity, MetPeer } from "../stable-store.ts";
import type { StableRecord } from "./stable-record.ts";

/**
 * The members that this node has had contact with, each with the incarnation of its storage. When a member comes back with
 * another incarnation, its disk was lost, and with it its votes; then it has to be removed from the cluster before its messages
 * are accepted again.
 *
 * Each record has the index of the membership for which it is valid. So a node that was away recognizes a replaced member,
 * whether it learns of the removal and the return from the log or skips both with a snapshot.
 */
export class KnownPeers {
  readonly #record: StableRecord;
  readonly #known: Map<NodeId, MetPeer>;
  /** Peers whose records may not be durable yet. */
  readonly #new = new Set<NodeId>();
  /** A snapshot may have skipped memberships before this entry, so records from before it may be outdated. */
  #skippedTo: LogIndex = 0;

  constructor(record: StableRecord) {
    this.#record = record;
    this.#known = new Map(Object.entries(record.state.peers));
  }

  /**
   * Checks the identity of a peer. A new member is recorded, and its messages are accepted only when the record is durable.
   *
   * @param newest - the current membership; a peer outside it is accepted, and not recorded
   * @returns whether its messages may be used now
   * @throws {RaftError} RAFT_WRONG_CLUSTER, RAFT_WRONG_NODE or RAFT_WRONG_INCARNATION
   */
  admit({ clusterId, incarnation, nodeId }: Identity, newest: ConfAt, onError: OnError): boolean {
    const { identity, saving } = this.#record;
    if (clusterId !== identity.clusterId) {
      throw new RaftError(
        "RAFT_WRONG_CLUSTER",
        `the peer belongs to cluster ${clusterId}, not to ${identity.clusterId}`,
      );
    }
    if (nodeId === identity.nodeId) {
      throw new RaftError(
        "RAFT_WRONG_NODE",
        `a peer has the id of this node, ${nodeId}: give each node its own id`,
      );
    }
    if (!saving) {
      this.#new.clear();
    }
    const known = this.#known.get(nodeId);
    const isCurrent = known !== undefined && known.confIndex >= this.#skippedTo;
    if (isCurrent && known.incarnation !== incarnation) {
      throw new RaftError(
        "RAFT_WRONG_INCARNATION",
        `${nodeId} came back with other storage (incarnation ${incarnation}, known as ${known.incarnation}): remove it from the cluster, and add it again`,
      );
    }
    if (!isCurrent && isMember(newest.conf, nodeId)) {
      if (known?.incarnation !== incarnation) {
        this.#new.add(nodeId);
      }
      this.#known.set(nodeId, { incarnation, confIndex: newest.index });
      this.#save(onError);
    }
    return !this.#new.has(nodeId);
  }

  /** Handles a committed membership: removed members may come back with another disk. */
  follow({ conf, index }: ConfAt, onError: OnError): void {
    let changed = false;
    for (const [id, { confIndex, incarnation }] of this.#known) {
      if (confIndex < index && !isMember(conf, id)) {
        changed = this.#known.delete(id);
      } else if (confIndex < index && confIndex >= this.#skippedTo) {
        changed = true;
        this.#known.set(id, { incarnation, confIndex: index });
      }
    }
    if (changed) {
      this.#save(onError);
    }
  }

  /** Handles a snapshot that replaced the log up to at least the membership of `index`. */
  skipTo(index: LogIndex): void {
    this.#skippedTo = index;
  }

  #save(onError: OnError): void {
    this.#record.save({ ...this.#record.state, peers: Object.fromEntries(this.#known) }, onError);
  }
}

type OnError = (error: unknown) => void;
