import type { MessageInitShape } from "@bufbuild/protobuf";
import type { ReadReplicasRequest, ReadReplicasResponseSchema } from "@mon/proto/internal";
import type { ReadPeer } from "@mon/replication";
import { matchersOf } from "@mon/rpc";
import { bytesOf, seriesMessage, statusMessage } from "./replica-messages.ts";

/**
 * Answers one request of `ReadReplicas` with a scan. Brokers of 0.5.0 read one timestamp of one host that way, to check whether they are
 * ready for queries. Each series is one message, and the last message has the status.
 */
export async function* answerHostRead(
  server: ReadPeer,
  { hostId, matchers, startMs, endMs }: ReadReplicasRequest,
  epoch: number,
  signal: AbortSignal,
): AsyncGenerator<MessageInitShape<typeof ReadReplicasResponseSchema>> {
  const range = { startMs: Number(startMs), endMs: Number(endMs) };
  const selector = { hostIds: [hostId], matchers: matchersOf(matchers), range, withFlags: true, signal };
  const missing: string[] = [];
  for await (const reply of server.scan({ epoch, selector })) {
    if (reply.status !== "ok") {
      yield { status: statusMessage(reply) };
      return;
    }
    missing.push(...reply.value.missing);
    for (const { series, timestampsMs, values, flags } of reply.value.hosts.flatMap(({ runs }) => runs)) {
      const arrays = { timestampsMs: bytesOf(timestampsMs), values: bytesOf(values) };
      yield { columns: [{ ...seriesMessage(series), ...arrays, ...(flags && { flags: bytesOf(flags) }) }] };
    }
  }
  yield { status: statusMessage({ status: "ok", epoch, value: undefined }), missing };
}
