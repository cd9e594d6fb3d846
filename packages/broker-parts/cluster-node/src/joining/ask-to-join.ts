import { Code, ConnectError } from "@connectrpc/connect";
import type { MemberFacts } from "@mon/cluster";
import type { JoinResponse } from "@mon/proto/internal";
import type { PeerCredentials } from "../access/peer-credentials.ts";
import type { PeerClients } from "../peers/peer-clients.ts";
import { refusalTrailer } from "../peers/refusal-trailer.ts";
import { refusedStart } from "./cluster-start-error.ts";
import type { Attempt } from "./retry.ts";

/** The timeout for one member. It is safe to retry, with the same member or another. */
const timeoutMs = 2_000;

export interface JoinDeps {
  readonly clients: PeerClients;
  readonly credentials: PeerCredentials | undefined;
  /** Empty if the broker has not been in a cluster. */
  readonly clusterId: string;
  readonly member: MemberFacts;
  readonly isStoreShared: boolean;
  readonly signal: AbortSignal;
}

/**
 * Asks members in turn to add this broker, or to update what the cluster knows of it, until one does.
 *
 * @throws {ClusterStartError} for a permanent refusal; the signal's reason if it is aborted
 */
export async function askToJoin(
  addresses: readonly string[],
  { clients, credentials, clusterId, member, isStoreShared, signal }: JoinDeps,
): Promise<Attempt<JoinResponse>> {
  const failures: string[] = [];
  for (const address of addresses) {
    try {
      const request = {
        clusterId,
        member,
        isStoreShared,
        adminToken: credentials?.adminTokenFor(address) ?? "",
      };
      const result = await clients.once(address, (client) => client.join(request, { timeoutMs, signal }));
      credentials?.accept(result);
      return { result };
    } catch (error) {
      signal.throwIfAborted();
      failures.push(`${address}: ${failureOf(error, member)}`);
    }
  }
  return { reason: failures.join("; ") };
}

/** Returns a human-readable reason for a failed call. @throws {ClusterStartError} if the peer has refused this broker permanently */
export function failureOf(error: unknown, { nodeId }: Pick<MemberFacts, "nodeId">): string {
  const { code, rawMessage, metadata } = ConnectError.from(error);
  const refusal = metadata.get(refusalTrailer);
  if (refusal !== null || code === Code.InvalidArgument || code === Code.PermissionDenied)
    throw refusedStart(nodeId, refusal ?? "", rawMessage);
  return rawMessage;
}
