import { assertCommand, describeValue } from "../arguments.ts";
import type { LogIndex } from "../entry.ts";
import { CommandAttempts, commandAttempts } from "./command-attempts.ts";
import { encodeSessionCommand, idBytesMax, sessionIdOf } from "./session-command.ts";

/** Options of a {@link ClientSession}. */
export interface ClientSessionOptions {
  /**
   * Returns an index that a member has applied, as recent as possible: `() => node.status().applied`. It is called when a session
   * opens. Without it, the first command of a session that was evicted is applied again. See `enableSessionExpiry`.
   */
  readonly appliedIndex?: () => LogIndex;
}

/** Numbers the commands of a client, so that each is applied once even if it is proposed several times. Propose one at a time. */
export class ClientSession {
  readonly clientId: string;
  readonly #appliedIndex: (() => LogIndex) | undefined;
  /** The id under which the state machine knows the current session, from its first command on. */
  #id: Uint8Array | undefined;
  #restarts = 0;
  #serial = 0;
  #lastAttempts: CommandAttempts | undefined;

  /**
   * @param clientId - never reused: take a random one for each run of a client. 1 to 255 bytes of UTF-8, or to 200 with
   *   `appliedIndex`
   */
  constructor(clientId: string, { appliedIndex }: ClientSessionOptions = {}) {
    if (appliedIndex !== undefined && typeof appliedIndex !== "function") {
      throw new TypeError(`expected appliedIndex to be a function, got ${typeof appliedIndex}`);
    }
    const { length } = encoder.encode(clientId);
    const lengthMax = appliedIndex === undefined ? idBytesMax : 200;
    if (length === 0 || length > lengthMax) {
      throw new RangeError(`expected a client id of 1 to ${lengthMax} bytes, got ${length}`);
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
    const since = this.#appliedIndex?.();
    if (this.#appliedIndex !== undefined && !(Number.isSafeInteger(since) && since! >= 0)) {
      throw new RangeError(
        `expected appliedIndex to return a log index, got ${describeValue(since, "number")}`,
      );
    }
    const id = encoder.encode(sessionIdOf(this.clientId, this.#restarts, since));
    if (id.length > idBytesMax) {
      throw new RangeError("the client id is too long to continue after a refusal: create a new session");
    }
    this.#restarts++;
    return id;
  }
}

const encoder = new TextEncoder();
