import { createConnection, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { CommandWriter } from "./command-writer.ts";
import { reasonOf } from "./reason.ts";
import { type Reply, ReplyError } from "./reply.ts";
import { ReplyParser } from "./reply-parser.ts";
import { type TlsOptions, tlsOptionsTo } from "./tls-options.ts";

/** Where a server listens. */
export interface ServerAddress {
  readonly host: string;
  readonly port: number;
}

/** The credentials and settings of a connection. */
export interface LinkOptions {
  /** The ACL user. Without it, `password` is the server's `requirepass`. */
  readonly username?: string;
  readonly password?: string;
  /** The database number. Default 0. */
  readonly database?: number;
  /** Enables TLS. */
  readonly tls?: TlsOptions;
  /** Whether to send READONLY, which makes a replica in a cluster serve reads. */
  readonly isReadOnly?: boolean;
  /** The connection name that CLIENT LIST shows, without spaces. */
  readonly name: string;
  /** How long connecting and logging in may take together. */
  readonly connectTimeoutMs: number;
  /**
   * How long a server may send nothing while a reply is pending. A timeout closes the link, because replies are matched to
   * commands only by their order.
   */
  readonly replyTimeoutMs: number;
  /** Maximum size of a bulk string in a reply. */
  readonly bulkBytesMax: number;
}

/** Why a link ended. Commands that were sent but not answered are in doubt: the server may have executed them. */
export type LinkErrorCode =
  /** The server could not be reached, or closed the connection. */
  | "LINK_CLOSED"
  /** The server did not respond in time. */
  | "LINK_TIMEOUT"
  /** The server rejected the password, or the user is not allowed to connect. */
  | "LINK_REFUSED";

/** The error with which a link ended. */
export class LinkError extends Error {
  override readonly name = "LinkError";
  readonly code: LinkErrorCode;
  /** The message without the server's address. */
  readonly reason: string;

  constructor(
    code: LinkErrorCode,
    { host, port }: ServerAddress,
    reason: string,
    options?: { cause?: unknown },
  ) {
    super(`redis at ${host}:${port}: ${reason}`, options);
    this.code = code;
    this.reason = reason;
  }
}

/** A batch that has been sent and is waiting for its replies. */
interface PendingBatch {
  readonly replies: Reply[];
  readonly count: number;
  readonly isTransient: boolean;
  readonly sentAtMs: number;
  readonly resolve: (replies: readonly Reply[]) => void;
  readonly reject: (error: LinkError) => void;
}

/**
 * The user name for AUTH when only a password is configured. A server without a password rejects `AUTH password` but accepts
 * `AUTH default password`, so operators can configure clients first and then set the password on a running server.
 */
export const defaultUser = "default";

/** Maximum number of elements in an array reply. No command of this package returns that many. */
const elementsMax = 10_000_000;

/** Idle time in milliseconds before TCP keep-alive probes start. Firewalls drop connections that are idle for minutes. */
const keepAliveInitialDelay = 30_000;

/** Errors that a server returns to every command for a while; they do not mean that the login failed. */
const transientErrors: ReadonlySet<string> = new Set(["LOADING", "BUSY", "MASTERDOWN"]);

/** Errors with which a server refuses a connection, whatever its first command is. */
const connectionRefusals = /^(?:NOAUTH|DENIED|ERR max number of clients)/;

/**
 * One connection to one server. A link never reconnects, so code that depends on earlier commands of the connection (R10) only
 * has to check that the link is the same.
 *
 * Batches are pipelined: each is written whole, and replies arrive in order. The caller limits how many are in flight.
 */
export class Link {
  readonly address: ServerAddress;
  /** Resolves when the link has ended. It never rejects. */
  readonly ended: Promise<LinkError>;
  readonly #socket: Socket;
  readonly #options: LinkOptions;
  readonly #parser: ReplyParser;
  readonly #pending: PendingBatch[] = [];
  #head = 0;
  #end: LinkError | undefined;
  #resolveEnded: (error: LinkError) => void = () => {};
  #timer: NodeJS.Timeout | undefined;
  /** When data last arrived from the server. */
  #receivedAtMs = 0;

  private constructor(socket: Socket, address: ServerAddress, options: LinkOptions) {
    this.#socket = socket;
    this.address = address;
    this.#options = options;
    this.#parser = new ReplyParser(
      { bulkBytesMax: options.bulkBytesMax, elementsMax },
      () => this.#pending[this.#head]?.isTransient === true,
    );
    this.ended = new Promise((resolve) => {
      this.#resolveEnded = resolve;
    });
    socket.on("data", (piece: Buffer) => this.#read(piece));
    socket.once("error", (cause) => this.#fail("LINK_CLOSED", reasonOf(cause), cause));
    socket.once("close", () => this.#fail("LINK_CLOSED", "the server closed the connection"));
  }

  /**
   * Connects and authenticates.
   *
   * @throws {LinkError} with any of its codes
   * @throws the signal's reason if the signal aborts first
   */
  static async open(address: ServerAddress, options: LinkOptions, signal?: AbortSignal): Promise<Link> {
    signal?.throwIfAborted();
    const { host, port } = address;
    const socket =
      options.tls === undefined
        ? createConnection({ host, port, noDelay: true, keepAlive: true, keepAliveInitialDelay })
        : connectTls({ host, port, ...tlsOptionsTo(host, options.tls) })
            .setNoDelay(true)
            .setKeepAlive(true, keepAliveInitialDelay);
    const link = new Link(socket, address, options);
    const timer = setTimeout(() => {
      link.#fail("LINK_TIMEOUT", `no connection within ${options.connectTimeoutMs} ms`);
    }, options.connectTimeoutMs);
    const abort = (): void => link.close();
    signal?.addEventListener("abort", abort, { once: true });
    try {
      await link.#logIn();
      return link;
    } catch (error) {
      link.close();
      signal?.throwIfAborted();
      throw error;
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
    }
  }

  get isOpen(): boolean {
    return this.#end === undefined;
  }

  /**
   * Sends encoded commands and resolves with their replies, in order. Error replies are returned, not thrown.
   *
   * @param commands - must not be modified until the promise has settled
   * @param count - the number of commands, at least 1
   * @param isTransient - whether the caller soon drops the replies, which may then be views of a larger buffer
   * @throws {LinkError} LINK_CLOSED or LINK_TIMEOUT; the commands may or may not have been executed
   */
  send(commands: Uint8Array, count: number, isTransient = false): Promise<readonly Reply[]> {
    if (this.#end !== undefined) return Promise.reject(this.#end);
    return new Promise((resolve, reject) => {
      this.#pending.push({ replies: [], count, isTransient, sentAtMs: performance.now(), resolve, reject });
      this.#socket.write(commands);
      this.#timer ??= this.#watch(this.#options.replyTimeoutMs);
    });
  }

  /** Closes the connection. The outcome of unanswered commands is unknown. Idempotent. */
  close(reason = "the client closed the connection"): void {
    this.#fail("LINK_CLOSED", reason);
  }

  async #logIn(): Promise<void> {
    const { username, password, database = 0, isReadOnly = false, name } = this.#options;
    const writer = new CommandWriter();
    if (username !== undefined || password !== undefined)
      writer
        .begin(3)
        .text("AUTH")
        .bytes(Buffer.from(username ?? defaultUser))
        // A `nopass` user accepts any password, including an empty one.
        .bytes(Buffer.from(password ?? ""));
    if (database !== 0) writer.begin(2).text("SELECT").integer(database);
    if (isReadOnly) writer.begin(1).text("READONLY");
    writer.begin(3).text("CLIENT").text("SETNAME").text(name);
    const count = writer.commands;
    const replies = await this.send(writer.take(), count);
    for (const [i, reply] of replies.entries()) {
      if (!(reply instanceof ReplyError)) continue;
      const isTransientError = transientErrors.has(reply.code);
      // The name is optional, and some managed services block CLIENT. Its reply only shows whether the server accepts the connection.
      if (i === count - 1 && !connectionRefusals.test(reply.message)) continue;
      throw new LinkError(isTransientError ? "LINK_CLOSED" : "LINK_REFUSED", this.address, reply.message);
    }
  }

  #read(piece: Buffer): void {
    this.#receivedAtMs = performance.now();
    try {
      this.#parser.push(piece, (reply) => this.#take(reply));
    } catch (cause) {
      this.#fail("LINK_CLOSED", reasonOf(cause), cause);
    }
  }

  #take(reply: Reply): void {
    const batch = this.#pending[this.#head];
    if (batch === undefined) {
      this.#fail("LINK_CLOSED", "the server sent an unsolicited reply");
      return;
    }
    batch.replies.push(reply);
    if (batch.replies.length < batch.count) return;
    this.#head++;
    if (this.#head === this.#pending.length) {
      this.#pending.length = 0;
      this.#head = 0;
    } else if (this.#head === 64) {
      this.#pending.splice(0, 64);
      this.#head = 0;
    }
    batch.resolve(batch.replies);
  }

  #watch(afterMs: number): NodeJS.Timeout {
    // The timer does not keep the process alive; the socket does while replies are due. After a stall, replies that have arrived are
    // read first.
    return setTimeout(() => setImmediate(() => this.#checkTime()), afterMs).unref();
  }

  #checkTime(): void {
    const { replyTimeoutMs } = this.#options;
    const oldest = this.#pending[this.#head];
    this.#timer = undefined;
    if (oldest === undefined) return;
    const leftMs = Math.max(oldest.sentAtMs, this.#receivedAtMs) + replyTimeoutMs - performance.now();
    if (leftMs > 0) this.#timer = this.#watch(Math.ceil(leftMs));
    else this.#fail("LINK_TIMEOUT", `no reply within ${replyTimeoutMs} ms`);
  }

  #fail(code: LinkErrorCode, reason: string, cause?: unknown): void {
    if (this.#end !== undefined) return;
    // A server with too many clients answers the first command with an error, and closes the connection.
    const said = this.#pending[this.#head]?.replies.find((reply) => reply instanceof ReplyError);
    const last = said === undefined ? "" : `; its last error was: ${said.message}`;
    const error = new LinkError(code, this.address, `${reason}${last}`, { cause });
    this.#end = error;
    clearTimeout(this.#timer);
    this.#socket.destroy();
    for (const { reject } of this.#pending.splice(this.#head)) reject(error);
    this.#resolveEnded(error);
  }
}
