import { describeValue } from "../arguments.ts";
import type { NodeId } from "../entry.ts";
import type { Random } from "../random.ts";

/** Options of a `RawNode`. Plain data except the random source. */
export interface RawNodeOptions {
  /** The id of this node. */
  readonly id: NodeId;

  /** Randomises election timeouts, so that servers do not start elections at the same time (§5.2). */
  readonly random: Random;

  /**
   * Ticks without a message of the leader before a follower starts an election; each timeout is random, from this to just below
   * twice this. Also the interval of the leader's quorum check, the duration of its lease, and the limit of a transfer. Default
   * 10. Must be above `heartbeatTicks`; below five times that, a few lost messages cause an election.
   */
  readonly electionTicks: number;

  /** Ticks between heartbeats. Default 1. */
  readonly heartbeatTicks: number;

  /**
   * Whether a server runs a pre-vote before it increments its term (thesis §9.6), so that one that returns from a partition does
   * not depose a working leader. Default true. May differ between members during a change.
   */
  readonly preVote: boolean;

  /**
   * Whether a leader steps down after `electionTicks` without a quorum, and a voter ignores candidates for as long after a
   * message of a leader (§6, thesis §6.2). Default true. Otherwise an isolated leader stays leader (its reads never return, but
   * are never stale), and removed servers cause elections.
   */
  readonly checkQuorum: boolean;

  /** The largest `data` of one proposal. Default 1 MiB; larger ones are refused with RAFT_PROPOSAL_TOO_LARGE. */
  readonly maxEntryBytes: number;

  /**
   * Bytes of entries per message. Default 1 MiB; a single larger entry is still sent. Larger messages delay heartbeats on a slow
   * link; smaller ones need more processor time.
   */
  readonly maxMessageBytes: number;

  /** Appends in flight to one follower. Default 256. */
  readonly maxInflightMessages: number;

  /**
   * Bytes of entries in flight to one follower. Default 8 MiB: enough for 1 Gbit/s at 60 ms round trip. Also limits the memory of
   * a follower with a hung disk.
   */
  readonly maxInflightBytes: number;

  /**
   * Bytes of uncommitted proposals on a leader. Default 64 MiB; further ones are refused with RAFT_OVERLOADED, since they would
   * fill the memory without a quorum.
   */
  readonly maxUncommittedBytes: number;

  /** Bytes of committed entries per call of the state machine. Default 1 MiB. Determines the duration of a call. */
  readonly maxApplyBytes: number;

  /** Bytes of durable entries in memory. Default 16 MiB. Followers that are further behind need reads of the disk. */
  readonly maxCachedBytes: number;

  /** Reads that wait for a confirmation on a leader. Default 65,536; further ones are refused with RAFT_OVERLOADED. */
  readonly maxPendingReads: number;

  /**
   * Entries that stay in the log before a snapshot's index. Default 10,240. A follower within them receives entries; one further
   * behind needs the snapshot, which costs much more.
   */
  readonly trailingEntries: number;
}

/** The defaults of a `RawNode`. */
export const rawNodeDefaults: Readonly<Omit<RawNodeOptions, "id" | "random">> = Object.freeze({
  electionTicks: 10,
  heartbeatTicks: 1,
  preVote: true,
  checkQuorum: true,
  maxEntryBytes: 1 << 20,
  maxMessageBytes: 1 << 20,
  maxInflightMessages: 256,
  maxInflightBytes: 8 << 20,
  maxUncommittedBytes: 64 << 20,
  maxApplyBytes: 1 << 20,
  maxCachedBytes: 16 << 20,
  maxPendingReads: 65_536,
  trailingEntries: 10_240,
});

/** Options; only the node's id and the random source are required. */
export type RawNodeOptionsInput = Pick<RawNodeOptions, "id" | "random"> &
  Partial<Omit<RawNodeOptions, "id" | "random">>;

/**
 * Fills in defaults and checks every field.
 *
 * @throws {TypeError} when a field has the wrong type
 * @throws {RangeError} when a number is out of its range
 */
export function resolveRawNodeOptions(input: RawNodeOptionsInput): RawNodeOptions {
  const options: RawNodeOptions = { ...rawNodeDefaults, ...input };
  const { id, electionTicks, heartbeatTicks } = options;
  if (typeof id !== "string" || id.length === 0 || id.length > 128) {
    throw new TypeError(`expected id to be 1 to 128 characters, got ${describeValue(id, "string")}`);
  }
  for (const name of ["preVote", "checkQuorum"] as const) {
    if (typeof options[name] !== "boolean") {
      throw new TypeError(`expected ${name} to be a boolean, got ${describeValue(options[name], "boolean")}`);
    }
  }
  for (const name of POSITIVE) {
    assertInteger(name, options[name], 1);
  }
  assertInteger("trailingEntries", options.trailingEntries, 0);
  assertInteger("maxCachedBytes", options.maxCachedBytes, 0);
  if (electionTicks <= heartbeatTicks) {
    throw new RangeError(
      `expected electionTicks above heartbeatTicks (${heartbeatTicks}), got ${electionTicks}`,
    );
  }
  return options;
}

const POSITIVE = [
  "electionTicks",
  "heartbeatTicks",
  "maxEntryBytes",
  "maxMessageBytes",
  "maxInflightMessages",
  "maxInflightBytes",
  "maxUncommittedBytes",
  "maxApplyBytes",
  "maxPendingReads",
] as const;

function assertInteger(name: string, value: number, min: number): void {
  if (!Number.isSafeInteger(value) || value < min) {
    throw new RangeError(
      `expected ${name} to be an integer of at least ${min}, got ${describeValue(value, "number")}`,
    );
  }
}
