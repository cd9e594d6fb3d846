import { describeValue } from "../arguments.ts";
import { type RawNodeOptions, rawNodeDefaults } from "../core/options.ts";

/** Options of a {@link RaftNode}. Times are rounded up to ticks of `tickMs`. */
export interface RaftNodeOptions
  extends Omit<RawNodeOptions, "id" | "random" | "electionTicks" | "heartbeatTicks"> {
  /**
   * Length of a tick. Default 100; the resolution of every other time here. A tick that is late, because the event loop was
   * blocked, counts as one tick, however late it is.
   */
  readonly tickMs: number;

  /**
   * See `RawNodeOptions.heartbeatTicks`. Default 100, so ten consecutive heartbeats must be lost to trigger an
   * election. At 500, two are enough, which happens several times an hour with 5 % message loss. In that case, set
   * `electionTimeoutMs` to 5,000.
   */
  readonly heartbeatMs: number;

  /** See `RawNodeOptions.electionTicks`: timeouts are random, from this to twice this. Default 1,000. */
  readonly electionTimeoutMs: number;

  /**
   * Whether a follower forwards proposals and changes to the leader. Default true; otherwise they fail with RAFT_NOT_LEADER.
   */
  readonly forwardProposals: boolean;

  /**
   * How long a leader may delay announcing a new commit index, to combine it with the next entries. Default 5; 0 sends it
   * at once. Without a delay, half the messages of a busy cluster are such announcements and their responses. The delay
   * does not affect safety. It makes the state machines of followers lag by this time, except on followers that have just
   * forwarded a proposal or requested a read.
   */
  readonly commitDelayMs: number;

  /**
   * The timeout of a proposal or a change. Default 10,000. Then its promise is rejected with RAFT_OUTCOME_UNKNOWN; it may still
   * be applied.
   */
  readonly proposalTimeoutMs: number;

  /** The timeout of a read. Default 5,000; then it fails with RAFT_TIMEOUT, and can be repeated safely. */
  readonly readTimeoutMs: number;

  /** Limit on pending proposals. Default 16,384. Further ones fail with RAFT_OVERLOADED. */
  readonly maxPendingProposals: number;

  /** Limit on the bytes of pending proposals. Default 64 MiB. Further ones fail with RAFT_OVERLOADED. */
  readonly maxPendingBytes: number;

  /** Limit on queued incoming messages. Default 8,192. Further ones are dropped, which Raft treats like packet loss. */
  readonly maxInboxMessages: number;

  /**
   * The timeout of an append to the log. Default 10,000. A node whose disk takes longer stops, as with a failed disk: a leader
   * that cannot write blocks the whole cluster.
   */
  readonly appendTimeoutMs: number;

  /**
   * A fixed number of entries between two snapshots; with 0, only {@link RaftNode.snapshot} takes them. By default a node waits for
   * `snapshotMinEntries` or 64 MiB of entries, and until they have a half to three quarters of the size of its last snapshot.
   */
  readonly snapshotEveryEntries: number | undefined;

  /** The number of entries between two snapshots of a small state, unless `snapshotEveryEntries` is set. Default 8,192. */
  readonly snapshotMinEntries: number;

  /**
   * How often members compare hashes of their state machines, in entries. Default 1,024; 0 for never. Each comparison costs a
   * call of {@link FSM.hash}.
   */
  readonly hashEveryEntries: number;
}

export const raftNodeDefaults: Readonly<RaftNodeOptions> = Object.freeze({
  preVote: rawNodeDefaults.preVote,
  checkQuorum: rawNodeDefaults.checkQuorum,
  maxEntryBytes: rawNodeDefaults.maxEntryBytes,
  maxMessageBytes: rawNodeDefaults.maxMessageBytes,
  maxInflightMessages: rawNodeDefaults.maxInflightMessages,
  maxInflightBytes: rawNodeDefaults.maxInflightBytes,
  maxUncommittedBytes: rawNodeDefaults.maxUncommittedBytes,
  maxApplyBytes: rawNodeDefaults.maxApplyBytes,
  maxCachedBytes: rawNodeDefaults.maxCachedBytes,
  maxPendingReads: rawNodeDefaults.maxPendingReads,
  trailingEntries: rawNodeDefaults.trailingEntries,
  tickMs: 100,
  heartbeatMs: 100,
  electionTimeoutMs: 1000,
  forwardProposals: true,
  commitDelayMs: 5,
  proposalTimeoutMs: 10_000,
  readTimeoutMs: 5000,
  maxPendingProposals: 16_384,
  maxPendingBytes: 64 << 20,
  maxInboxMessages: 8192,
  appendTimeoutMs: 10_000,
  snapshotEveryEntries: undefined,
  snapshotMinEntries: 8192,
  hashEveryEntries: 1024,
});

/**
 * Adds defaults, and validates all fields except the core's limits.
 *
 * @throws {TypeError} when a field has the wrong type
 * @throws {RangeError} when a number is out of its range
 */
export function resolveRaftNodeOptions(input: Partial<RaftNodeOptions>): RaftNodeOptions {
  const options: RaftNodeOptions = { ...raftNodeDefaults, ...input };
  for (const name of ["forwardProposals", "preVote", "checkQuorum"] as const) {
    if (typeof options[name] !== "boolean") {
      throw new TypeError(`expected ${name} to be a boolean, got ${describeValue(options[name], "boolean")}`);
    }
  }
  for (const name of POSITIVE) {
    if (!Number.isSafeInteger(options[name]) || options[name] < 1) {
      throw new RangeError(
        `expected ${name} to be an integer of at least 1, got ${describeValue(options[name], "number")}`,
      );
    }
  }
  for (const name of ["commitDelayMs", "snapshotEveryEntries", "hashEveryEntries"] as const) {
    const value = options[name];
    if (name === "snapshotEveryEntries" && value === undefined) continue;
    if (!Number.isSafeInteger(value) || value! < 0) {
      throw new RangeError(
        `expected ${name} to be an integer of at least 0, got ${describeValue(options[name], "number")}`,
      );
    }
  }
  const { electionTimeoutMs, heartbeatMs, tickMs } = options;
  if (heartbeatMs < tickMs || electionTimeoutMs <= heartbeatMs) {
    throw new RangeError(
      `expected tickMs ≤ heartbeatMs < electionTimeoutMs, got ${tickMs}, ${heartbeatMs} and ${electionTimeoutMs}`,
    );
  }
  return options;
}

/** A time in ticks, rounded up. */
export function ticksOf(ms: number, { tickMs }: Pick<RaftNodeOptions, "tickMs">): number {
  return Math.ceil(ms / tickMs);
}

const POSITIVE = [
  "tickMs",
  "heartbeatMs",
  "electionTimeoutMs",
  "proposalTimeoutMs",
  "readTimeoutMs",
  "maxPendingProposals",
  "maxPendingBytes",
  "maxInboxMessages",
  "appendTimeoutMs",
  "snapshotMinEntries",
] as const;
