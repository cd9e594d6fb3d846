import { assertOptionNames, describeValue } from "../arguments.ts";
import type { Entry, LogIndex } from "../entry.ts";
import { RaftError } from "../errors.ts";
import { type FSM, type FsmHistory, type FsmSnapshot, isOnDisk } from "../fsm.ts";
import { parseResult, stringifyResult, survivesJson } from "./json-result.ts";
import {
  decodeSessionCommand,
  enablesExpiry,
  expiryCommand,
  type SessionCommand,
  sinceOf,
} from "./session-command.ts";

/** Encodes results of a state machine, which are stored for repeated commands and in snapshots. */
export interface ResultCodec<Result> {
  encode(result: Result): Uint8Array;
  decode(bytes: Uint8Array): Result;
}

/** Options of {@link withSessions}. They have to be the same on each member, or state machines diverge. */
export interface SessionOptions<Result> {
  /**
   * Maximum number of sessions. Default 4,096. Above it, the least recently used session is evicted, and that client's
   * further commands get `expired`.
   */
  readonly maxSessions?: number;
  /** Default: JSON with support for bigints. Without a codec, the repeat of another result, such as a `Map`, is `unavailable`. */
  readonly codec?: ResultCodec<Result>;
}

/** The result of a command in a session. */
export type SessionResult<Result> =
  | {
      readonly kind: "applied";
      readonly result: Result;
      /** Whether the command had been applied before; then this is its first result. */
      readonly repeated: boolean;
    }
  /**
   * The command was applied before, but its result was not kept: JSON cannot hold it, which a `codec` solves, or the state machine is on
   * disk and has restarted since.
   */
  | { readonly kind: "unavailable" }
  /**
   * Not applied by this proposal: the session was evicted, skipped a command, or has applied a later one. An earlier proposal of the
   * command may have been applied.
   */
  | { readonly kind: "expired" }
  /** Not applied: the bytes are not a session command. This is a result rather than an error, which would stop every member. */
  | { readonly kind: "malformed" };

/**
 * Makes a state machine apply each command of a `ClientSession` exactly once (§8, thesis §6.3). A proposal
 * whose outcome is unknown can then be repeated.
 *
 * Sessions are part of the state, with its snapshots and hash. The first command of a client opens its session.
 */
export function withSessions<Result>(
  fsm: FSM<Result>,
  options: SessionOptions<Result> = {},
): FSM<SessionResult<Result>> {
  assertOptionNames("withSessions", options, ["maxSessions", "codec"]);
  return new SessionMachine(fsm, options.maxSessions ?? 4096, options.codec);
}

/** What was not kept of a result: that it was undefined, or some of its data. */
type Loss = "undefined" | "data";

type SessionRow = [id: string, serial: number, resultInBase64: string, loss?: Loss];

/** The first line of a snapshot. It is a list until expiry is enabled, and releases before 0.5 fail on the other form. */
type SessionsHeader = SessionRow[] | { readonly floor: LogIndex; readonly sessions: SessionRow[] };

/** The last command of a session. */
interface Session {
  readonly serial: number;
  /** Both are set when the batch of the command has been applied. */
  result: Uint8Array;
  loss: Loss | undefined;
}

/** What a batch does with an entry. */
type Decision =
  | { readonly kind: "expired" | "malformed" }
  | { readonly kind: "repeat"; readonly session: Session }
  | { readonly kind: "apply"; readonly session: Session; readonly entry: Entry };

class SessionMachine<Result> implements FSM<SessionResult<Result>> {
  readonly hash?: () => string;
  readonly appliedIndex?: () => LogIndex | Promise<LogIndex>;
  readonly #fsm: FSM<Result>;
  readonly #maxSessions: number;
  readonly #codec: ResultCodec<Result>;
  readonly #hasOwnCodec: boolean;
  /** The sessions in least recently used order. */
  #sessions = new Map<string, Session>();
  /**
   * Every evicted session has an index below this one in its id, so an unknown session with such an index may have been open before.
   * Undefined as long as the log has only commands of releases without expiry.
   */
  #floor: LogIndex | undefined;

  constructor(fsm: FSM<Result>, maxSessions: number, codec: ResultCodec<Result> | undefined) {
    if (!Number.isSafeInteger(maxSessions) || maxSessions < 1) {
      throw new RangeError(
        `expected maxSessions to be an integer of at least 1, got ${describeValue(maxSessions, "number")}`,
      );
    }
    if (isOnDisk(fsm) && fsm.recover !== undefined) {
      throw new TypeError(
        "withSessions cannot wrap a state machine that has recover: wrap them in the other order",
      );
    }
    this.#fsm = fsm;
    this.#maxSessions = maxSessions;
    this.#codec = codec ?? json();
    this.#hasOwnCodec = codec !== undefined;
    if (isOnDisk(fsm)) this.appliedIndex = () => fsm.appliedIndex!();
    if (fsm.hash !== undefined) {
      // Members of 0.5 record no losses, and must get the same hash. Members on disk may differ in the results that they have kept.
      const detail = isOnDisk(fsm) ? "serials" : "results";
      this.hash = () => `${fsm.hash!()} ${this.#sessionsText(detail)}`;
    }
  }

  async apply(entries: readonly Entry[]): Promise<readonly SessionResult<Result>[]> {
    const decisions = entries.map((entry) => this.#decide(entry));
    const applied = decisions.filter((decision) => decision.kind === "apply");
    const results = applied.length === 0 ? [] : await this.#fsm.apply(applied.map(({ entry }) => entry));
    let next = 0;
    return decisions.map((decision) => {
      if (decision.kind === "apply") return this.#keep(decision.session, results[next++] as Result);
      return decision.kind === "repeat" ? this.#repeat(decision.session) : decision;
    });
  }

  async snapshot(): Promise<FsmSnapshot> {
    const header = encoder.encode(`${this.#sessionsText("losses")}\n`);
    const inner = await this.#fsm.snapshot();
    return {
      async *chunks() {
        yield header;
        yield* inner.chunks();
      },
      release: () => inner.release?.(),
    };
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const rest = new HeaderReader(chunks);
    const header = await rest.header();
    await this.#fsm.restore(rest.chunks());
    this.#load(header);
  }

  /** Brings the sessions to the index of the state machine. The results of the commands after the snapshot are lost. */
  async recover({ snapshot, commands }: FsmHistory): Promise<void> {
    if (snapshot !== undefined) {
      const reader = new HeaderReader(snapshot);
      this.#load(await reader.header());
      await reader.close();
    }
    for await (const entries of commands) {
      for (const entry of entries) {
        const decision = this.#decide(entry);
        if (decision.kind === "apply") decision.session.loss = "data";
      }
    }
  }

  #load(header: string): void {
    const parsed = JSON.parse(header) as SessionsHeader;
    this.#floor = Array.isArray(parsed) ? undefined : parsed.floor;
    this.#sessions = new Map(
      (Array.isArray(parsed) ? parsed : parsed.sessions).map(([id, serial, result, loss]) => [
        id,
        { serial, result: Buffer.from(result, "base64"), loss },
      ]),
    );
  }

  /** Updates the sessions for an entry. No decision depends on a result, so the state machine can apply a whole batch afterwards. */
  #decide(entry: Entry): Decision {
    const command = decodeSessionCommand(entry.data);
    if (command === undefined ? Buffer.compare(entry.data, expiryCommand) === 0 : enablesExpiry(command.id)) {
      // Until the table is full, no session has been evicted.
      this.#floor ??= this.#sessions.size < this.#maxSessions ? 0 : entry.index;
    }
    if (command === undefined) return { kind: "malformed" };
    const { id, serial, data } = command;
    const session = this.#sessions.get(id);
    if (
      session === undefined
        ? !this.#opens(command, entry.index)
        : serial < session.serial || serial > session.serial + 1
    ) {
      return { kind: "expired" };
    }
    if (session?.serial === serial) return { kind: "repeat", session };
    const next = { serial, result: noBytes, loss: undefined };
    this.#sessions.delete(id);
    this.#sessions.set(id, next);
    if (this.#sessions.size > this.#maxSessions) this.#evictOldest(entry.index);
    return { kind: "apply", session: next, entry: { ...entry, data } };
  }

  #keep(session: Session, result: Result): SessionResult<Result> {
    session.result = this.#codec.encode(result);
    if (!this.#hasOwnCodec && !survivesJson(result))
      session.loss = result === undefined ? "undefined" : "data";
    return { kind: "applied", result, repeated: false };
  }

  #repeat({ result, loss }: Session): SessionResult<Result> {
    if (loss === "data") return { kind: "unavailable" };
    return {
      kind: "applied",
      result: loss === undefined ? this.#codec.decode(result) : (undefined as Result),
      repeated: true,
    };
  }

  #opens({ id, serial }: SessionCommand, index: LogIndex): boolean {
    const since = sinceOf(id);
    if (this.#floor === undefined || since === undefined) return serial === 1;
    return serial === 1 && since >= this.#floor && since < index;
  }

  #evictOldest(index: LogIndex): void {
    const id = this.#sessions.keys().next().value!;
    this.#sessions.delete(id);
    const since = sinceOf(id);
    // Before expiry was enabled, a session could open with an index of the future. The floor must not exclude all new sessions.
    if (this.#floor !== undefined && since !== undefined && since < index)
      this.#floor = Math.max(this.#floor, since + 1);
  }

  #sessionsText(detail: "serials" | "results" | "losses"): string {
    const sessions = [...this.#sessions].map(([id, { serial, result, loss }]): SessionRow => {
      const text = detail === "serials" ? "" : Buffer.from(result).toString("base64");
      return detail === "losses" && loss !== undefined ? [id, serial, text, loss] : [id, serial, text];
    });
    const header: SessionsHeader = this.#floor === undefined ? sessions : { floor: this.#floor, sessions };
    return JSON.stringify(header);
  }
}

/** Splits the first line off a stream of bytes. */
class HeaderReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  #rest: Uint8Array = new Uint8Array(0);

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.#chunks = chunks[Symbol.asyncIterator]();
  }

  async header(): Promise<string> {
    const read: Uint8Array[] = [];
    for (let next = await this.#chunks.next(); !next.done; next = await this.#chunks.next()) {
      const end = next.value.indexOf(NEW_LINE);
      if (end >= 0) {
        read.push(next.value.subarray(0, end));
        this.#rest = next.value.subarray(end + 1);
        return decoder.decode(Buffer.concat(read));
      }
      read.push(next.value);
    }
    throw new RaftError("RAFT_SNAPSHOT_CORRUPT", "the snapshot ends before its list of sessions");
  }

  async close(): Promise<void> {
    await this.#chunks.return?.();
  }

  async *chunks(): AsyncIterable<Uint8Array> {
    yield this.#rest;
    for (let next = await this.#chunks.next(); !next.done; next = await this.#chunks.next()) {
      yield next.value;
    }
  }
}

function json<Result>(): ResultCodec<Result> {
  return {
    encode: (result) => encoder.encode(stringifyResult(result)),
    decode: (bytes) => parseResult(decoder.decode(bytes)) as Result,
  };
}

const NEW_LINE = 10;
const noBytes = new Uint8Array(0);
const encoder = new TextEncoder();
const decoder = new TextDecoder();
