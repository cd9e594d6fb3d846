import type { Socket } from "node:net";

/** A connection that was closed because too many had made no call. */
export interface ClosedConnection {
  /** The number of such connections that may be open, and the process's limit on open files from which it follows. */
  readonly max: number;
  readonly openFilesMax: number;
  readonly address: string;
  readonly port: number;
}

type Ends = Pick<Socket, "remoteAddress" | "remotePort">;

/** How many connections may have made no call: at least `min`, or a share of the limit on open files. */
const allowed = { min: 24, share: 1 / 16 } as const;

/**
 * Limits the connections to the peer port that have made no call, so that they cannot use up the file descriptors. A broker calls as soon
 * as it has connected, so the oldest is closed, and a new one always gets its turn.
 */
export class UnusedConnections {
  onClosed: (closed: ClosedConnection) => void = () => {};
  /** By their remote end, because a request sees only a wrapper of the socket. The oldest is first. */
  readonly #sockets = new Map<string, Socket>();
  readonly #readOpenFilesLimit: () => number | undefined;
  #openFilesMax = Number.POSITIVE_INFINITY;

  constructor(readOpenFilesLimit: () => number | undefined) {
    this.#readOpenFilesLimit = readOpenFilesLimit;
  }

  add(socket: Socket): void {
    if (socket.destroyed) return;
    const key = keyOf(socket);
    this.#sockets.set(key, socket);
    socket.once("close", () => this.#sockets.get(key) === socket && this.#sockets.delete(key));
    if (this.#sockets.size <= allowed.min) return;
    const openFilesMax = this.#readOpenFilesLimit() ?? this.#openFilesMax;
    this.#openFilesMax = openFilesMax;
    const max = Math.max(allowed.min, Math.floor(allowed.share * openFilesMax));
    for (const [oldestKey, oldest] of this.#sockets) {
      if (this.#sockets.size <= max) return;
      const { remoteAddress: address = "", localPort: port = 0 } = oldest;
      this.#sockets.delete(oldestKey);
      oldest.destroy();
      this.onClosed({ max, openFilesMax, address, port });
    }
  }

  /** Records that a connection has made a call. */
  markUsed(ends: Ends): void {
    if (this.#sockets.size > 0) this.#sockets.delete(keyOf(ends));
  }
}

function keyOf({ remoteAddress, remotePort }: Ends): string {
  return `${remoteAddress} ${remotePort}`;
}
