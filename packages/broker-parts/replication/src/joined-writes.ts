import type { Fragment } from "@mon/store";
import { payloadBytesOf } from "@mon/store/internal";
import type { Peer, WriteRequest } from "./peer.ts";

type WriteReply = ReturnType<Peer["write"]>;

interface OpenWrite {
  readonly epoch: number;
  readonly fragments: Fragment[];
  readonly reply: WriteReply;
  bytes: number;
}

/** Writes are joined up to this size, which keeps a message far below the limits of the peer port. */
const joinedMax = { bytes: 2 * 1024 * 1024, fragments: 4_096 } as const;

/**
 * Joins the writes that go to one member at the same time. The hosts of one request have different sets of owners, and each set is flushed
 * on its own. A member would otherwise get one message, and sync its journal once, for each set that it is in.
 */
export class JoinedWrites {
  readonly #send: (nodeId: string, request: WriteRequest) => WriteReply;
  readonly #gather: () => Promise<void>;
  readonly #open = new Map<string, OpenWrite>();

  /** @param gather - waits for further writes */
  constructor(send: (nodeId: string, request: WriteRequest) => WriteReply, gather: () => Promise<void>) {
    this.#send = send;
    this.#gather = gather;
  }

  async write(nodeId: string, { epoch, fragments }: WriteRequest): WriteReply {
    const bytes = fragments.reduce((sum, fragment) => sum + payloadBytesOf(fragment), 0);
    let open = this.#open.get(nodeId);
    if (
      open?.epoch !== epoch ||
      open.bytes + bytes > joinedMax.bytes ||
      open.fragments.length + fragments.length > joinedMax.fragments
    )
      open = this.#begin(nodeId, epoch);
    const first = open.fragments.length;
    for (const fragment of fragments) open.fragments.push(fragment);
    open.bytes += bytes;
    const reply = await open.reply;
    return reply.status === "ok"
      ? { ...reply, value: reply.value.slice(first, first + fragments.length) }
      : reply;
  }

  #begin(nodeId: string, epoch: number): OpenWrite {
    const fragments: Fragment[] = [];
    const reply = this.#gather().then(() => {
      if (this.#open.get(nodeId)?.fragments === fragments) this.#open.delete(nodeId);
      return this.#send(nodeId, { epoch, fragments });
    });
    const open = { epoch, fragments, reply, bytes: 0 };
    this.#open.set(nodeId, open);
    return open;
  }
}
