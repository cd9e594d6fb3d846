import {
  constants,
  type Http2Server,
  type Http2Session,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from "node:http2";
import { Server, type Socket } from "node:net";
import { AddressLimit } from "./address-limit.ts";

/** Limits on connections and what they may do (R31). Times in milliseconds. */
export interface SessionLimits {
  /** Connections from one address. */
  readonly connectionsPerAddressMax: number;
  /** How often a connection is pinged. */
  readonly pingIntervalMs: number;
  /** How long an answer to a ping may take before the connection is closed. */
  readonly pingTimeoutMs: number;
  /** How long a connection may be without a stream. */
  readonly idleMs: number;
  /** The maximum age of a connection, plus or minus a tenth. Then the peer gets a GOAWAY. */
  readonly ageMs: number;
  /** How long the streams of a connection may go on after the GOAWAY. */
  readonly ageGraceMs: number;
  /** How long a peer may keep its side of a closed connection open. The socket is destroyed after one to two times this. */
  readonly lingerMs: number;
  /** Streams that may end abnormally within ten seconds. */
  readonly resetsMax: number;
  /**
   * The bytes that cancelled streams may leave unsent before the peer gets a GOAWAY. Node keeps counting them against
   * `maxSessionMemory`, and refuses every stream once that is reached. By default there is no limit.
   */
  readonly unsentBytesMax?: number;
}

/** The default limits (R31). Well-behaved clients never reach `resetsMax`. */
export const sessionLimits: Omit<SessionLimits, "connectionsPerAddressMax"> = {
  pingIntervalMs: 20_000,
  pingTimeoutMs: 10_000,
  idleMs: 10_000,
  ageMs: 3_600_000,
  ageGraceMs: 300_000,
  lingerMs: 500,
  resetsMax: 200,
};

const resetWindowMs = 10_000;
/** How long a peer may take to confirm a GOAWAY, in milliseconds. An idle peer may close the connection without that. */
const noticeMsMax = 500;
/** The highest stream id. A first GOAWAY with this id refuses none of the calls in flight. */
const streamIdMax = 2 ** 31 - 1;

/** Closes sessions of an HTTP/2 server that are too many, unresponsive, idle, old or abusive. */
export class SessionGuard {
  readonly #limits: SessionLimits;
  readonly #random: () => number;
  readonly #addresses: AddressLimit;
  readonly #sockets = new Map<string, Socket>();
  /** The open sessions, each with its remote address and port. */
  readonly #sessions = new Map<ServerHttp2Session, string>();
  readonly #retirements = new WeakMap<ServerHttp2Session, () => void>();
  #isClosing = false;
  /** Closes connections that peers keep open after the session has ended. Set while there are sessions. */
  #sweep: NodeJS.Timeout | undefined;
  #ended: ReadonlySet<ServerHttp2Session> = new Set();

  /** @param random - a number from 0 to 1, to spread maximum ages */
  constructor(limits: SessionLimits, random: () => number) {
    this.#limits = limits;
    this.#random = random;
    this.#addresses = new AddressLimit(limits.connectionsPerAddressMax);
  }

  get sessions(): number {
    return this.#sessions.size;
  }

  guard(server: Http2Server): void {
    server.on("connection", (socket) => this.#admit(socket));
    server.on("session", (session) => this.#watch(session));
    // Errors of sessions and sockets come from the peer. They end the session and need no handling.
    server.on("sessionError", () => {});
  }

  /** Accepts no more connections and sends a GOAWAY to all; resolves when they are closed. */
  async close(server: Http2Server): Promise<void> {
    this.#isClosing = true;
    // `close` of an HTTP/2 server would also end the sessions without notice.
    const closed = new Promise<void>((resolve) => Server.prototype.close.call(server, () => resolve()));
    for (const session of this.#sessions.keys()) closeGracefully(session);
    await closed;
  }

  /** Ends all connections now. */
  destroyAll(): void {
    for (const session of this.#sessions.keys()) session.destroy();
    // A closed session may have left its socket open for the peer to close.
    for (const socket of this.#sockets.values()) socket.destroy();
  }

  /** Ends all current connections as if they had reached their maximum age, so that their peers open new ones. */
  retireAll(): void {
    for (const session of this.#sessions.keys()) this.#retirements.get(session)?.();
  }

  /** Destroys the sessions that match a predicate, with all their streams. */
  destroyWhere(isSelected: (session: ServerHttp2Session) => boolean): void {
    for (const session of this.#sessions.keys())
      if (!session.destroyed && isSelected(session)) session.destroy();
  }

  #admit(socket: Socket): void {
    if (!this.#addresses.admit(socket)) return;
    const end = remoteEnd(socket);
    this.#sockets.set(end, socket);
    socket.once("close", () => this.#sockets.delete(end));
  }

  #watch(session: ServerHttp2Session): void {
    // Another listener may have closed it.
    if (session.destroyed) return;
    const { pingIntervalMs, ageMs, ageGraceMs, lingerMs } = this.#limits;
    this.#sessions.set(session, remoteEnd(session.socket));
    this.#sweep ??= setInterval(() => this.#endLingering(), lingerMs).unref();
    const ping = setInterval(() => this.#ping(session), pingIntervalMs).unref();
    let grace: NodeJS.Timeout | undefined;
    const retire = (): void => {
      if (grace !== undefined || session.destroyed) return;
      grace = setTimeout(() => session.destroy(), ageGraceMs).unref();
      closeGracefully(session);
    };
    this.#retirements.set(session, retire);
    const age = setTimeout(retire, ageMs * (0.9 + 0.2 * this.#random())).unref();
    const watched = new WatchedStreams(session, this.#limits, retire);
    session.on("stream", (stream) => watched.opened(stream));
    session.once("close", () => {
      clearInterval(ping);
      clearTimeout(age);
      clearTimeout(grace);
      watched.close();
      this.#sessions.delete(session);
      if (this.#sessions.size > 0) return;
      clearInterval(this.#sweep);
      this.#sweep = undefined;
    });
    if (this.#isClosing) closeGracefully(session);
  }

  /** A session that ends cleanly waits until its peer closes the connection, which some peers never do. */
  #endLingering(): void {
    const ended = new Set<ServerHttp2Session>();
    for (const [session, end] of this.#sessions) {
      if (!session.destroyed) continue;
      if (this.#ended.has(session)) this.#sockets.get(end)?.destroy();
      else ended.add(session);
    }
    this.#ended = ended;
  }

  #ping(session: Http2Session): void {
    // Node sends no pings after the last GOAWAY. The grace period limits the remaining streams.
    if (session.closed || session.destroyed) return;
    // After an event-loop stall, an expired timer runs before the ping responses that have arrived are read. So the timeout is
    // split into two steps, and a stall uses up only one.
    const stepMs = this.#limits.pingTimeoutMs / 2;
    let timeout = setTimeout(() => {
      // Destroying a session that has ended meanwhile does nothing.
      timeout = setTimeout(() => session.destroy(), stepMs).unref();
    }, stepMs).unref();
    const isSent = session.ping((error) => {
      if (error === null) clearTimeout(timeout);
    });
    // Too many pings have no answer yet, so the peer is unresponsive.
    if (!isSent) session.destroy();
  }
}

/**
 * Closes a session gracefully: it ends after its streams. The first GOAWAY refuses no stream, so calls that the peer began before
 * it arrived are served. The second, which names the last stream, follows the peer's answer to a ping.
 *
 * @see RFC 9113, §6.8
 */
function closeGracefully(session: Http2Session): void {
  if (session.closed || session.destroyed) return;
  session.goaway(constants.NGHTTP2_NO_ERROR, streamIdMax);
  const end = (): void => {
    clearTimeout(timer);
    session.close();
  };
  const timer = setTimeout(end, noticeMsMax).unref();
  if (!session.ping(end)) end();
}

/** Identifies an open connection. */
function remoteEnd({ remoteAddress, remotePort }: Pick<Socket, "remoteAddress" | "remotePort">): string {
  return `${remoteAddress} ${remotePort}`;
}

/** The streams of one session. */
class WatchedStreams {
  readonly #session: ServerHttp2Session;
  readonly #limits: SessionLimits;
  readonly #retire: () => void;
  #open = 0;
  #unsentBytes = 0;
  #idle: NodeJS.Timeout | undefined;
  #resets = 0;
  #resetsSinceMs = 0;

  /** @param retire - sends a GOAWAY, and ends the session after the grace period */
  constructor(session: ServerHttp2Session, limits: SessionLimits, retire: () => void) {
    this.#session = session;
    this.#limits = limits;
    this.#retire = retire;
    this.#startIdle();
  }

  opened(stream: ServerHttp2Stream): void {
    this.#open++;
    clearTimeout(this.#idle);
    // An error ends its stream, and aborts the signal of the call.
    stream.on("error", () => {});
    stream.once("close", () => this.#closed(stream));
  }

  close(): void {
    clearTimeout(this.#idle);
  }

  #closed(stream: ServerHttp2Stream): void {
    if (--this.#open === 0) this.#startIdle();
    this.#unsentBytes += stream.writableLength;
    if (this.#unsentBytes > (this.#limits.unsentBytesMax ?? Number.POSITIVE_INFINITY)) this.#retire();
    if (stream.rstCode === 0) return;
    const nowMs = performance.now();
    if (nowMs - this.#resetsSinceMs > resetWindowMs) {
      this.#resets = 0;
      this.#resetsSinceMs = nowMs;
    }
    if (++this.#resets > this.#limits.resetsMax) this.#session.destroy();
  }

  #startIdle(): void {
    clearTimeout(this.#idle);
    this.#idle = setTimeout(this.#retire, this.#limits.idleMs).unref();
  }
}
