/** The client and server sides of `ScanReplicas`. */
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Client } from "@connectrpc/connect";
import { nextQueryTurn } from "@mon/base/node";
import type {
  ReplicaBatchDigests,
  ReplicaReduction,
  ReplicaReductionSchema,
  ReplicaService,
  ScanReplicasRequest,
  ScanReplicasResponseSchema,
} from "@mon/proto/internal";
import type { PeerReply, PeerRuns, PeerScanRequest } from "@mon/replication";
import { HostPacker, matcherMessages, matchersOf, type PackedHost, unpackHosts } from "@mon/rpc";
import {
  HeldMemory,
  hasJoinedTargets,
  type Reduction,
  reductionKinds,
  Slabs,
  usefulReduction,
} from "@mon/store/internal";
import { replyOf, statusMessage } from "./replica-messages.ts";

type Batch = PeerReply<PeerRuns>;
type SentTarget = [hostId: string, instance: string | null];

/** More targets are not sent, because they have to fit into one message. The reader then lists the series instead. */
const targetsMax = { count: 20_000, bytes: 1024 * 1024 } as const;
/** Further shares of a subset are not sent either, so those instances keep all their series. */
const sharesMax = 10_000;

/**
 * Streams another broker's samples that match a selector.
 *
 * @param nodeId - the id of this broker
 */
export async function* scanOf(
  client: Client<typeof ReplicaService>,
  nodeId: string,
  { epoch, selector, digests: wanted, hostSamplesMax = 0 }: PeerScanRequest,
): AsyncGenerator<Batch> {
  const { hostIds = [], matchers, range, withFlags = false, subset, signal } = selector;
  const request = {
    caller: { nodeId, epoch: BigInt(epoch) },
    hosts: [...hostIds],
    matchers: matcherMessages(matchers),
    startMs: BigInt(range.startMs),
    endMs: BigInt(range.endMs),
    withFlags,
    hostSamplesMax: Math.min(Math.ceil(hostSamplesMax), 2 ** 32 - 1),
    ...(subset && {
      subset: {
        shares: Array.from(subset.shares ?? [], ([instance, share]) => ({ instance, share })).slice(
          0,
          sharesMax,
        ),
        shardIndex: subset.shard?.index ?? 0,
        shardCount: subset.shard?.count ?? 0,
      },
    }),
    ...(wanted && {
      digests: {
        nodeId: wanted.nodeId,
        absentIds: [...(wanted.absentIds ?? [])],
        endMs: BigInt(wanted.endMs),
        ...(wanted.reduction && { reduction: reductionMessage(wanted.reduction) }),
      },
    }),
  };
  const slabs = new Slabs();
  let hosts: PackedHost[] = [];
  using held = new HeldMemory(selector.memory);
  for await (const response of client.scanReplicas(request, { ...(signal && { signal }) })) {
    const { packed, status, missing, digests, targets, joinedTargets, largeHost } = response;
    await nextQueryTurn(signal);
    if (packed !== undefined) held.hold(unpackHosts(packed, hosts, slabs.allocate));
    if (status === undefined) continue;
    yield replyOf(status, () => ({
      hosts: digests === undefined ? hosts : withDigests(hosts, digests),
      targets: parseTargets(targets || joinedTargets),
      largeHost,
      missing,
    }));
    hosts = [];
    slabs.reuse();
    held.release();
  }
}

/** Converts a request from its wire form. Its caller must have been checked. */
export function scanRequestOf(
  message: ScanReplicasRequest,
  epoch: number,
  signal: AbortSignal,
): PeerScanRequest {
  const { caller, hosts, matchers, startMs, endMs, withFlags, subset, digests, hostSamplesMax } = message;
  return {
    epoch,
    selector: {
      ...(hosts.length > 0 && { hostIds: hosts }),
      matchers: matchersOf(matchers),
      range: { startMs: Number(startMs), endMs: Number(endMs) },
      withFlags,
      subset: subset && {
        shares: new Map(subset.shares.map(({ instance, share }) => [instance, share])),
        shard: subset.shardCount > 0 ? { index: subset.shardIndex, count: subset.shardCount } : undefined,
      },
      signal,
    },
    digests: digests && {
      readerId: caller!.nodeId,
      nodeId: digests.nodeId,
      absentIds: digests.absentIds,
      endMs: Number(digests.endMs),
      reduction: reductionOf(digests.reduction),
    },
    hostSamplesMax: hostSamplesMax || undefined,
  };
}

/** Sends batches in messages of bounded size. The last message of each batch has the status. */
export async function* scanMessages(
  batches: AsyncIterable<Batch>,
  { withFlags: hasFlags = false, signal }: Pick<PeerScanRequest["selector"], "withFlags" | "signal"> = {},
): AsyncGenerator<MessageInitShape<typeof ScanReplicasResponseSchema>> {
  const packer = new HostPacker(hasFlags);
  for await (const batch of batches) {
    const status = statusMessage(batch);
    if (batch.status !== "ok") {
      yield { status };
      return;
    }
    const { hosts, largeHost, missing } = batch.value;
    for (const { hostId, runs } of hosts) {
      for (const packed of packer.addRuns(hostId, runs)) {
        yield { packed, hasFlags };
        await nextQueryTurn(signal);
      }
    }
    const digests = hosts[0]?.digests && digestsMessage(hosts);
    const { targets } = batch.value;
    yield {
      packed: packer.take(),
      hasFlags,
      status,
      ...(largeHost && { largeHost }),
      ...(digests && { digests }),
      [targets && hasJoinedTargets(targets) ? "joinedTargets" : "targets"]: formatTargets(targets),
      missing: [...missing],
    };
  }
}

/** Converts a reduction to its wire form. */
function reductionMessage({
  keep,
  isLastOnly = false,
  endMs,
  stepMs,
  rangeMs,
}: Reduction): MessageInitShape<typeof ReplicaReductionSchema> {
  return { keep, isLastOnly, endMs: BigInt(endMs), stepMs: BigInt(stepMs), rangeMs: BigInt(rangeMs) };
}

/** The reduction of a request; undefined when it has none that this broker knows. */
function reductionOf(message: ReplicaReduction | undefined): Reduction | undefined {
  const keep = reductionKinds.find((kind) => kind === message?.keep);
  if (message === undefined || keep === undefined) return undefined;
  const { isLastOnly, endMs, stepMs, rangeMs } = message;
  return usefulReduction({
    keep,
    ...(isLastOnly && { isLastOnly }),
    endMs: Number(endMs),
    stepMs: Number(stepMs),
    rangeMs: Number(rangeMs),
  });
}

function formatTargets(targets: PeerRuns["targets"]): string {
  if (targets === undefined || targets.length > targetsMax.count) return "";
  const text = JSON.stringify(
    targets.map(
      ({ hostId, labels }): SentTarget => [
        hostId,
        labels.find(({ name }) => name === "instance")?.value ?? null,
      ],
    ),
  );
  return Buffer.byteLength(text) > targetsMax.bytes ? "" : text;
}

function parseTargets(text: string): PeerRuns["targets"] {
  if (text === "") return undefined;
  const targets: SentTarget[] = JSON.parse(text);
  return targets.map(([hostId, value]) => ({
    hostId,
    labels: value === null ? [] : [{ name: "instance", value }],
  }));
}

function digestsMessage(hosts: PeerRuns["hosts"]): Pick<ReplicaBatchDigests, "hostIds" | "blocks"> {
  const integers = new Int32Array(hosts.reduce((sum, { digests = [] }) => sum + 1 + digests.length, 0));
  let at = 0;
  for (const { digests = [] } of hosts) {
    integers[at++] = digests.length;
    for (let i = 0; i < digests.length; i++) integers[at++] = digests[i]!;
  }
  return { hostIds: hosts.map(({ hostId }) => hostId).join(" "), blocks: new Uint8Array(integers.buffer) };
}

/**
 * Joins hosts with their digests. The digests drive the result, because a host whose samples are all omitted has no runs.
 *
 * @throws {RangeError} if the digests are truncated
 */
function withDigests(
  hosts: readonly PackedHost[],
  { hostIds, blocks }: ReplicaBatchDigests,
): PeerRuns["hosts"] {
  const view = new DataView(blocks.buffer, blocks.byteOffset, blocks.length);
  let at = 0;
  let next = 0;
  return hostIds.split(" ").map((hostId) => {
    const digests: number[] = [];
    for (let left = view.getInt32(4 * at++, true); left > 0; left--)
      digests.push(view.getInt32(4 * at++, true));
    return { hostId, runs: hosts[next]?.hostId === hostId ? hosts[next++]!.runs : [], digests };
  });
}
