import type { MessageInitShape } from "@bufbuild/protobuf";
import { type Client, ConnectError } from "@connectrpc/connect";
import type {
  ReadReplicasResponseSchema,
  ReplicaReducedBlockSchema,
  ReplicaReduction,
  ReplicaReductionSchema,
  ReplicaService,
} from "@mon/proto";
import type { PeerReply, PeerRuns, PeerSelectRequest } from "@mon/replication";
import { matcherMessages } from "@mon/rpc";
import { type Reduction, reductionKinds, usefulReduction } from "@mon/store";
import {
  ColumnDecoder,
  ColumnEncoder,
  type ColumnMessage,
  columnBytes,
  messageBytes,
  replyOf,
  statusMessage,
} from "./replica-messages.ts";

/**
 * Reads many hosts of another broker, on a call of its own.
 *
 * @param nodeId - the id of this broker
 */
export async function selectOf(
  client: Client<typeof ReplicaService>,
  nodeId: string,
  { epoch, hostIds, startMs, endMs, matchers, reduction, owner = "", signal }: PeerSelectRequest,
): Promise<PeerReply<PeerRuns | undefined>> {
  async function* request() {
    yield {
      caller: { nodeId, epoch: BigInt(epoch) },
      // An older broker ignores `selection`, reads one timestamp of this host, and responds without `selected`.
      hostId: hostIds[0] ?? "",
      matchers: matcherMessages(matchers),
      selection: {
        hosts: [...hostIds],
        startMs: BigInt(startMs),
        endMs: BigInt(endMs),
        ownerNodeId: owner,
        ...(reduction && { reduction: reductionMessage(reduction) }),
      },
    };
  }
  const decoder = new ColumnDecoder();
  const hosts: PeerRuns["hosts"][number][] = [];
  let reply: PeerReply<PeerRuns | undefined> | undefined;
  for await (const { status, selected, missing } of client.readReplicas(request(), { signal })) {
    for (const { hostId, series, reduced } of selected?.hosts ?? []) {
      hosts.push({
        hostId,
        runs: series.map((column) => decoder.decodeRun(column)),
        reduced: reduced.map(({ blockStartMs, idHigh, idLow, isOmitted }) => ({
          blockStartMs: Number(blockStartMs),
          idHigh,
          idLow,
          isOmitted,
        })),
      });
    }
    if (status !== undefined) reply = replyOf(status, () => selected && { hosts, missing });
  }
  if (reply === undefined) throw new ConnectError("the broker ended the answer before all columns had come");
  return reply;
}

type BlockMessage = MessageInitShape<typeof ReplicaReducedBlockSchema>;
/** The approximate encoded size of a `ReplicaReducedBlock`, which identifies a block that was not sent with all its samples. */
const blockBytes = 22;

/** Converts a reduction to its wire form. */
export function reductionMessage({
  keep,
  isLastOnly = false,
  endMs,
  stepMs,
  rangeMs,
}: Reduction): MessageInitShape<typeof ReplicaReductionSchema> {
  return { keep, isLastOnly, endMs: BigInt(endMs), stepMs: BigInt(stepMs), rangeMs: BigInt(rangeMs) };
}

/** The reduction of a request; undefined when it has none that this broker knows. */
export function reductionOf(message: ReplicaReduction | undefined): Reduction | undefined {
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

/** Splits the reply to a selection into messages of bounded size. The last one has the status. */
export function* selectedMessages(
  reply: PeerReply<PeerRuns | undefined>,
): Generator<MessageInitShape<typeof ReadReplicasResponseSchema>> {
  const status = statusMessage(reply);
  if (reply.status !== "ok" || reply.value === undefined) {
    yield { status };
    return;
  }
  const encoder = new ColumnEncoder();
  let hosts: { hostId: string; series: ColumnMessage[]; reduced?: BlockMessage[] }[] = [];
  let bytes = 0;
  for (const { hostId, runs, reduced = [] } of reply.value.hosts) {
    const blocks = reduced.map((block) => ({ ...block, blockStartMs: BigInt(block.blockStartMs) }));
    hosts.push({ hostId, series: [], reduced: blocks });
    bytes += blockBytes * blocks.length;
    for (const run of runs) {
      for (const message of encoder.encode(run)) {
        if (hosts.at(-1)?.hostId !== hostId) hosts.push({ hostId, series: [] });
        hosts.at(-1)!.series.push(message);
        bytes += columnBytes(message);
        if (bytes < messageBytes) continue;
        yield { selected: { hosts } };
        hosts = [];
        bytes = 0;
      }
    }
  }
  yield { selected: { hosts }, status, missing: [...reply.value.missing] };
}
