import { fromBinary } from "@bufbuild/protobuf";
import { type Identity, RaftError, type Timer } from "@mon/raft";
import type { ConnectionPool } from "./connection-pool.ts";
import { batchFrame, exchangePath, openingFrame, senderField } from "./exchange-frames.ts";
import { raftErrorFromCall } from "./failure.ts";
import { type ExchangeResponse, ExchangeResponseSchema } from "./gen/mon/v1/raft_pb.ts";
import { GrpcCall } from "./grpc-call.ts";
import { assertSameCluster, identityFromPeer, peerFromIdentity } from "./identity.ts";
import type { Outbox } from "./outbox.ts";
import { answerBytesMax, type PeerConnectionDeps } from "./peer-connection.ts";

/** The dependencies of every call to a peer. */
export interface PeerDeps extends Omit<PeerConnectionDeps, "signal"> {
  /** The identity of the local node. */
  readonly identity: Identity;
  /** Where the local node is reached. */
  readonly address: string | undefined;
  readonly pool: ConnectionPool;
}

/**
 * One `Exchange` stream, which drains the outbox as fast as the peer reads.
 *
 *     connecting ─▶ open ─▶ finishing ─▶ ended
 *
 * Batching needs no timer: messages that queue up while the stream is busy form the next batch.
 */
export class OutgoingExchange {
  readonly #deps: PeerDeps;
  readonly #outbox: Outbox;
  readonly #abort = new AbortController();
  /** The encoded `sender` field that begins every request. */
  readonly #sender: Uint8Array;
  #call: GrpcCall | undefined;
  #state: "connecting" | "open" | "ended" = "connecting";
  /** Set once a shutdown is requested. It says whether queued messages are still sent. */
  #finish: "after the queue" | "now" | undefined;
  /** Whether the request stream has ended. */
  #isFinished = false;
  #openedAtMs: number | undefined;
  #usedAtMs = 0;
  /** Times the peer's first response, and after that the idle timeout. */
  #waitTimer: Timer | undefined;
  #finishTimer: Timer | undefined;

  constructor(deps: PeerDeps, outbox: Outbox) {
    this.#deps = deps;
    this.#outbox = outbox;
    this.#sender = senderField(peerFromIdentity(deps.identity));
  }

  /** When the peer accepted the stream; undefined until then. */
  get openedAtMs(): number | undefined {
    return this.#openedAtMs;
  }

  /**
   * Sends queued messages until the stream's buffer is full. Call it after queueing messages. The rest is sent in batches
   * when the stream drains.
   */
  wake(): void {
    const call = this.#call;
    if (this.#state !== "open" || call === undefined || this.#isFinished) return;
    while (this.#finish !== "now" && !call.isFull) {
      const messages = this.#outbox.take(this.#deps.options.maxBatchBytes);
      if (messages === undefined) break;
      this.#usedAtMs = this.#deps.clock.now();
      call.send(batchFrame(this.#sender, messages));
    }
    if (this.#finish === undefined || (this.#finish !== "now" && this.#outbox.size > 0)) return;
    this.#isFinished = true;
    call.finish();
  }

  /**
   * Ends the stream gracefully, either after sending the queued messages or without them. If the peer has not closed its
   * side within `drainTimeoutMs`, the exchange is aborted with an error.
   */
  finish(how: "after the queue" | "now"): void {
    if (this.#state === "ended" || this.#finish !== undefined) return;
    this.#finish = how;
    const { drainTimeoutMs } = this.#deps.options;
    this.#finishTimer = this.#timeLimit(drainTimeoutMs, "take what was sent");
    this.wake();
  }

  /**
   * Connects, and sends messages until the stream ends gracefully. Call it only once.
   *
   * @throws {RaftError} the peer's error, or RAFT_UNREACHABLE; messages already taken from the outbox may be lost
   */
  async run(): Promise<void> {
    const { address, identity, options, peer, pool } = this.#deps;
    const { signal } = this.#abort;
    const pooled = pool.call({ ...this.#deps, signal }, exchangePath, () => this.finish("now"));
    try {
      const stream = await pooled.stream;
      this.#waitTimer = this.#timeLimit(options.connectTimeoutMs, "answer");
      const opening = openingFrame(identity, peer, address);
      const call = new GrpcCall(stream, answerBytesMax, {
        onMessage: (message) => this.#open(fromBinary(ExchangeResponseSchema, message)),
        onDrain: () => this.wake(),
      });
      this.#call = call;
      call.send(opening);
      await call.ended;
      if (this.#openedAtMs === undefined) {
        throw new RaftError("RAFT_UNREACHABLE", `${peer} ended the stream without an answer`);
      }
    } catch (error) {
      throw raftErrorFromCall(signal.aborted ? signal.reason : error, peer);
    } finally {
      this.#state = "ended";
      this.#waitTimer?.cancel();
      this.#finishTimer?.cancel();
      await pooled.close();
    }
  }

  #open({ receiver }: ExchangeResponse): void {
    const { clock, identity, peer } = this.#deps;
    if (this.#state !== "connecting") {
      throw new RaftError("RAFT_MALFORMED", `${peer} answered twice`);
    }
    const answered = identityFromPeer(receiver);
    assertSameCluster(identity, answered);
    if (answered.nodeId !== peer) {
      throw new RaftError("RAFT_WRONG_NODE", `${answered.nodeId} answered at the address of ${peer}`);
    }
    this.#state = "open";
    this.#openedAtMs = clock.now();
    this.#usedAtMs = this.#openedAtMs;
    this.#waitTimer?.cancel();
    this.#closeWhenIdle();
    this.wake();
  }

  /** Closes the stream after `linkIdleMs` without messages, since the peer may no longer be a member. */
  #closeWhenIdle(): void {
    const { clock, options } = this.#deps;
    const leftMs = this.#usedAtMs + options.linkIdleMs - clock.now();
    if (leftMs <= 0) {
      this.finish("now");
      return;
    }
    // The delay is capped in case the clock was set back.
    this.#waitTimer = clock.setTimeout(() => this.#closeWhenIdle(), Math.min(leftMs, options.linkIdleMs));
  }

  #timeLimit(ms: number, what: string): Timer {
    const { clock, peer } = this.#deps;
    const error = new RaftError("RAFT_UNREACHABLE", `${peer} did not ${what} within ${ms} ms`);
    return clock.setTimeout(() => this.#abort.abort(error), ms);
  }
}
