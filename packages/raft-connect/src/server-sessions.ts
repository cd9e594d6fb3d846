import type { Http2Server, ServerHttp2Session, ServerHttp2Stream, ServerOptions } from "node:http2";
import type { Socket } from "node:net";
import type { Clock, Random, Timer } from "@mon/raft";
import type { ConnectTransportOptions } from "./options.ts";
import { keepPinging } from "./ping.ts";

const MiB = 1024 * 1024;

/** The HTTP/2 flow-control window of a connection. It holds the batch being read and the next one. */
const sessionWindowBytes = 4 * MiB;

/**
 * Options for creating an HTTP/2 server for peers. Node's default window allows only 64 KiB per round trip, which is too
 * slow for a follower that catches up over a network with any latency. There is no option for the connection-level window,
 * so {@link ConnectTransport.mount} sets that.
 */
export const serverOptions: Readonly<ServerOptions> = Object.freeze({
  settings: Object.freeze({
    enablePush: false,
    initialWindowSize: 2 * MiB,
    // Each transport of a peer has one stream.
    maxConcurrentStreams: 1_024,
    maxHeaderListSize: 16_384,
  }),
  maxHeaderListPairs: 64,
  maxSessionInvalidFrames: 100,
  maxSessionRejectedStreams: 50,
  maxOutstandingPings: 10,
  // In MB. It covers the window and nghttp2's overhead.
  maxSessionMemory: 16,
  unknownProtocolTimeout: 5_000,
});

/** Manages the sessions of an HTTP/2 server: sets their windows, and closes unresponsive, idle and old ones (R31). */
export class ServerSessions {
  readonly #options: Required<ConnectTransportOptions>;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #sockets = new Map<string, Socket>();

  constructor(options: Required<ConnectTransportOptions>, clock: Clock, random: Random) {
    this.#options = options;
    this.#clock = clock;
    this.#random = random;
  }

  watch(server: Http2Server): void {
    server.on("connection", (socket: Socket) => {
      const end = remoteEnd(socket);
      this.#sockets.set(end, socket);
      socket.once("close", () => this.#sockets.delete(end));
    });
    server.on("session", (session) => this.#watch(session));
    // Errors of sessions come from the peer. They end the session and need no handling.
    server.on("sessionError", () => {});
  }

  #watch(session: ServerHttp2Session): void {
    // Another listener may have closed it.
    if (session.destroyed) return;
    const { sessionAgeMs } = this.#options;
    const socket = this.#sockets.get(remoteEnd(session.socket));
    session.setLocalWindowSize(sessionWindowBytes);
    keepPinging(session, this.#options, this.#clock);
    const spreadMs = sessionAgeMs * (0.9 + 0.2 * this.#random.next());
    let age: Timer = this.#clock.setTimeout(() => {
      age = this.#closeGracefully(session, socket);
    }, spreadMs);
    let idle = this.#idleTimer(session, socket);
    let streams = 0;
    session.on("stream", (stream: ServerHttp2Stream) => {
      streams++;
      idle.cancel();
      // A stream error ends the call's requests, and is handled there.
      stream.on("error", () => {});
      stream.once("close", () => {
        streams--;
        if (streams === 0 && !session.destroyed) idle = this.#idleTimer(session, socket);
      });
    });
    session.once("close", () => {
      age.cancel();
      idle.cancel();
    });
  }

  #idleTimer(session: ServerHttp2Session, socket: Socket | undefined): Timer {
    let timer: Timer = this.#clock.setTimeout(() => {
      timer = this.#closeGracefully(session, socket);
    }, this.#options.sessionIdleMs);
    return { cancel: () => timer.cancel() };
  }

  /**
   * Sends GOAWAY. The session ends with its streams, or after the grace period. A closed session waits for the peer to close the
   * socket, which some peers never do, so the socket is destroyed too.
   */
  #closeGracefully(session: ServerHttp2Session, socket: Socket | undefined): Timer {
    session.close();
    return this.#clock.setTimeout(() => {
      session.destroy();
      socket?.destroy();
    }, this.#options.sessionAgeGraceMs);
  }
}

/** Identifies an open connection. */
function remoteEnd({ remoteAddress, remotePort }: Pick<Socket, "remoteAddress" | "remotePort">): string {
  return `${remoteAddress} ${remotePort}`;
}
