import type { Entry, LogPosition, Proposal } from "../entry.ts";
import { RaftError } from "../errors.ts";
import type { ProposeOutcome } from "../message.ts";
import type { Engine } from "./engine.ts";
import { ticksOf } from "./options.ts";
import { type Applied, PendingProposals } from "./pending-proposals.ts";

/** Appends the proposals of a turn as one batch, or forwards them to the leader. */
export class Proposer<Result> {
  readonly #engine: Engine;
  readonly #pending: PendingProposals<Result>;

  constructor(engine: Engine) {
    this.#engine = engine;
    const { options } = engine;
    this.#pending = new PendingProposals({
      ...options,
      timeoutTicks: ticksOf(options.proposalTimeoutMs, options),
    });
  }

  /** @throws {RaftError} RAFT_PROPOSAL_TOO_LARGE or RAFT_OVERLOADED */
  propose(data: Uint8Array, signal: AbortSignal | undefined): Promise<Applied<Result>> {
    const { metrics, options, ticks } = this.#engine;
    const { maxEntryBytes } = options;
    if (data.byteLength > maxEntryBytes) {
      throw new RaftError(
        "RAFT_PROPOSAL_TOO_LARGE",
        `expected a proposal of at most ${maxEntryBytes} bytes, got ${data.byteLength}`,
      );
    }
    const promise = this.#pending.add({ data, timestampMs: 0 }, ticks, signal);
    const { count, bytes } = this.#pending;
    metrics.pendingProposalsMax = Math.max(metrics.pendingProposalsMax, count);
    metrics.pendingBytesMax = Math.max(metrics.pendingBytesMax, bytes);
    return promise;
  }

  /** Passes queued proposals to the core. */
  flush(): void {
    if (!this.#pending.queued) {
      return;
    }
    const batch = this.#pending.take();
    if (batch.length === 0) {
      return;
    }
    const { options, raw, record } = this.#engine;
    const { leaderId } = raw;
    if (leaderId !== undefined && leaderId !== record.identity.nodeId && options.forwardProposals) {
      this.#forward(batch);
      return;
    }
    try {
      this.#pending.place(batch, raw.propose(this.stamped(batch.map(({ proposal }) => proposal))));
    } catch (error) {
      if (!(error instanceof RaftError) || error.code === "RAFT_INVARIANT") {
        throw error;
      }
      this.#pending.refuse(batch, error);
    }
  }

  /**
   * Gives proposals the leader's time. Followers of releases before 0.6 forward their own time, and must keep it: they find their
   * entries by it after a change of the leader, and would otherwise propose them a second time.
   */
  stamped(proposals: readonly Proposal[]): Proposal[] {
    const nowMs = this.#engine.timestampMs();
    return proposals.map(({ data, timestampMs }) => ({ data, timestampMs: timestampMs || nowMs }));
  }

  /** Handles the leader's answer. */
  answered(requestId: number, outcome: ProposeOutcome): void {
    this.#pending.answered(requestId, outcome);
  }

  /** Handles an applied entry and its result. */
  applied(entry: Entry, result: Result | undefined): void {
    this.#pending.applied(entry, result);
  }

  /** Handles an installed snapshot. */
  skipped(to: LogPosition): void {
    this.#pending.skipped(to);
  }

  /** Rejects proposals at their timeout. */
  expire(): void {
    this.#pending.expire(this.#engine.ticks);
  }

  /** Rejects all proposals. */
  end(cause: unknown): void {
    this.#pending.end(cause);
  }

  /** Forwards proposals to the leader, in messages of a limited size. */
  #forward(batch: ReturnType<PendingProposals<Result>["take"]>): void {
    const { options, raw } = this.#engine;
    let from = 0;
    while (from < batch.length) {
      let bytes = 0;
      let to = from;
      do {
        bytes += batch[to]!.proposal.data.byteLength;
        to++;
      } while (to < batch.length && bytes + batch[to]!.proposal.data.byteLength <= options.maxMessageBytes);
      const some = batch.slice(from, to);
      const requestId = this.#engine.nextRequestId();
      raw.forwardProposals(
        requestId,
        some.map(({ proposal }) => proposal),
      );
      this.#pending.forward(requestId, raw.term, some);
      from = to;
    }
  }
}
