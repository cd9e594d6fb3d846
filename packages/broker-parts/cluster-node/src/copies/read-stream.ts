import type { MessageInitShape } from "@bufbuild/protobuf";
import { type Client, ConnectError } from "@connectrpc/connect";
import type { ReadReplicasRequestSchema, ReadReplicasResponse, ReplicaService } from "@mon/proto";
import type { PeerColumns, PeerReadRequest, PeerReply, ReadPeer } from "@mon/replication";
import { matcherMessages } from "@mon/rpc";
import type { SeriesColumn } from "@mon/store";
import { FlushQueue } from "../peers/flush-queue.ts";
import { ColumnDecoder, replyOf } from "./replica-messages.ts";

/** Reads of another broker on one call, which is open until {@link end}: answered one after another, in the order asked. */
export class ReadStream implements ReadPeer {
  readonly #nodeId: string;
  readonly #requests = new FlushQueue<MessageInitShape<typeof ReadReplicasRequestSchema>>();
  readonly #responses: AsyncIterator<ReadReplicasResponse>;
  /** Resolves when all that was asked has been answered, or failed. */
  #answered: Promise<void> = Promise.resolve();
  #isBroken = false;

  /** @param nodeId - who asks */
  constructor(client: Client<typeof ReplicaService>, nodeId: string) {
    this.#nodeId = nodeId;
    this.#responses = client.readReplicas(this.#requests)[Symbol.asyncIterator]();
  }

  /** Whether the call has failed: nothing that is asked is answered any more. */
  get isBroken(): boolean {
    return this.#isBroken;
  }

  read({ epoch, hostId, startMs, endMs, matchers }: PeerReadRequest): Promise<PeerReply<PeerColumns>> {
    this.#requests.put({
      caller: { nodeId: this.#nodeId, epoch: BigInt(epoch) },
      hostId,
      startMs: BigInt(startMs),
      endMs: BigInt(endMs),
      matchers: matcherMessages(matchers),
    });
    const reply = this.#answered.then(() => this.#next());
    this.#answered = reply.then(
      () => {},
      () => {
        this.#isBroken = true;
        this.#requests.end();
      },
    );
    return reply;
  }

  /** Ends the call when all that was asked has been answered. */
  end(): void {
    this.#requests.end();
    // Errors do not matter any more: nothing waits for it.
    void this.#answered.then(() => this.#responses.next()).catch(() => {});
  }

  async #next(): Promise<PeerReply<PeerColumns>> {
    const decoder = new ColumnDecoder();
    const columns: SeriesColumn[] = [];
    for (;;) {
      const next = await this.#responses.next();
      if (next.done === true)
        throw new ConnectError("the broker ended the answer before all columns had come");
      const { status, conflicts, missing } = next.value;
      for (const column of next.value.columns) columns.push(decoder.decode(column));
      if (status !== undefined)
        return replyOf(status, () => ({ columns, conflicts: Number(conflicts), missing }));
    }
  }
}
