import type { CallOptions, FSM } from "@mon/raft";

/** The outcome of a command. A refused command changes nothing. */
export type PartOutcome = { readonly ok: true } | { readonly ok: false; readonly reason: string };

/** A part of the state that has its own commands and state machine, and shares the Raft log and snapshots with the other parts. */
export interface ReplicatedPart<Machine extends FSM<PartOutcome>, Command, Change = never> {
  /** The unique id of this part. It is stored with each command and in snapshots, so it must never change or be reused. */
  readonly number: number;
  /**
   * The command version that introduced this part (see `commandVersion` of `@mon/cluster`). It may not be lower than that of the
   * previous part. Nothing of the part is written until all members support that version and have agreed on it.
   */
  readonly since: number;
  /**
   * Creates an empty state machine. Restoring a snapshot without chunks must empty it again, because such a snapshot predates the
   * part.
   *
   * @param changed - to be called after each change, with what has changed, or with undefined when all may have
   */
  create(changed: (change: Change | undefined) => void): Machine;
  /** Returns the bytes of a command. @throws {InvalidInputError} for a malformed one */
  encode(command: Command): Uint8Array;
}

/** A part that standalone brokers have too. */
export interface SharedPart<Machine extends FSM<PartOutcome>, State, Command, Change = never>
  extends ReplicatedPart<Machine, Command, Change> {
  stateOf(machine: Machine): State;
  /** Returns the state after a command, or throws why it is refused. Only a journal's part may change `state` in place. */
  apply(state: State, command: Command): State;
  /** Returns what subscribers are told about a command of the local log. */
  changeOf?(command: Command): Change;
  readonly file: PartFile<State>;
  readonly collections: readonly Collection<State, Command>[];
  /** What a broker that joins a cluster does with its file. An offered file waits for `monctl adopt`. */
  readonly onJoin: "adopt" | "offer" | "ignore";
}

/** The format of a part's file in the data directory. */
interface PartFile<State> {
  readonly name: string;
  /** Whether commands are appended to the file as lines. They must then never be refused. Otherwise each one replaces the file. */
  readonly isJournal?: true;
  /**
   * Names the content if it is unsafe to run without it. A broker that cannot read such a file does not start, and the file stays
   * after its adoption.
   */
  readonly essential?: string;
  encode(state: State): Iterable<string>;
  /** @param skipped - reports damage that leaves the rest readable @throws if nothing is readable */
  decode(text: string, skipped: (reason: string) => void): State;
}

/** The items of one kind in a part, such as the silences. Backups and adoption both copy them as a document. */
export interface Collection<State, Command> {
  /** The key in backups, and the word that users see. It never changes. */
  readonly name: string;
  /** Whether a restore adds the items with the samples, or only if it is asked for state or tokens. Without it, backups omit them. */
  readonly restoredWith?: "samples" | "state" | "tokens";
  /** Returns the document, or undefined if there are no items. */
  save(state: State, nowMs: number): string | undefined;
  /** Returns the commands that add the items of a document that a state lacks. @throws if they are malformed or cannot be added */
  additions(saved: string, state: State, context: AdditionContext<State>): Iterable<Addition<Command>>;
}

interface AdditionContext<State> {
  readonly nowMs: number;
  /** The broker and the state that an adoption copies from. It is undefined for a restore. */
  readonly origin?: { readonly nodeId: string; readonly state: State };
}

/** A command, and a description for operators of each item that it adds. */
export interface Addition<Command> {
  readonly command: Command;
  readonly items: readonly string[];
}

export type AnyPart = ReplicatedPart<FSM<PartOutcome>, never, unknown>;
export type AnySharedPart = SharedPart<FSM<PartOutcome>, unknown, unknown, unknown>;

/** Where a broker commits changes of the shared state: in the Raft log of its cluster, or in its own files. */
export interface SharedLog {
  open<Machine extends FSM<PartOutcome>, State, Command, Change>(
    part: SharedPart<Machine, State, Command, Change>,
  ): OpenPart<State, Command, Change>;
}

/** One broker's access to a part. */
export interface OpenPart<State, Command, Change = unknown> {
  /** This broker's copy, which may lag behind those of other members. Any change may replace the object. */
  readonly state: State;
  /** Whether the copy is being kept up to date. A member's is not during its start, or without a leader. */
  readonly isCurrent: boolean;
  /** Resolves when {@link state} includes all changes that were completed before the call. */
  catchUp(): Promise<void>;
  /** Resolves when the command is durable and applied to {@link state}. `answered` converts the errors for callers. */
  propose(command: Command, options?: CallOptions): Promise<void>;
  /** Calls a listener once the state is known, and after each change. Undefined means that anything may have changed. */
  subscribe(listener: (change: Change | undefined) => void): void;
}
