import type { MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError, type HandlerContext, type ServiceImpl } from "@connectrpc/connect";
import type { ByteBudget } from "@mon/intake";
import type {
  GetReceiptsRequest,
  ListReplicaMetricsRequest,
  ListSeriesRequest,
  PullPartsRequest,
  ReplicaCaller,
  ReplicaService,
  WriteReplicasRequest,
  WriteReplicasResponseSchema,
} from "@mon/proto/internal";
import type { CatalogueServer, CopyShares, PartsRequest, Receipt, ReplicaServer } from "@mon/replication";
import { HostPacker, matchersOf } from "@mon/rpc";
import type { Fragment, SeriesSelector } from "@mon/store";
import type { CompleteStore, DictionaryStore, OpenAccount, Piece } from "@mon/store/internal";
import { conflictCheckOf, fateMessages, fragmentFromMessage, sizeOf } from "../peers/fragment-messages.ts";
import { ReceivedSlots } from "../peers/received-slots.ts";
import { callerIdOf, createWatchService, type WatchedDeps } from "../watches/peer-watch.ts";
import { changesSince } from "./change-mirror.ts";
import { answerHostRead } from "./host-reads.ts";
import { latestMessages } from "./latest-messages.ts";
import {
  decodeIds,
  encodeIds,
  partitionMessage,
  partitionOf,
  pieceMessage,
  pieceOf,
  statusMessage,
} from "./replica-messages.ts";
import { scanMessages, scanRequestOf } from "./scans.ts";
import type { OwnStoreSize } from "./store-sizes.ts";
import { surveyMessage, surveyRequestOf } from "./surveys.ts";

export interface ReplicaServiceDeps extends WatchedDeps {
  readonly server: ReplicaServer;
  readonly catalogue: CatalogueServer;
  readonly storeSize: OwnStoreSize;
  readonly shares: Pick<CopyShares, "survey">;
  readonly store: Pick<CompleteStore, "changes" | "setMetadata">;
  /** The memory budget for data from other brokers, which is separate from that for agents. */
  readonly budget: ByteBudget;
  /** Limits the memory of the last values that other brokers read. */
  readonly openAccount?: OpenAccount | undefined;
}

/** Maximum bytes of pieces in one response, whatever the request asks for. */
const answerBytesMax = 4_194_304;

/** `mon.v1.ReplicaService`. */
export function createReplicaService(deps: ReplicaServiceDeps): ServiceImpl<typeof ReplicaService> {
  const { server, catalogue, store, budget, gate } = deps;
  return {
    async *readReplicas(requests, context) {
      for await (const request of requests)
        yield* answerHostRead(server, request, epochOf(request.caller, gate, context), context.signal);
    },

    scanReplicas(message, context) {
      const request = scanRequestOf(message, epochOf(message.caller, gate, context), context.signal);
      return scanMessages(server.scan(request), request.selector);
    },

    async *surveyReplicas(message, context) {
      const request = surveyRequestOf(message, epochOf(message.caller, gate, context), context.signal);
      yield surveyMessage(await deps.shares.survey(request));
    },

    async getStoreSize({ caller }, context) {
      epochOf(caller, gate, context);
      return { size: await deps.storeSize() };
    },

    async listLosses({ caller }, context) {
      const reply = await server.losses({ epoch: epochOf(caller, gate, context) });
      const status = statusMessage(reply);
      return reply.status === "ok" ? { status, losses: [...reply.value] } : { status };
    },

    async listPartitions({ caller, ownerNodeId, keptFromMs, closedBeforeMs, after, limit }, context) {
      const reply = await server.partitions({
        epoch: epochOf(caller, gate, context),
        owner: ownerNodeId,
        keptFromMs: Number(keptFromMs),
        ...(closedBeforeMs !== undefined && { closedBeforeMs: Number(closedBeforeMs) }),
        ...(after !== undefined && { after: partitionOf(after) }),
        limit,
      });
      const status = statusMessage(reply);
      return reply.status === "ok" ? { status, partitions: reply.value.map(partitionMessage) } : { status };
    },

    async listHourChecksums({ caller, startMs, endMs }, context) {
      const epoch = epochOf(caller, gate, context);
      const reply = await server.hourChecksums({ epoch, owner: caller!.nodeId, startMs, endMs });
      const hours = reply.status === "ok" ? reply.value : [];
      if (hours === undefined) throw new ConnectError("this store has no checksums", Code.Unimplemented);
      return {
        status: statusMessage(reply),
        startsMs: hours.map(([hourMs]) => hourMs),
        checksums: hours.map(([, checksum]) => checksum),
      };
    },

    async listPartitionChecksums({ caller, partitions, isFolded }, context) {
      const epoch = epochOf(caller, gate, context);
      const reply = await server.checksums({ epoch, partitions: partitions.map(partitionOf), isFolded });
      return { status: statusMessage(reply), checksums: reply.status === "ok" ? [...reply.value!] : [] };
    },

    async pullParts(request, context) {
      const reply = await server.pull(partsRequestOf(request, epochOf(request.caller, gate, context)));
      const status = statusMessage(reply);
      if (reply.status !== "ok") return { status };
      const parts = reply.value.map(({ manifest, pieces }) => ({
        manifest: encodeIds(manifest),
        pieces: pieces.map(pieceMessage),
      }));
      return { status, parts };
    },

    async getReceipts(request, context) {
      const reply = await server.receipts(partsRequestOf(request, epochOf(request.caller, gate, context)));
      const status = statusMessage(reply);
      return reply.status === "ok" ? { status, receipts: reply.value.map(receiptMessage) } : { status };
    },

    async givePieces(request, context) {
      const epoch = epochOf(request.caller, gate, context);
      const parts = [request, ...request.furtherParts].map(({ partition, pieces }) => ({
        partition: partitionOf(partition),
        pieces: pieces.map(pieceOf),
      }));
      const pieces = parts.flatMap((part) => part.pieces);
      const reply = await withRoom(budget, pieces, () => server.give({ epoch, parts }));
      const status = statusMessage(reply);
      if (reply.status !== "ok") return { status };
      const [receipt, ...furtherReceipts] = reply.value.map(receiptMessage);
      return { status, receipt: receipt!, furtherReceipts };
    },

    async *listSeries(request, context) {
      const { caller, acceptsTargets, acceptsValuesOf } = request;
      const epoch = epochOf(caller, gate, context);
      const reply = await catalogue.series({
        epoch,
        acceptsTargets,
        ...(acceptsValuesOf !== "" && { acceptsValuesOf }),
        selector: {
          ...selectorOf(request, context.signal),
          ...(request.acceptsLabelNames && { isForLabelNames: true }),
          ...(request.acceptsJoinedTargets && { joinsPlainTargets: true, isApproximate: true }),
        },
      });
      yield { status: statusMessage(reply) };
      if (reply.status !== "ok") return;
      const packer = new HostPacker();
      for await (const { hostId, series } of reply.value)
        for (const packed of packer.addSeries(hostId, series)) yield { packed };
      yield { packed: packer.take() };
    },

    async listReplicaMetrics(request, context) {
      const epoch = epochOf(request.caller, gate, context);
      const selector = { ...selectorOf(request, context.signal), isForLatest: request.isForLatest };
      const reply = await catalogue.metrics({ epoch, selector });
      const metrics = reply.status === "ok" ? reply.value : [];
      return {
        status: statusMessage(reply),
        metrics: metrics.map((metric) => ({ ...metric, labelNames: [...metric.labelNames] })),
      };
    },

    async *getLatest({ caller, hosts, matchers, sinceMs, acceptsPacked }, context) {
      const epoch = epochOf(caller, gate, context);
      using memory = deps.openAccount?.();
      const control = { hold: (bytes: number) => memory?.hold(bytes), signal: context.signal };
      const reply = await catalogue.latest({
        epoch,
        hostIds: hosts,
        matchers: matchersOf(matchers),
        ...(sinceMs !== undefined && { sinceMs: Number(sinceMs) }),
        control,
      });
      yield* latestMessages(reply, acceptsPacked, control);
    },

    getChanges({ caller, logId, change }, context) {
      epochOf(caller, gate, context);
      const found = changesSince(store.changes, { logId, change: Number(change) });
      return { ...found, change: BigInt(found.change), timestampsMs: found.timestampsMs.map(BigInt) };
    },

    async listReplicaHosts({ caller, prefix, after, limit, seenSinceMs }, context) {
      const epoch = epochOf(caller, gate, context);
      const request = {
        prefix,
        limit,
        ...(after !== "" && { after }),
        ...(seenSinceMs > 0n && { seenSinceMs: Number(seenSinceMs) }),
      };
      const reply = await catalogue.hosts({ epoch, request });
      const status = statusMessage(reply);
      if (reply.status !== "ok") return { status };
      const { hosts, total } = reply.value;
      return {
        status,
        hosts: hosts.map((host) => ({
          ...host,
          lastSeenMs: BigInt(host.lastSeenMs),
          metadata: { ...host.metadata },
        })),
        hostsTotal: BigInt(total),
      };
    },

    async setHostMetadata({ caller, hostId, metadata }, context) {
      const epoch = epochOf(caller, gate, context);
      return { status: statusMessage(await server.answer(epoch, () => store.setMetadata(hostId, metadata))) };
    },

    ...createWatchService(deps),
  };
}

/** The dependencies for storing copies from other brokers. */
export interface CopyReceiver extends Pick<ReplicaServiceDeps, "server" | "budget"> {
  /** The store, if it has dictionaries. Other brokers may then send slots instead of labels. */
  readonly dictionaries?: DictionaryStore | undefined;
  /** Called with the copies after they have been written. */
  readonly receivedCopies?: ((fragments: readonly Fragment[]) => void) | undefined;
}

/** The slots of each stream, by the context of its call. */
const slotsOfStreams = new WeakMap<HandlerContext, ReceivedSlots>();

/**
 * Stores copies that another broker sends.
 *
 * @throws {ConnectError} RESOURCE_EXHAUSTED when there is no room for them, PERMISSION_DENIED unless a member calls
 */
export async function storeCopies(
  {
    server,
    budget,
    dictionaries,
    receivedCopies,
    gate,
  }: CopyReceiver & { readonly gate: WatchedDeps["gate"] },
  { caller, fragments: messages, slotFragments, slotConflictChecks }: WriteReplicasRequest,
  context: HandlerContext,
): Promise<MessageInitShape<typeof WriteReplicasResponseSchema>> {
  const epoch = epochOf(caller, gate, context);
  const slots = slotsOfStreams.get(context) ?? new ReceivedSlots(dictionaries);
  slotsOfStreams.set(context, slots);
  const bare = slots.decode(slotFragments);
  if (!bare.every((fragment) => fragment !== undefined))
    return { unmapped: [...bare.keys()].filter((index) => bare[index] === undefined) };
  for (const [index, fragment] of bare.entries())
    fragment.conflictCheck = conflictCheckOf(slotConflictChecks[index]);
  const fragments = [...messages.map(fragmentFromMessage), ...bare];
  const reply = await withRoom(budget, fragments, () => server.write({ epoch, fragments }));
  const status = statusMessage(reply);
  if (reply.status !== "ok") return { status };
  receivedCopies?.(fragments);
  return { status, fates: fateMessages(reply.value), mapped: slots.learn(messages) };
}

/** Checks that the caller is a member, and returns the epoch of its request. @throws {ConnectError} PERMISSION_DENIED otherwise */
function epochOf(
  caller: ReplicaCaller | undefined,
  gate: WatchedDeps["gate"],
  context: HandlerContext,
): number {
  gate.assertMember(context, callerIdOf(caller));
  return Number(caller!.epoch);
}

async function withRoom<Value>(
  budget: ByteBudget,
  sent: readonly Pick<Piece, "bytes">[],
  work: () => Promise<Value>,
): Promise<Value> {
  const size = sizeOf(sent);
  if (!budget.tryAcquire(size))
    throw new ConnectError("no room for more reports of other brokers", Code.ResourceExhausted);
  try {
    return await work();
  } finally {
    budget.release(size);
  }
}

function selectorOf(
  { hosts, matchers, startMs, endMs }: ListSeriesRequest | ListReplicaMetricsRequest,
  signal: AbortSignal,
): SeriesSelector {
  return {
    ...(hosts.length > 0 && { hostIds: hosts }),
    matchers: matchersOf(matchers),
    signal,
    ...(startMs !== undefined &&
      endMs !== undefined && { range: { startMs: Number(startMs), endMs: Number(endMs) } }),
  };
}

function partsRequestOf(
  { parts, bytesMax }: PullPartsRequest | GetReceiptsRequest,
  epoch: number,
): PartsRequest {
  const named = parts.map(({ partition, ids }) => ({
    partition: partitionOf(partition),
    ids: decodeIds(ids),
  }));
  return { epoch, parts: named, bytesMax: Math.min(bytesMax, answerBytesMax) };
}

function receiptMessage({ held, sumHigh, sumLow, lacking }: Receipt) {
  return { held, sumHigh, sumLow, lacking: encodeIds(lacking) };
}
