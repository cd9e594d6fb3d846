import type { MessageInitShape } from "@bufbuild/protobuf";
import { type Client, ConnectError } from "@connectrpc/connect";
import type { ReadReplicasRequestSchema, ReadReplicasResponse, ReplicaService } from "@mon/proto";
import type { PeerColumns, PeerReadRequest, PeerReply, ReadPeer } from "@mon/replication";
import { matcherMessages } from "@mon/rpc";
import type { SeriesColumn } from "@mon/store";
import { replyOf } from "../copies/replica-messages.ts";
import { FlushQueue } from "../peers/flush-queue.ts";
import { ColumnDecoder } from "./column-messages.ts";

/** Pipelines reads from another broker over one stream, which stays open until {@link end}. Responses arrive in request order. */
export class ReadStream implements ReadPeer {
  readonly #nodeId: string;
  readonly #requests = new FlushQueue<MessageInitShape<typeof ReadReplicasRequestSchema>>();
  readonly #responses: AsyncIterator<ReadReplicasResponse>;
  /** Resolves when all requests so far have been answered or have failed. */
  #answered: Promise<void> = Promise.resolve();
  #isBroken = false;

  /** @param nodeId - the id of this broker */
  constructor(client: Client<typeof ReplicaService>, nodeId: string) {
    this.#nodeId = nodeId;
    this.#responses = client.readReplicas(this.#requests)[Symbol.asyncIterator]();
  }

  /** Whether the stream has failed, so that no further request will be answered. */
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

  /** Ends the stream after all requests have been answered. */
  end(): void {
    this.#requests.end();
    // Errors are ignored, because no caller is waiting any more.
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
