import type { LogPosition, NodeId } from "../entry.ts";
import { RaftError } from "../errors.ts";
import type { Message, SnapshotMessage } from "../message.ts";
import type { Peer } from "../transport.ts";
import type { Engine } from "./engine.ts";
import { SnapshotReceiver } from "./snapshot-receiver.ts";

/** The messages from peers until the next turn of work. Messages from peers that must not take part are refused on arrival. */
export class Inbox {
  readonly #engine: Engine;
  readonly #inlet: SnapshotReceiver;
  #messages: Message[] = [];

  constructor(engine: Engine) {
    this.#engine = engine;
    this.#inlet = new SnapshotReceiver(engine.deps.snapshots);
  }

  /** @throws {RaftError} as {@link TransportHandler.receive} */
  receive(peer: Peer, messages: readonly Message[]): void {
    const engine = this.#engine;
    const { metrics } = engine;
    for (const message of this.#admit(peer, messages)) {
      metrics.messagesReceived++;
      if (message.from !== peer.nodeId) {
        this.#refuse(
          new RaftError("RAFT_WRONG_NODE", `${peer.nodeId} sent a message in the name of ${message.from}`),
          peer.nodeId,
        );
      } else {
        this.#add(message);
      }
    }
    engine.wake();
  }

  /** @throws {RaftError} as {@link TransportHandler.receiveSnapshot} */
  async receiveSnapshot(
    peer: Peer,
    message: SnapshotMessage,
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<void> {
    const engine = this.#engine;
    if (this.#admit(peer, [message]).length === 0) {
      throw new RaftError("RAFT_BUSY", `${peer.nodeId} is not recorded yet: try again`);
    }
    // A snapshot of committed entries is needed only to rebuild a diverged state machine.
    const { committed, rebuildFrom } = engine.raw.status();
    if (message.snapshot.index < (rebuildFrom ?? committed + 1)) {
      return;
    }
    const task = this.#inlet.receive(message, chunks);
    engine.run(() => task.catch(() => undefined));
    await task;
    if (!engine.stopped) {
      this.#add(message);
      engine.wake();
    }
  }

  #add(message: Message): void {
    const { metrics, options } = this.#engine;
    if (this.#messages.length >= options.maxInboxMessages) {
      metrics.messagesDropped++;
      return;
    }
    this.#messages.push(message);
    metrics.inboxMessagesMax = Math.max(metrics.inboxMessagesMax, this.#messages.length);
  }

  /** Passes all messages to `step`. Messages that it refuses change nothing, and are reported. */
  drain(step: (message: Message) => void): void {
    const messages = this.#messages;
    this.#messages = [];
    for (const message of messages) {
      try {
        step(message);
      } catch (error) {
        if (!(error instanceof RaftError) || error.code === "RAFT_INVARIANT") {
          throw error;
        }
        this.#refuse(error, message.from);
      }
    }
  }

  /**
   * Returns those messages of a peer that may be processed.
   *
   * If the peer's incarnation has changed, only two kinds are admitted: those of a leader, and those of a candidate whose
   * log is ahead of this node's. The peer may have been legitimately replaced while this node was away. This node can learn
   * that only from a leader's log, and that peer may be the only one that can lead.
   */
  #admit(peer: Peer, messages: readonly Message[]): readonly Message[] {
    const { addresses, peers, raw, stopped } = this.#engine;
    if (stopped) {
      throw new RaftError("RAFT_STOPPED", "the node has stopped");
    }
    try {
      const isRecorded = peers.admit(peer, raw.conf, (error) => this.#engine.fail(error));
      addresses.learn(peer.nodeId, peer.address);
      return isRecorded ? messages : [];
    } catch (cause) {
      const error = RaftError.from(cause);
      const { last } = raw.status();
      const ahead = messages.filter((message) => isOfLeader(message) || isOfCandidateAfter(last, message));
      if (error.code === "RAFT_WRONG_INCARNATION" && ahead.length > 0) {
        addresses.learn(peer.nodeId, peer.address);
        return ahead;
      }
      this.#refuse(error, peer.nodeId);
      throw error;
    }
  }

  #refuse(error: RaftError, peer: NodeId): void {
    this.#engine.metrics.messagesRefused++;
    this.#engine.events.emit("degraded", { error, peer });
  }
}

function isOfLeader({ type }: Message): boolean {
  return type === "append" || type === "heartbeat" || type === "snapshot";
}

function isOfCandidateAfter({ index, term }: LogPosition, message: Message): boolean {
  return (
    (message.type === "vote" || message.type === "preVote") &&
    (message.lastTerm > term || (message.lastTerm === term && message.lastIndex > index))
  );
}
