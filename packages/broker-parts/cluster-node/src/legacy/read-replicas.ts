import type { MessageInitShape } from "@bufbuild/protobuf";
import { nextQueryTurn } from "@mon/base/internal";
import type { ReadReplicasRequest, ReadReplicasResponseSchema, ReplicaReducedBlockSchema } from "@mon/proto";
import type { PeerColumns, PeerReply, PeerRuns, ReplicaServer } from "@mon/replication";
import { matchersOf } from "@mon/rpc";
import { statusMessage } from "../copies/replica-messages.ts";
import { reductionOf } from "../copies/scans.ts";
import { ColumnEncoder, type ColumnMessage, columnBytes, messageBytes } from "./column-messages.ts";

type BlockMessage = MessageInitShape<typeof ReplicaReducedBlockSchema>;
/** The approximate encoded size of a `ReplicaReducedBlock`, which identifies a block that was not sent with all its samples. */
const blockBytes = 22;

/** Answers one request of `ReadReplicas`, with which brokers read while the cluster has members of earlier releases. */
export async function* answerRead(
  server: ReplicaServer,
  { hostId, selection, matchers, ...own }: ReadReplicasRequest,
  epoch: number,
  signal: AbortSignal,
): AsyncGenerator<MessageInitShape<typeof ReadReplicasResponseSchema>> {
  const { startMs, endMs } = selection ?? own;
  const asked = { epoch, startMs: Number(startMs), endMs: Number(endMs), matchers: matchersOf(matchers) };
  const selected = selection && {
    hostIds: selection.hosts,
    reduction: reductionOf(selection.reduction),
    owner: selection.ownerNodeId || undefined,
  };
  const messages = selected
    ? selectedMessages(await server.select({ ...asked, ...selected, signal }))
    : readMessages(await server.read({ ...asked, hostId }));
  for (const message of messages) {
    yield message;
    await nextQueryTurn(signal);
  }
}

/** Splits the reply to a read into messages of bounded size. The last one has the status. */
function* readMessages(
  reply: PeerReply<PeerColumns>,
): Generator<MessageInitShape<typeof ReadReplicasResponseSchema>> {
  const status = statusMessage(reply);
  if (reply.status !== "ok") {
    yield { status };
    return;
  }
  const { columns, conflicts, missing } = reply.value;
  let batch = [];
  let bytes = 0;
  const encoder = new ColumnEncoder();
  for (const column of columns) {
    for (const message of encoder.encode(column)) {
      batch.push(message);
      bytes += columnBytes(message);
      if (bytes < messageBytes) continue;
      yield { columns: batch };
      batch = [];
      bytes = 0;
    }
  }
  yield { columns: batch, status, conflicts: BigInt(conflicts), missing: [...missing] };
}

/** Splits the reply to a selection into messages of bounded size. The last one has the status. */
function* selectedMessages(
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
