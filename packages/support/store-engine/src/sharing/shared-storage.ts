import type { Operation } from "../database/database.ts";
import type { JournalFile } from "../journal/journals.ts";

/** An entry of the log of changes. Ids are random, so a log that has lost its end and grown again has other ones. */
export interface LogCursor {
  readonly index: number;
  readonly id: string;
}

export interface LogEntry extends LogCursor {
  readonly text: string;
}

/** Why a log does not have an entry: it has lost it, or has dropped it as too old. */
export type LogBreak = "lost" | "dropped";

/** A change of records, with its entry for the log. */
export interface LogAppend {
  readonly memberId: string;
  /** The newest entry that the member knows. */
  readonly after: LogCursor;
  /** Numbers the member's batches. A batch needs the lock, and is refused after a later one. Other changes have no number. */
  readonly batch: number | undefined;
  readonly operations: readonly Operation[];
  readonly text: string;
}

export interface Heartbeat {
  readonly memberId: string;
  /** It is 1 to join, and then increases. A heartbeat that arrives after a later one changes nothing. */
  readonly serial: number;
  readonly state: string;
  /** `take` gives the lock to a waiting member first. `keep` also keeps this member's turn to get it. */
  readonly lock: "take" | "keep" | "free";
  /** The number of the member's last batch. */
  readonly batch: number;
}

/** The members of a store at one time. */
export interface StoredRoster {
  readonly members: ReadonlyMap<string, Pick<Heartbeat, "serial" | "state">>;
  /** The last states of those that have left or were expelled. */
  readonly former: ReadonlyMap<string, string>;
  readonly holderId: string | undefined;
  readonly isLockAwaited: boolean;
}

/** The bytes of one commit, and their position in the journal. */
export interface Commit {
  readonly position: number;
  readonly bytes: Uint8Array;
}

/** Reads a journal while it is written. */
export interface JournalTail {
  /** Returns further commits in order; undefined if the journal does not exist. Commits may be lost, or come twice. */
  next(): Promise<{ readonly commits: readonly Commit[]; readonly hasMore: boolean } | undefined>;
}

/** Durations in milliseconds. */
export interface SharingTimes {
  /** The interval of heartbeats, at which a process also reads what the others have written. */
  readonly followMs: number;
  /** A process without heartbeats for this long is expelled, and has to open the store again. */
  readonly silentMs: number;
  /** How long journals and segments are kept after they were replaced. It must exceed the lag of replicas. */
  readonly keptMs: number;
}

/** What the processes that share a store need beside its records, journals and blobs. Errors are `StoreError`s. */
export interface SharedStorage {
  readonly times: SharingTimes;
  /** Keeps the time of the last delete where it can be read while the log cannot. Undefined if there is no such place. */
  readonly notices: { post(deletedMs: number): Promise<void>; lastMs(): Promise<number> } | undefined;

  /** Returns the last entry of the log; undefined if there is no log. */
  lastEntry(): Promise<LogCursor | undefined>;
  /** Begins the log and writes the first records, unless another process has done so. */
  create(operations: readonly Operation[]): Promise<void>;
  /** Whether any journal or blob exists. It may be slow. */
  hasSamples(): Promise<boolean>;
  entriesAfter(cursor: LogCursor): Promise<{ entries: readonly LogEntry[]; hasMore: boolean } | LogBreak>;
  /** Changes records and appends to the log, atomically. It is `refused` without the membership or the lock. */
  append(append: LogAppend): Promise<LogCursor | LogBreak | "refused">;

  /** Changes nothing if the member has been expelled. */
  beat(heartbeat: Heartbeat): Promise<StoredRoster>;
  /** Ends a membership and frees its lock, unless the member has sent a heartbeat after the one with this serial. */
  expel(memberId: string, serial: number): Promise<void>;
  leave(memberId: string, state: string): Promise<void>;
  formerStates(): Promise<StoredRoster["former"]>;
  /** Deletes the states of former members. */
  forget(memberIds: readonly string[]): Promise<void>;

  /** Keeps a new journal, which otherwise disappears after a while. */
  keepJournal(name: string): Promise<void>;
  tailOf(name: string): JournalTail;
  /** Whether a journal that this process has acquired still has all its commits, and takes more. */
  isWritable(journal: JournalFile): Promise<boolean>;
  /** Makes all further commits to a journal fail. */
  seal(name: string): Promise<void>;
  removeJournal(name: string): Promise<void>;

  /** Whether all parts of a blob exist. */
  hasBlob(name: string, bytes: number): Promise<boolean>;
  /** Adds a blob to the list of blobs again, after that list has gone back. */
  relistBlob(name: string, bytes: number): Promise<void>;
}
