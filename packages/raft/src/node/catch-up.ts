import type { Status } from "../core/status.ts";
import type { NodeId } from "../entry.ts";
import { RaftError } from "../errors.ts";
import type { Clock } from "./clock.ts";
import type { RaftNodeOptions } from "./options.ts";

export interface CatchUpDeps extends Pick<RaftNodeOptions, "tickMs" | "proposalTimeoutMs"> {
  /** @throws if the node has stopped */
  readonly status: () => Status;
  readonly clock: Clock;
  readonly signal: AbortSignal | undefined;
}

/**
 * Waits until a learner responds, and has stored and applied every entry that was committed before the call. A learner acknowledges a
 * snapshot before it restores it, and the restore may still fail.
 *
 * @throws {RaftError} RAFT_NOT_LEADER, since only the leader knows that; RAFT_CHANGE_REFUSED after the timeout of a proposal
 */
export async function untilCaughtUp(id: NodeId, deps: CatchUpDeps): Promise<void> {
  const { status, clock, signal, tickMs, proposalTimeoutMs } = deps;
  const { committed } = status();
  for (let waitedMs = 0; ; waitedMs += tickMs) {
    signal?.throwIfAborted();
    const { role, leaderId, progress } = status();
    if (role !== "leader")
      throw new RaftError("RAFT_NOT_LEADER", `only the leader knows whether ${id} has caught up`, {
        leaderId,
      });
    const { match = 0, applied = 0, recentlyActive = false } = progress.find((one) => one.id === id) ?? {};
    if (match >= committed && applied >= committed && recentlyActive) return;
    if (waitedMs >= proposalTimeoutMs) {
      let cause = "does not respond";
      if (match < committed) cause = `has ${match} of ${committed} entries`;
      else if (applied < committed) cause = `has applied ${applied} of ${committed} entries`;
      throw new RaftError(
        "RAFT_CHANGE_REFUSED",
        `the learner ${id} ${cause}: check that it runs and can be reached, and promote it again`,
        { reason: "unsafe" },
      );
    }
    await new Promise<void>((resolve) => clock.setTimeout(resolve, tickMs));
  }
}
