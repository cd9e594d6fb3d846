import type { NodeId } from "./entry.ts";
import type { Message, SnapshotMessage } from "./message.ts";
import type { Identity } from "./stable-store.ts";

/** The sender of messages. */
export interface Peer extends Identity {
  /** The {@link TransportHandler.address} of the sender, if it has one and the transport carries it. */
  readonly address?: string;
}

/** The node's side of a {@link Transport}. */
export interface TransportHandler {
  /** The identity of this node, which peers check. */
  readonly identity: Identity;

  /** Where peers reach this node, if it was configured. The transport passes it to them as {@link Peer.address}. */
  readonly address?: string | undefined;

  /** Returns the current address of a node, if one is known. Call it for each `send`, because a node may move. */
  addressOf?(id: NodeId): string | undefined;

  /**
   * Receives messages, in the order of sending if the transport knows it. Never blocks. The node may keep the messages and the
   * data of their entries: a transport that reuses buffers copies first.
   *
   * @param peer - the sender, as verified or at least claimed when the connection was opened
   * @throws {RaftError} RAFT_WRONG_CLUSTER, RAFT_WRONG_NODE or RAFT_WRONG_INCARNATION when the node refuses the peer: close the
   *   connection. RAFT_STOPPED when the node is not running
   */
  receive(peer: Peer, messages: readonly Message[]): void;

  /**
   * Receives a complete snapshot. Resolves when it is durable and passed to the node.
   *
   * @throws {RaftError} as {@link receive}; RAFT_SNAPSHOT_CORRUPT when the bytes do not match the message;
   *   RAFT_STORAGE_FAILED when it cannot be stored; RAFT_BUSY when another snapshot is being received
   */
  receiveSnapshot(peer: Peer, message: SnapshotMessage, chunks: AsyncIterable<Uint8Array>): Promise<void>;

  /** Reports that messages to a peer were probably lost. May be called at any time, repeatedly. */
  unreachable(to: NodeId): void;
}

/**
 * Sends messages between nodes. It may lose, duplicate, delay and reorder messages, but never change them.
 */
export interface Transport {
  /** Starts to receive for `handler`. Called once. */
  start(handler: TransportHandler): Promise<void>;

  /**
   * Queues messages to one peer. Never throws or waits; a full queue drops messages and calls
   * {@link TransportHandler.unreachable}. Messages of one call should be sent together.
   */
  send(to: NodeId, messages: readonly Message[]): void;

  /**
   * Sends a snapshot separately, so that it does not delay messages. Resolves when the receiver has stored it, rejects otherwise;
   * `signal` cancels it.
   */
  sendSnapshot(
    to: NodeId,
    message: SnapshotMessage,
    chunks: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
  ): Promise<void>;

  /**
   * Stops all traffic after a short attempt to send the queue, which may contain a leader's transfer to its successor. Does not
   * call the handler afterwards. Idempotent; safe before `start`.
   */
  stop(): Promise<void>;
}
