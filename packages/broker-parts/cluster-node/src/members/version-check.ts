import { setTimeout as delay } from "node:timers/promises";
import { Code, ConnectError } from "@connectrpc/connect";
import {
  ClusterRefusal,
  type ClusterState,
  isCompatible,
  type Member,
  type MemberFacts,
  nextAssumedUpgrade,
  outdatedMembers,
  softwareVersion,
  versionMismatch,
} from "@mon/cluster";
import { type CallOptions, RaftError } from "@mon/raft";
import type { Consensus } from "../agreement/consensus.ts";
import type { PeerClients } from "../peers/peer-clients.ts";

export interface VersionCheckDeps {
  /** What this broker reports of itself. */
  readonly facts: MemberFacts;
  readonly consensus: Pick<Consensus, "state" | "read" | "propose" | "raftStatus">;
  readonly clients: PeerClients;
  readonly addressOf: (nodeId: string) => string | undefined;
  /** Aborted when the broker stops. */
  readonly signal: AbortSignal;
}

/** A member that does not respond within this many milliseconds counts as stopped. */
const identifyTimeoutMs = 2_000;
/** How long a broker that has just started may need to record its version, in milliseconds. */
const recordingMs = 2_000;
/** The timeout for each read or update of the shared state, in milliseconds. */
const raftTimeoutMs = 3_000;

/**
 * Keeps brokers that run at the same time within one minor version of each other. The record of a member has the version that it
 * last ran, which says nothing about a stopped broker. So members with old records are asked what they run.
 */
export class VersionCheck {
  readonly #deps: VersionCheckDeps;

  constructor(deps: VersionCheckDeps) {
    this.#deps = deps;
  }

  /**
   * Calls `record`, which proposes the facts of `broker`, once the old records of stopped or upgraded members no longer refuse them.
   *
   * @throws {ClusterRefusal} CLUSTER_VERSION_MISMATCH if a running member is too old; RaftError or a timeout if it is worth retrying
   */
  async admit<Result>(broker: MemberFacts, record: () => Promise<Result>): Promise<Result> {
    const { consensus } = this.#deps;
    const checked = new Set([broker.nodeId]);
    for (;;) {
      const { state } = consensus;
      const outdated = outdatedMembers(state, broker.version).filter(({ nodeId }) => !checked.has(nodeId));
      if (outdated.length > 0) {
        await this.#assertNoneRuns(outdated, broker);
        for (const { nodeId } of outdated) checked.add(nodeId);
        continue;
      }
      // The broker's own record is no obstacle by itself.
      const member = checked.size > 1 ? nextAssumedUpgrade(state, broker.version) : undefined;
      try {
        if (member === undefined) return await record();
        await consensus.propose({ kind: "update", member, atMs: Date.now() }, this.#options());
      } catch (error) {
        if (!isOvertaken(error, state, consensus.state)) throw error;
      }
    }
  }

  async #assertNoneRuns(outdated: readonly Member[], broker: MemberFacts): Promise<void> {
    // Only with a leader can this broker tell stopped members from its own isolation.
    await this.#deps.consensus.read(this.#options());
    await Promise.all(
      outdated.map(async (member) => {
        const version = await this.#runningVersionOf(member);
        if (version !== undefined && !isCompatible(version, broker.version))
          throw versionMismatch(broker, { nodeId: member.nodeId, version });
      }),
    );
  }

  /** Returns undefined if the member is stopped. */
  async #runningVersionOf({ nodeId }: Member): Promise<string | undefined> {
    const { facts, consensus, signal } = this.#deps;
    if (nodeId === facts.nodeId) return facts.version;
    const reported = await this.#identify(nodeId);
    if (reported === undefined) {
      if (consensus.raftStatus()?.leaderId !== nodeId) return undefined;
      throw new RaftError("RAFT_TIMEOUT", `the leader ${nodeId} has not reported its version`);
    }
    if (reported !== "") return reported;
    // A release before 0.6.0 reports its version only in its record.
    await delay(recordingMs, undefined, { signal });
    const recorded = consensus.state.members.get(nodeId)?.version;
    return recorded && softwareVersion(recorded);
  }

  /** Returns the version that a member reports, which may be empty, or undefined if it does not respond. */
  async #identify(nodeId: string): Promise<string | undefined> {
    const { facts, clients, addressOf, signal } = this.#deps;
    const address = addressOf(nodeId);
    if (address === undefined) return undefined;
    const request = { nodeId: facts.nodeId, incarnation: facts.incarnation };
    try {
      const response = await clients.once(address, (client) =>
        client.identify(request, { timeoutMs: identifyTimeoutMs, signal }),
      );
      return response.nodeId === nodeId ? response.version : undefined;
    } catch (error) {
      signal.throwIfAborted();
      // A broker of the first release runs, but lacks this method.
      return ConnectError.from(error).code === Code.Unimplemented ? "" : undefined;
    }
  }

  #options(): CallOptions {
    return { signal: AbortSignal.any([this.#deps.signal, AbortSignal.timeout(raftTimeoutMs)]) };
  }
}

/** Whether a version was refused while other brokers changed the records, as they do when they start together. */
function isOvertaken(error: unknown, before: ClusterState, after: ClusterState): boolean {
  return error instanceof ClusterRefusal && error.code === "CLUSTER_VERSION_MISMATCH" && after !== before;
}

/** Whether {@link VersionCheck.admit} failed only because the cluster did not respond in time. */
export function isRetryable(error: unknown): error is Error {
  // Raft rejects a call whose signal has timed out with an AbortError, and gives the signal's reason as its cause.
  return error instanceof RaftError || (error instanceof Error && [error, error.cause].some(isTimeout));
}

function isTimeout(reason: unknown): boolean {
  return reason instanceof DOMException && reason.name === "TimeoutError";
}
