import type { ServerAddress } from "../wire/link.ts";
import type { Reply } from "../wire/reply.ts";
import type { Copies } from "./copies.ts";
import type { ServerFacts } from "./facts.ts";
import type { ServerError } from "./server-error.ts";

/** The number of hash slots. In a deployment that is not a cluster, the single primary owns all of them. */
export const slotCount = 16_384;

/**
 * Commands on keys of one slot, which are sent together and in order on one link.
 *
 * Commands must be idempotent, because they are resent after a lost connection. A command must not depend on earlier ones of its batch,
 * because a redirected command runs after those that the first server accepted. Transactions are not supported.
 */
export interface SlotBatch {
  readonly slot: number;
  /** Encoded commands, possibly a view of a larger buffer. They must not be modified until the promise has settled. */
  readonly commands: Uint8Array;
  /** The number of commands; at least 1. */
  readonly count: number;
  /** The number of servers, primary included, that must have the write. Default 1, which does not wait for replicas. */
  readonly copies?: Copies;
  /** Set when the caller copies what it keeps of the replies. They may then be views of a receive buffer, which saves an allocation each. */
  readonly isTransient?: boolean;
  /** Set when the caller can do without a command whose keys are on two servers, because their slot is moving. It gets TRYAGAIN as a reply. */
  readonly acceptsSplit?: boolean;
  /** Set when the keys nearly always exist. In a cluster, a missing one is then looked for even if its slot is not known to be moving. */
  readonly expectsKeys?: boolean;
  /** Set when the commands have no keys, so that the slot only selects a primary. They are sent even if the slot is stranded. */
  readonly isKeyless?: boolean;
}

/** The result of a batch that was executed. */
export interface SlotAnswer {
  /**
   * One reply for each command, in order. Error replies here are caused by the commands
   * themselves (WRONGTYPE, an error in a script). An error about the server's state fails the whole batch instead.
   */
  readonly replies: readonly Reply[];
  /** The number of servers that have the write. It is at least the batch's `copies`, and 1 if the batch did not wait. */
  readonly copies: number;
  readonly error?: undefined;
}

/** The result of a batch, or its error. */
export type SlotOutcome = SlotAnswer | { readonly error: ServerError };

/** Read-only commands on keys of one slot. */
export type ReadBatch = Omit<SlotBatch, "copies">;

/** The result of a read batch. */
export interface ReadAnswer {
  readonly replies: readonly Reply[];
  /** An upper bound on the staleness of the data, in milliseconds: 0 from a primary, and the replication lag from a replica. */
  readonly ageMs: number;
  /** The replica that answered; absent when it was the primary. */
  readonly replica?: string;
  readonly error?: undefined;
}

/** The result of a read batch, or its error. */
export type ReadOutcome = ReadAnswer | { readonly error: ServerError };

/** A server that takes writes for some slots. */
export interface Primary {
  readonly address: ServerAddress;
  /** `host:port`. */
  readonly name: string;
  /** Its slots as ranges, both ends included, in order. */
  readonly slots: readonly (readonly [first: number, last: number])[];
  /** A hash tag, without braces, that maps to one of its slots. A key with this tag is stored on this server. */
  readonly tag: string;
}

/** From where to read. */
export interface ReadOptions extends CallOptions {
  readonly from?: "primary" | "replica";
  /** The name of the replica to try first. Without it, replicas are used in round-robin order. */
  readonly prefer?: string | undefined;
  /** Replicas that have not responded for this many milliseconds are skipped. By default none is. */
  readonly silentMsMax?: number;
}

export interface CallOptions {
  /** Aborts the wait. Commands that were already sent may still be executed. */
  readonly signal?: AbortSignal;
}

/** The state of a breaker: `open` refuses, `half-open` lets one attempt through. */
export type BreakerState = "closed" | "open" | "half-open";

/** Statistics of the connections to one server. */
export interface ServerUse {
  readonly name: string;
  /** Whether these connections carry {@link Servers.send} or reads. A primary has separate connections for each. */
  readonly purpose: "write" | "read";
  readonly breaker: BreakerState;
  /** The number of open connections, out of `connectionsMax`. */
  readonly connections: number;
  readonly connectionsMax: number;
  /** The error of a connection that is not open; undefined if all are open. */
  readonly failure: string | undefined;
  /** Bytes of commands sent and not answered. */
  readonly inFlightBytes: number;
  readonly inFlightBytesMax: number;
  /** Counters since the start: connections opened, connections that broke or failed to open, and requests refused unsent. */
  readonly opened: number;
  readonly broken: number;
  readonly refused: number;
}

/** Events of the servers. */
export interface ServersEvents {
  /** The link or the primary of some slots has been replaced. */
  readonly changed: [];
}

/**
 * The connections to one Redis deployment. It tracks which server owns each slot, keeps links to the servers open, and handles
 * redirections and errors. `openServers` creates it.
 */
export interface Servers extends AsyncDisposable {
  readonly deployment: "standalone" | "sentinel" | "cluster";

  /**
   * Sends each batch to the primary of its slot, with one socket write for each link, and returns the outcomes in order. It never
   * rejects. It follows MOVED, ASK and TRYAGAIN up to a limit, and loads scripts that a server lacks.
   *
   * If there is no open link, or too many bytes are in flight, a batch fails immediately instead of being queued. The caller must
   * wait for the error's `retryDelayMs` before it retries, or it will spin.
   */
  send(batches: readonly SlotBatch[], options?: CallOptions): Promise<readonly SlotOutcome[]>;

  /** Like {@link send}, for read-only batches. A read from replicas falls back to the primary if no replica responds. */
  read(batches: readonly ReadBatch[], options?: ReadOptions): Promise<readonly ReadOutcome[]>;

  /** Whether there is an open link for writes to a slot, and the slot is not stranded. */
  isConnected(slot: number): boolean;

  /** Returns the current primaries, ordered by their first slots. */
  primaries(): readonly Primary[];

  /** Returns the facts of the primaries, as of the last refresh. */
  facts(): readonly ServerFacts[];
  /**
   * How far the servers' clock is ahead of the local clock, in milliseconds, as of the last {@link facts}. It is negative if the
   * servers are behind, and undefined while unknown. With several primaries, it is the median by magnitude.
   */
  readonly clockSkewMs: number | undefined;
  /** Why the current primary cannot be found or used, as when the sentinels have promoted a server that refuses the user. */
  readonly topologyRefusal: string | undefined;
  /** The slots that are refused because an interrupted reshard has made some of their keys unreachable, each with that reason. */
  readonly strandedSlots: ReadonlyMap<number, string>;
  /**
   * Reads the {@link facts} from the primaries again.
   *
   * @throws {ServerError} if no primary responds
   */
  refreshFacts(): Promise<readonly ServerFacts[]>;

  /** Returns the connection statistics of every known server. */
  use(): readonly ServerUse[];

  on(event: keyof ServersEvents, listener: () => void): this;
  off(event: keyof ServersEvents, listener: () => void): this;

  /** Closes all connections. Unanswered batches fail with `isInDoubt`. Idempotent. */
  close(): Promise<void>;
}

/** The state of the servers that both layouts expose, for status and metrics. */
export interface ServersStatus
  extends Pick<
    Servers,
    "deployment" | "facts" | "clockSkewMs" | "topologyRefusal" | "strandedSlots" | "use"
  > {
  primaries(): readonly Primary[];
  on(event: keyof ServersEvents, listener: () => void): unknown;
  off(event: keyof ServersEvents, listener: () => void): unknown;
}
