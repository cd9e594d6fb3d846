import { create } from "@bufbuild/protobuf";
import { type Client, Code, ConnectError } from "@connectrpc/connect";
import {
  type ListSeriesResponse,
  type ReplicaReceipt,
  ReplicaReceiptSchema,
  ReplicaService,
  ReplicaStatusSchema,
} from "@mon/proto/internal";
import type {
  CataloguePeer,
  ChecksumsRequest,
  GiveRequest,
  HeldPartition,
  HostPage,
  HourChecksum,
  HourChecksumsRequest,
  OfEpoch,
  PartitionsRequest,
  PartsRequest,
  Peer,
  PeerHostsRequest,
  PeerLatestRequest,
  PeerReply,
  PeerSeriesRequest,
  PulledPart,
  Receipt,
  WriteRequest,
} from "@mon/replication";
import { matcherMessages, type PackedHost, unpackHosts } from "@mon/rpc";
import type { HostLatest, HostSeries, MetricEntry, SeriesSelector, TimeRange, WriteFate } from "@mon/store";
import { HeldMemory } from "@mon/store/internal";
import { refusalOf } from "../peers/flush-stream.ts";
import { sizeOf } from "../peers/fragment-messages.ts";
import type { PeerConnection } from "../peers/peer-clients.ts";
import { latestReplyOf } from "./latest-messages.ts";
import {
  decodeIds,
  encodeIds,
  partitionMessage,
  partitionOf,
  pieceMessage,
  pieceOf,
  replyOf,
} from "./replica-messages.ts";

/** How long a call may take, in milliseconds, also when its caller would wait longer. */
const timeoutMs = 10_000;
/** The longer timeout for listing series or their last values, because the list may be large. */
const listTimeoutMs = 60_000;

/** The gRPC client for writing and copying to another broker, and for its catalogue. Queries read samples with `scanOf`. */
export class RemotePeer implements Peer, CataloguePeer {
  readonly #client: Client<typeof ReplicaService>;
  readonly #flushes: PeerConnection["flushes"];
  readonly #nodeId: string;

  /** @param nodeId - the id of this broker */
  constructor(connection: Pick<PeerConnection, "client" | "flushes">, nodeId: string) {
    this.#client = connection.client(ReplicaService);
    this.#flushes = connection.flushes;
    this.#nodeId = nodeId;
  }

  write(request: WriteRequest): Promise<PeerReply<readonly WriteFate[]>> {
    return this.#write(request, false);
  }

  async #write(request: WriteRequest, withLabels: boolean): Promise<PeerReply<readonly WriteFate[]>> {
    const { epoch, fragments } = request;
    const copies = this.#flushes.slots.encode(fragments, withLabels);
    const value = { caller: this.#caller(epoch), ...copies.message };
    const outcome = await this.#flushes.send({ case: "write", value }, sizeOf(fragments));
    if (outcome.case !== "written") throw refusalOf(outcome);
    if (!copies.note(outcome.value)) return await this.#write(request, true);
    return replyOf(outcome.value.status, () => copies.fatesOf(outcome.value));
  }

  async partitions(request: PartitionsRequest): Promise<PeerReply<readonly HeldPartition[]>> {
    const { epoch, owner, keptFromMs, after, limit } = request;
    const { status, partitions } = await this.#client.listPartitions(
      {
        caller: this.#caller(epoch),
        ownerNodeId: owner,
        keptFromMs: BigInt(keptFromMs),
        ...(after !== undefined && { after: partitionMessage(after) }),
        limit,
      },
      { timeoutMs },
    );
    return replyOf(status, () => partitions.map(partitionOf));
  }

  async hourChecksums({
    epoch,
    startMs,
    endMs,
  }: HourChecksumsRequest): Promise<PeerReply<readonly HourChecksum[] | undefined>> {
    try {
      const { status, startsMs, checksums } = await this.#client.listHourChecksums(
        { caller: this.#caller(epoch), startMs, endMs },
        { timeoutMs },
      );
      return replyOf(status, () => startsMs.map((hourMs, i): HourChecksum => [hourMs, checksums[i]!]));
    } catch (error) {
      if (!(error instanceof ConnectError && error.code === Code.Unimplemented)) throw error;
      return { status: "ok", epoch, value: undefined };
    }
  }

  async checksums({
    epoch,
    partitions,
    isFolded,
  }: ChecksumsRequest): Promise<PeerReply<readonly bigint[] | undefined>> {
    try {
      const { status, checksums } = await this.#client.listPartitionChecksums(
        { caller: this.#caller(epoch), partitions: partitions.map(partitionMessage), isFolded },
        { timeoutMs },
      );
      return replyOf(status, () => checksums);
    } catch (error) {
      if (!(error instanceof ConnectError && error.code === Code.Unimplemented)) throw error;
      return { status: "ok", epoch, value: undefined };
    }
  }

  async pull(request: PartsRequest): Promise<PeerReply<readonly PulledPart[]>> {
    const { status, parts } = await this.#client.pullParts(this.#partsMessage(request), { timeoutMs });
    return replyOf(status, () =>
      parts.map(({ manifest, pieces }) => ({ manifest: decodeIds(manifest), pieces: pieces.map(pieceOf) })),
    );
  }

  async receipts(request: PartsRequest): Promise<PeerReply<readonly Receipt[]>> {
    const { status, receipts } = await this.#client.getReceipts(this.#partsMessage(request), { timeoutMs });
    return replyOf(status, () => receipts.map(receiptOf));
  }

  async give({ epoch, parts }: GiveRequest): Promise<PeerReply<readonly Receipt[]>> {
    const [first, ...furtherParts] = parts.map(({ partition, pieces }) => ({
      partition: partitionMessage(partition),
      pieces: pieces.map(pieceMessage),
    }));
    const { status, receipt, furtherReceipts } = await this.#client.givePieces(
      { caller: this.#caller(epoch), ...first!, furtherParts },
      { timeoutMs },
    );
    return replyOf(status, () =>
      [receipt ?? create(ReplicaReceiptSchema), ...furtherReceipts].map(receiptOf),
    );
  }

  async losses({ epoch }: OfEpoch): Promise<PeerReply<readonly TimeRange[]>> {
    const { status, losses } = await this.#client.listLosses({ caller: this.#caller(epoch) }, { timeoutMs });
    return replyOf(status, () => losses.map(({ startMs, endMs }) => ({ startMs, endMs })));
  }

  async series({
    epoch,
    selector,
    acceptsTargets = false,
    acceptsValuesOf = "",
  }: PeerSeriesRequest): Promise<PeerReply<AsyncIterable<HostSeries>>> {
    const { signal } = selector;
    const responses = this.#client.listSeries(
      {
        ...this.#selectorMessage(epoch, selector),
        acceptsPacked: true,
        acceptsTargets,
        acceptsJoinedTargets: selector.joinsPlainTargets === true,
        acceptsValuesOf,
        acceptsLabelNames: selector.isForLabelNames === true,
      },
      { timeoutMs: listTimeoutMs, ...(signal !== undefined && { signal }) },
    );
    const messages = responses[Symbol.asyncIterator]();
    const first = await messages.next();
    if (first.done === true) throw new ConnectError("the broker ended the list of series without an answer");
    const status = first.value.status ?? create(ReplicaStatusSchema);
    const hosts = async function* (): AsyncGenerator<HostSeries> {
      const unpacked: PackedHost[] = [];
      using held = new HeldMemory(selector.memory);
      try {
        for (
          let next: IteratorResult<ListSeriesResponse> = first;
          next.done !== true;
          next = await messages.next()
        ) {
          if (next.value.packed === undefined) continue;
          const bytes = unpackHosts(next.value.packed, unpacked);
          held.hold(bytes);
          // The last host may continue in the next message.
          if (unpacked.length < 2) continue;
          for (const host of unpacked.splice(0, unpacked.length - 1)) yield hostSeriesOf(host);
          held.release();
          held.hold(bytes);
        }
        yield* unpacked.map(hostSeriesOf);
      } finally {
        await messages.return?.();
      }
    };
    return replyOf(status, hosts);
  }

  async metrics({
    epoch,
    selector,
  }: Pick<PeerSeriesRequest, "epoch" | "selector">): Promise<PeerReply<readonly MetricEntry[]>> {
    const { signal } = selector;
    const { status, metrics } = await this.#client.listReplicaMetrics(
      { ...this.#selectorMessage(epoch, selector), isForLatest: selector.isForLatest ?? false },
      {
        timeoutMs: listTimeoutMs,
        ...(signal !== undefined && { signal }),
      },
    );
    return replyOf(status, () =>
      // Kinds are numbered as on the wire; one of a newer version is kept as it is.
      metrics.map(({ name, kind, series, labelNames }) => ({
        name,
        kind: kind as MetricEntry["kind"],
        series,
        labelNames,
      })),
    );
  }

  latest({
    epoch,
    hostIds,
    matchers,
    sinceMs,
    control = {},
  }: PeerLatestRequest): Promise<PeerReply<readonly HostLatest[]>> {
    const { signal } = control;
    const responses = this.#client.getLatest(
      {
        caller: this.#caller(epoch),
        hosts: [...hostIds],
        matchers: matcherMessages(matchers),
        ...(sinceMs !== undefined && { sinceMs: BigInt(Math.floor(sinceMs)) }),
        acceptsPacked: true,
      },
      { timeoutMs: listTimeoutMs, ...(signal !== undefined && { signal }) },
    );
    return latestReplyOf(responses, control);
  }

  async hosts({ epoch, request }: PeerHostsRequest): Promise<PeerReply<HostPage>> {
    const { prefix = "", after = "", limit } = request;
    // The range of a query can lie beyond the range of the field.
    const sinceMs = Math.floor(request.seenSinceMs ?? 0);
    const seenSinceMs = Number.isSafeInteger(sinceMs) ? BigInt(sinceMs) : 0n;
    const { status, hosts, hostsTotal } = await this.#client.listReplicaHosts(
      { caller: this.#caller(epoch), prefix, after, limit, seenSinceMs },
      { timeoutMs },
    );
    return replyOf(status, () => ({
      hosts: hosts.map(({ hostId, lastSeenMs, series, metadata }) => ({
        hostId,
        series,
        metadata,
        lastSeenMs: Number(lastSeenMs),
      })),
      total: Number(hostsTotal),
    }));
  }

  /** Sets the metadata of a host in the store of the broker. */
  async setMetadata(
    epoch: number,
    hostId: string,
    metadata: Readonly<Record<string, string>>,
  ): Promise<PeerReply<undefined>> {
    const { status } = await this.#client.setHostMetadata(
      { caller: this.#caller(epoch), hostId, metadata: { ...metadata } },
      { timeoutMs },
    );
    return replyOf(status, () => undefined);
  }

  #selectorMessage(epoch: number, { hostIds = [], matchers, range }: SeriesSelector) {
    return {
      caller: this.#caller(epoch),
      hosts: [...hostIds],
      matchers: matcherMessages(matchers),
      ...(range !== undefined && { startMs: BigInt(range.startMs), endMs: BigInt(range.endMs) }),
    };
  }

  #partsMessage({ epoch, parts, bytesMax }: PartsRequest) {
    return {
      caller: this.#caller(epoch),
      parts: parts.map(({ partition, ids }) => ({
        partition: partitionMessage(partition),
        ids: encodeIds(ids),
      })),
      bytesMax,
    };
  }

  #caller(epoch: number) {
    return { nodeId: this.#nodeId, epoch: BigInt(epoch) };
  }
}

function receiptOf({ held, sumHigh, sumLow, lacking }: ReplicaReceipt): Receipt {
  return { held, sumHigh, sumLow, lacking: decodeIds(lacking) };
}

function hostSeriesOf({ hostId, runs }: PackedHost): HostSeries {
  return { hostId, series: runs.map(({ series }) => series) };
}
