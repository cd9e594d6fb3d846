import { assertCommand, describeValue } from "../arguments.ts";
import type { Entry } from "../entry.ts";
import { RaftError } from "../errors.ts";
import type { FSM, FsmSnapshot } from "../fsm.ts";
import { CommandAttempts, commandAttempts } from "./command-attempts.ts";
import { parseResult, stringifyResult } from "./json-result.ts";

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
  /** Default: JSON with support for bigints. Other values that JSON cannot represent, such as a `Map`, need a codec. */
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
  /** Not applied: the client was forgotten, it skipped a command, or a later command of it has been applied. */
  | { readonly kind: "expired" }
  /** Not applied: the bytes are not a session command. This is a result rather than an error, which would stop every member. */
  | { readonly kind: "malformed" };

/** Numbers the commands of a client, so that each is applied once even if it is proposed several times. Propose one at a time. */
export class ClientSession {
  readonly clientId: string;
  /** The id under which the state machine knows the current session. */
  #id: Uint8Array;
  #restarts = 0;
  #serial = 0;
  #lastAttempts: CommandAttempts | undefined;

  /** @param clientId - never reused: take a random one for each run of a client. 1 to 255 bytes of UTF-8 */
  constructor(clientId: string) {
    this.#id = encoder.encode(clientId);
    const { length } = this.#id;
    if (length === 0 || length > 255) {
      throw new RangeError(`expected a client id of 1 to 255 bytes, got ${length}`);
    }
    this.clientId = clientId;
  }

  /**
   * Encodes the next command. Propose the same bytes until the outcome is known.
   *
   * If `RaftNode.propose` refuses the returned array, you may repeat it or continue with the next command. The session cannot
   * see the refusal of a copy, such as one sent to another process: repeat that command, or create a new session.
   */
  command(data: Uint8Array): Uint8Array {
    assertCommand(data);
    if (this.#lastAttempts?.isRefused) this.#restart();
    this.#serial++;
    const id = this.#id;
    const bytes = new Uint8Array(1 + 1 + id.length + 8 + data.length);
    const view = new DataView(bytes.buffer);
    view.setUint8(0, FORMAT);
    view.setUint8(1, id.length);
    bytes.set(id, 2);
    view.setBigUint64(2 + id.length, BigInt(this.#serial));
    bytes.set(data, 2 + id.length + 8);
    this.#lastAttempts = new CommandAttempts();
    commandAttempts.set(bytes, this.#lastAttempts);
    return bytes;
  }

  /**
   * Continues under a new id, because state machines accept no gap in the serial numbers. Reusing the refused command's number
   * would be unsafe: if the caller proposed that command again, one of the two would get the other's result.
   */
  #restart(): void {
    const id = encoder.encode(`${this.clientId}\0${++this.#restarts}`);
    if (id.length > 255) {
      throw new RangeError("the client id is too long to continue after a refusal: create a new session");
    }
    this.#id = id;
    this.#serial = 0;
  }
}

/**
 * Makes a state machine apply each command of a {@link ClientSession} exactly once (§8, thesis §6.3). A proposal
 * whose outcome is unknown can then be repeated.
 *
 * Sessions are part of the state, with its snapshots and hash. The first command of a client opens its session, so client ids
 * must not be reused: the first command of a forgotten client would be applied again.
 */
export function withSessions<Result>(
  fsm: FSM<Result>,
  options: SessionOptions<Result> = {},
): FSM<SessionResult<Result>> {
  return new SessionMachine(fsm, options.maxSessions ?? 4096, options.codec ?? json());
}

interface Session {
  serial: number;
  result: Uint8Array;
}

class SessionMachine<Result> implements FSM<SessionResult<Result>> {
  readonly hash?: () => string;
  readonly #fsm: FSM<Result>;
  readonly #maxSessions: number;
  readonly #codec: ResultCodec<Result>;
  /** The sessions in least recently used order. */
  #sessions = new Map<string, Session>();

  constructor(fsm: FSM<Result>, maxSessions: number, codec: ResultCodec<Result>) {
    if (!Number.isSafeInteger(maxSessions) || maxSessions < 1) {
      throw new RangeError(
        `expected maxSessions to be an integer of at least 1, got ${describeValue(maxSessions, "number")}`,
      );
    }
    this.#fsm = fsm;
    this.#maxSessions = maxSessions;
    this.#codec = codec;
    if (fsm.hash !== undefined) {
      this.hash = () => `${fsm.hash!()} ${this.#sessionsText()}`;
    }
  }

  async apply(entries: readonly Entry[]): Promise<readonly SessionResult<Result>[]> {
    const results: SessionResult<Result>[] = [];
    for (const entry of entries) {
      results.push(await this.#applyOne(entry));
    }
    return results;
  }

  async snapshot(): Promise<FsmSnapshot> {
    const header = encoder.encode(`${this.#sessionsText()}\n`);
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
    this.#sessions = new Map(
      (JSON.parse(header) as [string, number, string][]).map(([id, serial, result]) => [
        id,
        { serial, result: Buffer.from(result, "base64") },
      ]),
    );
  }

  async #applyOne(entry: Entry): Promise<SessionResult<Result>> {
    const command = decode(entry);
    if (command === undefined) {
      return { kind: "malformed" };
    }
    const { clientId, serial, data } = command;
    const session = this.#sessions.get(clientId);
    if (session === undefined ? serial !== 1 : serial < session.serial || serial > session.serial + 1) {
      return { kind: "expired" };
    }
    if (session?.serial === serial) {
      return { kind: "applied", result: this.#codec.decode(session.result), repeated: true };
    }
    const [result] = await this.#fsm.apply([{ ...entry, data }]);
    this.#sessions.delete(clientId);
    this.#sessions.set(clientId, { serial, result: this.#codec.encode(result as Result) });
    if (this.#sessions.size > this.#maxSessions) {
      this.#sessions.delete(this.#sessions.keys().next().value!);
    }
    return { kind: "applied", result: result as Result, repeated: false };
  }

  #sessionsText(): string {
    return JSON.stringify(
      [...this.#sessions].map(([id, { serial, result }]) => [
        id,
        serial,
        Buffer.from(result).toString("base64"),
      ]),
    );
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

  async *chunks(): AsyncIterable<Uint8Array> {
    yield this.#rest;
    for (let next = await this.#chunks.next(); !next.done; next = await this.#chunks.next()) {
      yield next.value;
    }
  }
}

function decode({ data }: Entry): { clientId: string; serial: number; data: Uint8Array } | undefined {
  const length = data[1] ?? 0;
  if (data[0] !== FORMAT || data.length < 2 + length + 8) {
    return undefined;
  }
  const view = new DataView(data.buffer, data.byteOffset, data.byteLength);
  return {
    clientId: decoder.decode(data.subarray(2, 2 + length)),
    serial: Number(view.getBigUint64(2 + length)),
    data: data.subarray(2 + length + 8),
  };
}

function json<Result>(): ResultCodec<Result> {
  return {
    encode: (result) => encoder.encode(stringifyResult(result)),
    decode: (bytes) => parseResult(decoder.decode(bytes)) as Result,
  };
}

const FORMAT = 1;
const NEW_LINE = 10;
const encoder = new TextEncoder();
const decoder = new TextDecoder();
