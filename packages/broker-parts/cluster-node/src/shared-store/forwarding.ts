import type { MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError, type HandlerContext } from "@connectrpc/connect";
import type { ClusterState } from "@mon/cluster";
import type { ForwardRequest, ForwardResponseSchema } from "@mon/proto/internal";
import { epochOf } from "@mon/replication";
import type { Fragment, WriteFate } from "@mon/store";
import { assertNotOutdated, type KnownPeers } from "../forwarding/outdated-messages.ts";
import { type FlushStream, refusalOf } from "../peers/flush-stream.ts";
import {
  fateMessages,
  fatesFromMessages,
  fragmentFromMessage,
  fragmentMessage,
  sizeOf,
} from "../peers/fragment-messages.ts";
import type { MemberServices } from "../peers/member-services.ts";
import type { PeerGate } from "../peers/peer-gate.ts";

/**
 * Forwards fragments to another broker, which stores them.
 *
 * @param self - this broker's id, and the state whose ring chose the receiver
 * @returns one result for each fragment, in order
 * @throws {ConnectError} RESOURCE_EXHAUSTED when it has no room; any other when it is not known whether it stored them
 */
export async function forwardTo(
  flushes: FlushStream,
  { nodeId, state }: ForwardingMember,
  fragments: readonly Fragment[],
): Promise<readonly WriteFate[]> {
  const ringEpoch = BigInt(epochOf(state));
  const value = { nodeId, hops: 1, ringEpoch, fragments: fragments.map(fragmentMessage) };
  const outcome = await flushes.send({ case: "forward", value }, sizeOf(fragments));
  if (outcome.case !== "forwarded") throw refusalOf(outcome);
  return fatesFromMessages(outcome.value.fates, fragments.length);
}

interface ForwardingMember {
  readonly nodeId: string;
  readonly state: ClusterState;
}

/** The dependencies for storing forwarded reports. */
export interface ForwardDeps {
  readonly member: Pick<ForwardingMember, "state">;
  readonly peers: KnownPeers;
  readonly gate: PeerGate;
  /** Stores fragments, or returns undefined if the memory budget is full. */
  readonly take: MemberServices["take"];
}

/**
 * Stores what another broker forwards.
 *
 * @throws {ConnectError} PERMISSION_DENIED unless the caller is a member, RESOURCE_EXHAUSTED if the budget is full, ABORTED for
 * an outdated message, and INVALID_ARGUMENT for fragments that have been forwarded more than once
 */
export async function takeForwarded(
  { member, peers, gate, take }: ForwardDeps,
  { nodeId, hops, ringEpoch, fragments: messages }: ForwardRequest,
  context: HandlerContext,
): Promise<MessageInitShape<typeof ForwardResponseSchema>> {
  gate.assertMember(context, nodeId);
  if (hops !== 1) throw new ConnectError(`expected one hop, got ${hops}`, Code.InvalidArgument);
  assertNotOutdated(peers, { nodeId, ringEpoch });
  const fragments = messages.map(fragmentFromMessage);
  const fates = take(fragments, sizeOf(fragments), Number(ringEpoch));
  if (fates === undefined)
    throw new ConnectError("no room for more reports of other brokers", Code.ResourceExhausted);
  const results = await fates;
  if (results.some(({ status }) => status === "retry")) assertNotOutdated(peers, { nodeId, ringEpoch });
  return { fates: fateMessages(results), ringEpoch: BigInt(member.state.ring.epoch) };
}
