import { createConnection, type Socket } from "node:net";
import { ReplyParser } from "../src/wire/reply-parser.ts";

/** Commands that were encoded in advance. */
export interface RawBatch {
  readonly commands: Uint8Array;
  readonly count: number;
}

/** The fastest possible client in Node: it writes prepared bytes to a socket and only counts the replies. */
export class RawSocket implements AsyncDisposable {
  readonly #socket: Socket;

  private constructor(socket: Socket) {
    this.#socket = socket;
  }

  static async open(url: string): Promise<RawSocket> {
    const { hostname, port } = new URL(url);
    const socket = createConnection({ host: hostname, port: Number(port), noDelay: true });
    await new Promise((resolve) => socket.once("connect", resolve));
    return new RawSocket(socket);
  }

  /** Sends batches with `atOnce` in flight, and waits for all replies. */
  async replay(batches: readonly RawBatch[], atOnce: number): Promise<void> {
    const parser = new ReplyParser({ bulkBytesMax: 1 << 26, elementsMax: 1 << 22 });
    const { promise, resolve } = Promise.withResolvers<void>();
    const ends: number[] = [];
    let sent = 0;
    let asked = 0;
    let answered = 0;
    const next = (): void => {
      const batch = batches[sent];
      if (batch === undefined) return;
      sent++;
      asked += batch.count;
      ends.push(asked);
      this.#socket.write(batch.commands);
    };
    const onData = (piece: Buffer): void => {
      parser.push(piece, () => {
        answered++;
        if (answered < ends[0]!) return;
        ends.shift();
        if (ends.length === 0 && sent === batches.length) resolve();
        else next();
      });
    };
    this.#socket.on("data", onData);
    for (let i = 0; i < atOnce; i++) next();
    await promise;
    this.#socket.off("data", onData);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#socket.destroy();
  }
}
