import { RaftError, type RaftErrorCode } from "../errors.ts";

/** The errors after which a proposal is never applied. */
const refusals: ReadonlySet<RaftErrorCode> = new Set<RaftErrorCode>([
  "RAFT_FENCED",
  "RAFT_NOT_LEADER",
  "RAFT_NOT_MEMBER",
  "RAFT_OVERLOADED",
  "RAFT_PROPOSAL_LOST",
  "RAFT_PROPOSAL_TOO_LARGE",
  "RAFT_STOPPED",
  "RAFT_TRANSFER_IN_PROGRESS",
]);

/** Records the proposals of one session command on the nodes of this process. */
export class CommandAttempts {
  /** The number of proposals that were applied, or may still be. */
  #unrefused = 0;
  #hasRefusal = false;

  /** Whether the command was proposed, and every proposal was refused. */
  get isRefused(): boolean {
    return this.#hasRefusal && this.#unrefused === 0;
  }

  started(): void {
    this.#unrefused++;
  }

  failed(error: unknown): void {
    if (!(error instanceof RaftError && refusals.has(error.code))) return;
    this.#unrefused--;
    // After a redirect, the caller sends the command to the leader, which may be in another process.
    this.#hasRefusal ||= error.code !== "RAFT_NOT_LEADER" || error.leaderId === undefined;
  }
}

/** Connects `ClientSession.command` with `RaftNode.propose`, which gets only the command's bytes. */
export const commandAttempts: WeakMap<Uint8Array, CommandAttempts> = new WeakMap();
