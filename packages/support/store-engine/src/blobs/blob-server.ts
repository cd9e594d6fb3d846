import { randomUUID } from "node:crypto";
import { BroadcastChannel } from "node:worker_threads";
import { StoreError, type StoreErrorCode } from "@mon/store";
import type { BlobRange, ServerAddress } from "./blobs.ts";

/** Blobs that are stored in parts of one size, and that only one thread can reach. */
export interface BlobParts {
  readonly partBytes: number;
  /** Returns the bytes of each range. They are fewer than its length where the blob ends, or a part is lost. */
  read(name: string, ranges: readonly BlobRange[]): Promise<readonly Uint8Array[]>;
  /** Stores a part durably. The parts of a blob are written in order, and only the last is shorter. */
  write(name: string, position: number, part: Uint8Array): Promise<void>;
  remove(name: string): Promise<void>;
}

export type BlobCall =
  | { readonly kind: "read"; readonly name: string; readonly ranges: readonly BlobRange[] }
  | { readonly kind: "write"; readonly name: string; readonly position: number; readonly part: Uint8Array }
  | { readonly kind: "remove"; readonly name: string };

export type BlobRequest = BlobCall & { readonly id: number; readonly replyChannel: string };

export interface BlobResponse {
  readonly id: number;
  readonly bytes?: readonly Uint8Array[] | undefined;
  readonly failure?: { readonly code: StoreErrorCode; readonly message: string };
}

/**
 * Lets worker threads use blobs through this thread, so that they need no connections of their own. Its channels have names, because
 * an address is copied with each job and each snapshot.
 */
export class BlobServer {
  readonly address: ServerAddress;
  readonly #parts: BlobParts;
  readonly #requests: BroadcastChannel;

  constructor(parts: BlobParts) {
    const closed = new Int32Array(new SharedArrayBuffer(4));
    this.address = { channel: `mon:blobs:${randomUUID()}`, partBytes: parts.partBytes, closed };
    this.#parts = parts;
    this.#requests = listen(this.address.channel, (request: BlobRequest) => void this.#respond(request));
  }

  async #respond(request: BlobRequest): Promise<void> {
    const { id, replyChannel } = request;
    try {
      post(replyChannel, { id, bytes: await this.#run(request) } satisfies BlobResponse);
    } catch (error) {
      const code = error instanceof StoreError ? error.code : "STORE_UNAVAILABLE";
      const message = error instanceof Error ? error.message : String(error);
      post(replyChannel, { id, failure: { code, message } } satisfies BlobResponse);
    }
  }

  async #run(call: BlobCall): Promise<BlobResponse["bytes"]> {
    if (call.kind === "read") return await this.#parts.read(call.name, call.ranges);
    if (call.kind === "write") await this.#parts.write(call.name, call.position, call.part);
    else await this.#parts.remove(call.name);
    return undefined;
  }

  /** Fails the calls that are under way, and all later ones. Idempotent. */
  close(): void {
    Atomics.store(this.address.closed, 0, 1);
    this.#requests.close();
    post(closingChannelOf(this.address), "closed");
  }
}

export function closingChannelOf({ channel }: ServerAddress): string {
  return `${channel}:closing`;
}

/** Opens a channel that does not keep the thread alive. */
export function listen<Message>(name: string, receive: (message: Message) => void): BroadcastChannel {
  const channel = new BroadcastChannel(name);
  channel.onmessage = ({ data }) => receive(data);
  channel.unref();
  return channel;
}

/** The channel is closed at once, because it would otherwise receive a copy of what all other threads post. */
export function post(name: string, message: unknown): void {
  const channel = new BroadcastChannel(name);
  channel.postMessage(message);
  channel.close();
}
