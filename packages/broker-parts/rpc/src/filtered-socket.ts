import type { Http2Server, Http2Session } from "node:http2";
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { TLSSocket, Server as TlsServer } from "node:tls";
import { freeChunk } from "./free-chunk.ts";
import { HeaderFilter } from "./header-filter.ts";

const sockets = new WeakMap<Http2Session, Socket>();

/**
 * Lets a server read its connections through a {@link HeaderFilter}, so that a call with any amount of metadata is refused alone.
 * Node's parser closes the whole connection for a value of more than 64 KiB, or a block of more than nine frames (ADR 44).
 *
 * Call it before anything else listens to the server. Afterwards {@link socketOf} gives the address and certificate of a session.
 */
export function filterHeaders(server: Http2Server): void {
  const event: string = server instanceof TlsServer ? "secureConnection" : "connection";
  const [serve] = server.listeners(event);
  let current: Socket;
  server.on("session", (session) => sockets.set(session, current));
  server.removeAllListeners(event).on(event, (socket: Socket) => {
    current = socket;
    // Node tells other clients in words that it speaks HTTP/2 only.
    const isHttp2 = !(socket instanceof TLSSocket) || socket.alpnProtocol === "h2";
    serve!.call(server, isHttp2 ? new FilteredSocket(socket) : socket);
  });
}

/** The socket of a session, for its address and certificate; undefined when it is no longer known. */
export function socketOf(session: Http2Session | undefined): Socket | undefined {
  return session && (sockets.get(session) ?? (session.destroyed ? undefined : session.socket));
}

class FilteredSocket extends Duplex {
  readonly #socket: Socket;
  readonly #filter = new HeaderFilter();

  constructor(socket: Socket) {
    super();
    this.#socket = socket.setNoDelay();
    if (socket instanceof TLSSocket) socket.disableRenegotiation();
    socket.on("data", (chunk: Buffer) => this.#pass(chunk));
    socket.on("end", () => this.push(null));
    socket.on("error", (error) => this.destroy(error));
    socket.on("close", () => this.destroy());
  }

  #pass(chunk: Buffer): void {
    let passed: Buffer;
    try {
      passed = this.#filter.push(chunk);
    } catch (error) {
      this.destroy(error as Error);
      return;
    }
    if (passed.length > 0 && !this.push(passed)) this.#socket.pause();
    // The parser has made its own copy.
    if (this.readableLength === 0) freeChunk(chunk);
  }

  override _read(): void {
    this.#socket.resume();
  }

  override _writev(parts: { readonly chunk: Buffer }[], done: (error?: Error | null) => void): void {
    this.#socket.write(Buffer.concat(parts.map(({ chunk }) => chunk)), done);
  }

  override _final(done: () => void): void {
    this.#socket.end(done);
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#socket.destroy();
    done(error);
  }
}
