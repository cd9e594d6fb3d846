/** The client and server sides of `SurveyReplicas`. */

import type { MessageInitShape } from "@bufbuild/protobuf";
import { type Client, Code, ConnectError } from "@connectrpc/connect";
import type {
  ReplicaService,
  SurveyReplicasRequest,
  SurveyReplicasResponseSchema,
} from "@mon/proto/internal";
import type { PeerReply, Survey, SurveyRequest } from "@mon/replication";
import { matcherMessages, matchersOf } from "@mon/rpc";
import { replyOf, statusMessage } from "./replica-messages.ts";

/** Periods that double in length cover all possible timestamps with fewer bounds. */
const boundsMax = 64;
/** A larger survey is not sent, because it has to fit into one message. */
const surveyBytesMax = 12 * 1024 * 1024;

/** Surveys another broker. @param nodeId - the id of this broker */
export async function surveyOf(
  client: Client<typeof ReplicaService>,
  nodeId: string,
  { epoch, selections, boundsMs, signal }: SurveyRequest,
): Promise<PeerReply<Survey | undefined>> {
  const request = {
    caller: { nodeId, epoch: BigInt(epoch) },
    selections: selections.map(({ matchers, range }) => ({ matchers: matcherMessages(matchers), ...range })),
    boundsMs: [...boundsMs],
  };
  let reply: PeerReply<Survey | undefined> = { status: "ok", epoch, value: undefined };
  for await (const { status, storeMark, hosts, checksums } of client.surveyReplicas(request, { signal })) {
    reply = replyOf(status, () =>
      storeMark === ""
        ? undefined
        : {
            storeMark,
            hosts: JSON.parse(hosts),
            checksums: new BigUint64Array(new Uint8Array(checksums).buffer),
          },
    );
  }
  return reply;
}

/** Converts a request from its wire form. Its caller must have been checked. */
export function surveyRequestOf(
  { selections, boundsMs }: SurveyReplicasRequest,
  epoch: number,
  signal: AbortSignal,
): SurveyRequest {
  if (boundsMs.length < 2 || boundsMs.length > boundsMax)
    throw new ConnectError(
      `expected 2 to ${boundsMax} bounds_ms, got ${boundsMs.length}`,
      Code.InvalidArgument,
    );
  return {
    epoch,
    selections: selections.map(({ matchers, startMs, endMs }) => ({
      matchers: matchersOf(matchers),
      range: { startMs, endMs },
    })),
    boundsMs,
    signal,
  };
}

export function surveyMessage(
  reply: PeerReply<Survey | undefined>,
): MessageInitShape<typeof SurveyReplicasResponseSchema> {
  const status = statusMessage(reply);
  if (reply.status !== "ok" || reply.value === undefined) return { status };
  const { buffer, byteOffset, byteLength } = reply.value.checksums;
  const hosts = JSON.stringify(reply.value.hosts);
  if (Buffer.byteLength(hosts) + byteLength > surveyBytesMax) return { status };
  return {
    status,
    storeMark: reply.value.storeMark,
    hosts,
    checksums: new Uint8Array(buffer, byteOffset, byteLength),
  };
}
