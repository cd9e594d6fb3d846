import { assertCommand, assertOptionNames, describeValue } from "../arguments.ts";
import type { LogIndex } from "../entry.ts";
import { CommandAttempts, commandAttempts } from "./command-attempts.ts";
import { encodeSessionCommand, sessionIdOf } from "./session-command.ts";

/** Options of a {@link ClientSession}. */
export interface ClientSessionOptions {
  /**
   * Returns an index that a member has applied, as recent as possible: `() => node.status().applied`. It is called when a session
   * opens, and lets the state machine tell a new session from one that it has evicted.
   */
  readonly appliedIndex: () => LogIndex;
}

/** Numbers the commands of a client, so that each is applied once even if it is proposed several times. Propose one at a time. */
export class ClientSession {
  readonly clientId: string;
  readonly #appliedIndex: () => LogIndex;
  /** The id under which the state machine knows the current session, from its first command on. */
  #id: Uint8Array | undefined;
  #restarts = 0;
  #serial = 0;
  #lastAttempts: CommandAttempts | undefined;

  /**
   * @param clientId - never reused: take a random one for each run of a client. 1 to 200 bytes of UTF-8
   * @throws {TypeError} without `appliedIndex`
   */
  constructor(clientId: string, options: ClientSessionOptions) {
    const appliedIndex = options?.appliedIndex;
    if (typeof appliedIndex !== "function") {
      throw new TypeError(
        `expected appliedIndex to be a function, got ${typeof appliedIndex}: pass { appliedIndex: () => node.status().applied }`,
      );
    }
    assertOptionNames("ClientSession", options, ["appliedIndex"]);
    const { length } = encoder.encode(clientId);
    if (length === 0 || length > clientIdBytesMax) {
      throw new RangeError(`expected a client id of 1 to ${clientIdBytesMax} bytes, got ${length}`);
    }
    this.clientId = clientId;
    this.#appliedIndex = appliedIndex;
  }

  /**
   * Encodes the next command. Propose the same bytes until the outcome is known.
   *
   * If `RaftNode.propose` refuses the returned array, you may repeat it or continue with the next command. The session cannot
   * see the refusal of a copy, such as one sent to another process: repeat that command, or create a new session.
   */
  command(data: Uint8Array): Uint8Array {
    assertCommand(data);
    // State machines accept no gap in the serial numbers, so a refusal needs a new id. Reusing the refused command's number would
    // be unsafe: if the caller proposed that command again, one of the two would get the other's result.
    if (this.#id === undefined || this.#lastAttempts?.isRefused) {
      this.#id = this.#nextId();
      this.#serial = 0;
    }
    const bytes = encodeSessionCommand(this.#id, ++this.#serial, data);
    this.#lastAttempts = new CommandAttempts();
    commandAttempts.set(bytes, this.#lastAttempts);
    return bytes;
  }

  #nextId(): Uint8Array {
    const since = this.#appliedIndex();
    if (!Number.isSafeInteger(since) || since < 0) {
      throw new RangeError(
        `expected appliedIndex to return a log index, got ${describeValue(since, "number")}`,
      );
    }
    return encoder.encode(sessionIdOf(this.clientId, this.#restarts++, since));
  }
}

/** A session's id has at most 255 bytes, and adds two numbers to the client's. */
const clientIdBytesMax = 200;
const encoder = new TextEncoder();
