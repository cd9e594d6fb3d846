import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";

/** Maximum size of a request's URL and headers together. Grafana lists all values of a variable in the URL. */
export const headBytesMax = 262_144;
/** Maximum size of the path and the headers, without the query string. */
const headerBytesMax = 32_768;
/** A connection may always hold an incomplete head of this size. */
const guaranteedBytes = 8_192;
/** What all larger incomplete heads of a port may hold together. */
const sharedBytesMax = 32 * 1_048_576;

/** Returns why a request's headers are refused, or undefined. */
export function headerRefusal({ rawHeaders }: IncomingMessage, path: string): string | undefined {
  const bytes = rawHeaders.reduce((sum, { length }) => sum + length, path.length);
  if (bytes <= headerBytesMax) return undefined;
  return `the headers are too large: expected at most ${headerBytesMax} bytes, got ${bytes}`;
}

/**
 * Limits the memory of requests whose heads have not arrived completely, and whose senders are therefore not yet authenticated.
 * Node's parser reads the sockets directly and reports no progress, so the owner calls {@link IncompleteHeads.sweep} periodically.
 */
export class IncompleteHeads {
  /** The connections that wait for a request, each with the bytes that it had read before. */
  readonly #waiting = new Map<Socket, number>();

  addConnection(socket: Socket): void {
    this.#waiting.set(socket, 0);
    socket.once("close", () => this.#waiting.delete(socket));
  }

  addRequest({ socket }: IncomingMessage, response: ServerResponse): void {
    this.#waiting.delete(socket);
    response.once("finish", () => {
      if (!socket.destroyed) this.#waiting.set(socket, socket.bytesRead);
    });
  }

  /** Closes connections with large incomplete heads until the rest fit, beginning with those that have waited longest. */
  sweep(): void {
    const large: { socket: Socket; bytes: number }[] = [];
    for (const [socket, before] of this.#waiting) {
      // The rest of a refused body counts too, although it is discarded.
      const bytes = Math.min(socket.bytesRead - before, headBytesMax);
      if (bytes > guaranteedBytes) large.push({ socket, bytes });
    }
    let total = 0;
    for (const { socket, bytes } of large.reverse()) {
      total += bytes;
      if (total > sharedBytesMax) socket.destroy();
    }
  }
}
