import { fromBinary } from "@bufbuild/protobuf";
import { type ExchangeResponse, ExchangeResponseSchema } from "@mon/proto";
import { type Identity, RaftError, type Timer } from "@mon/raft";
import { batchFrame, exchangePath, openingFrame, senderField } from "./exchange-frames.ts";
import { raftErrorFromCall } from "./failure.ts";
import { GrpcCall } from "./grpc-call.ts";
import { assertSameCluster, identityFromPeer, peerFromIdentity } from "./identity.ts";
import type { Outbox } from "./outbox.ts";
import { answerBytesMax, PeerConnection, type PeerConnectionDeps } from "./peer-connection.ts";

/** What every call to a peer needs. */
export interface PeerDeps extends Omit<PeerConnectionDeps, "signal"> {
  /** This node. */
  readonly identity: Identity;
}

/**
 * One connection with one stream, which takes messages out of the outbox as fast as the peer reads them.
 *
 *     connecting ─▶ open ─▶ finishing ─▶ ended
 *
 * What waits while the transport is busy with a batch is the next one: batches form by themselves, without a timer.
 */
export class OutgoingExchange {
  readonly #deps: PeerDeps;
  readonly #outbox: Outbox;
  readonly #abort = new AbortController();
  /** Begins every request. */
  readonly #sender: Uint8Array;
  #call: GrpcCall | undefined;
  #state: "connecting" | "open" | "ended" = "connecting";
  /** Set when the exchange is to end, with what is still sent before. */
  #finish: "after the queue" | "now" | undefined;
  /** Whether the request stream has ended. */
  #isFinished = false;
  #openedAtMs: number | undefined;
  #usedAtMs = 0;
  /** For the peer's answer, and then for something to send. */
  #waitTimer: Timer | undefined;
  #finishTimer: Timer | undefined;

  constructor(deps: PeerDeps, outbox: Outbox) {
    this.#deps = deps;
    this.#outbox = outbox;
    this.#sender = senderField(peerFromIdentity(deps.identity));
  }

  /** When the peer answered, by the clock; undefined until then. */
  get openedAtMs(): number | undefined {
    return this.#openedAtMs;
  }

  /**
   * Sends what is queued, as long as the stream takes it; call it whenever something was queued. What does not go now goes
   * when the stream has room, and then together.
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
   * Sends what is queued, or nothing more at all, and ends when the peer has read it; after `drainTimeoutMs` in any case,
   * and then with an error.
   */
  finish(how: "after the queue" | "now"): void {
    if (this.#state === "ended" || this.#finish !== undefined) return;
    this.#finish = how;
    const { drainTimeoutMs } = this.#deps.options;
    this.#finishTimer = this.#timeLimit(drainTimeoutMs, "take what was sent");
    this.wake();
  }

  /**
   * Connects, and carries messages until it is finished in good order. Call it once.
   *
   * @throws {RaftError} the peer's refusal, or RAFT_UNREACHABLE: what was taken from the outbox may be lost
   */
  async run(): Promise<void> {
    const { identity, options, peer } = this.#deps;
    const { signal } = this.#abort;
    let connection: PeerConnection | undefined;
    try {
      connection = await PeerConnection.open({ ...this.#deps, signal });
      connection.onGoAway(() => this.finish("now"));
      this.#waitTimer = this.#timeLimit(options.connectTimeoutMs, "answer");
      const opening = openingFrame(identity, peer);
      const call = new GrpcCall(connection.call(exchangePath), answerBytesMax, {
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
      await connection?.close();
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
    this.#waitForUse();
    this.wake();
  }

  /** Finishes when there was nothing to send for long: the peer may be no member any more. */
  #waitForUse(): void {
    const { clock, options } = this.#deps;
    const leftMs = this.#usedAtMs + options.linkIdleMs - clock.now();
    if (leftMs <= 0) {
      this.finish("now");
      return;
    }
    // Clocks are set back sometimes.
    this.#waitTimer = clock.setTimeout(() => this.#waitForUse(), Math.min(leftMs, options.linkIdleMs));
  }

  #timeLimit(ms: number, what: string): Timer {
    const { clock, peer } = this.#deps;
    const error = new RaftError("RAFT_UNREACHABLE", `${peer} did not ${what} within ${ms} ms`);
    return clock.setTimeout(() => this.#abort.abort(error), ms);
  }
}
