import { randomUUID } from "node:crypto";
import type { BroadcastChannel } from "node:worker_threads";
import { StoreError } from "@mon/store";
import {
  type BlobCall,
  type BlobRequest,
  type BlobResponse,
  closingChannelOf,
  listen,
  post,
} from "./blob-server.ts";
import {
  fileOfRanges,
  type NewBlob,
  type ReadableFile,
  type ServerAddress,
  type WorkerBlobs,
} from "./blobs.ts";

/** The blobs of a `BlobServer`, for one job or one reader. */
export class ServedBlobs implements WorkerBlobs {
  readonly #address: ServerAddress;
  readonly #created: string[] = [];
  /** The tail of the queue of parts. After a failure, no further part is sent. */
  #writing: Promise<unknown> = Promise.resolve();

  constructor(address: ServerAddress) {
    this.#address = address;
  }

  async open(name: string): Promise<ReadableFile> {
    return fileOfRanges(async (ranges) => {
      // This limits the queue: a merge cannot read its inputs faster than its output is stored.
      await this.#written();
      return (await this.#call({ kind: "read", name, ranges }))!;
    });
  }

  create(name: string): NewBlob {
    const { partBytes } = this.#address;
    this.#created.push(name);
    let part = new Uint8Array(partBytes);
    let filled = 0;
    let position = 0;
    let isFinished = false;
    const send = (full: Uint8Array): void => {
      const call = { kind: "write", name, position, part: full } as const;
      this.#enqueue(this.#writing.then(() => this.#call(call)));
      position += full.length;
    };
    return {
      write: (bytes) => {
        for (let at = 0; at < bytes.length; ) {
          const piece = bytes.subarray(at, at + partBytes - filled);
          part.set(piece, filled);
          at += piece.length;
          filled += piece.length;
          if (filled < partBytes) continue;
          send(part);
          [part, filled] = [new Uint8Array(partBytes), 0];
        }
      },
      finish: () => {
        if (filled > 0) send(part.slice(0, filled));
        isFinished = true;
      },
      [Symbol.dispose]: () => {
        if (!isFinished) this.#enqueue(this.#writing.finally(() => this.#remove(name)));
      },
    };
  }

  sync(): Promise<void> {
    return this.#written();
  }

  #enqueue(tail: Promise<unknown>): void {
    this.#writing = tail;
    // A job that has failed for another reason does not wait for it.
    tail.catch(() => {});
  }

  /** After a failure it removes the job's blobs, because each new attempt would leave more of them. */
  async #written(): Promise<void> {
    try {
      await this.#writing;
    } catch (error) {
      for (const name of this.#created.splice(0)) await this.#remove(name);
      throw error;
    }
  }

  async #remove(name: string): Promise<void> {
    // What cannot be removed now is in no list of segments, so the next opening removes it.
    await this.#call({ kind: "remove", name }).catch(() => {});
  }

  #call(call: BlobCall): Promise<BlobResponse["bytes"]> {
    return (connections.get(this.#address.channel) ?? new Connection(this.#address)).call(call);
  }
}

/** This thread's connections to the servers that are open, by their channels. */
const connections = new Map<string, Connection>();

class Connection {
  readonly #address: ServerAddress;
  readonly #replies: BroadcastChannel;
  readonly #closing: BroadcastChannel;
  readonly #pending = new Map<number, PromiseWithResolvers<BlobResponse["bytes"]>>();
  #lastId = 0;

  constructor(address: ServerAddress) {
    this.#address = address;
    this.#replies = listen(`${address.channel}:${randomUUID()}`, (response: BlobResponse) =>
      this.#settle(response),
    );
    this.#closing = listen(closingChannelOf(address), () => this.#close());
    connections.set(address.channel, this);
  }

  call(call: BlobCall): Promise<BlobResponse["bytes"]> {
    const id = ++this.#lastId;
    const pending = Promise.withResolvers<BlobResponse["bytes"]>();
    this.#pending.set(id, pending);
    // The server may have closed before this connection began to listen.
    if (Atomics.load(this.#address.closed, 0) !== 0) this.#close();
    else post(this.#address.channel, { ...call, id, replyChannel: this.#replies.name } satisfies BlobRequest);
    return pending.promise;
  }

  #settle({ id, bytes, failure }: BlobResponse): void {
    const pending = this.#pending.get(id);
    this.#pending.delete(id);
    if (failure === undefined) pending?.resolve(bytes);
    else pending?.reject(new StoreError(failure.code, failure.message));
  }

  #close(): void {
    connections.delete(this.#address.channel);
    this.#replies.close();
    this.#closing.close();
    const failure = { code: "STORE_NOT_OPEN", message: "the store is closed" } as const;
    for (const id of this.#pending.keys()) this.#settle({ id, failure });
  }
}
