import type { DescService } from "@bufbuild/protobuf";
import { type CallOptions, type Client, ConnectError } from "@connectrpc/connect";

/** The members of a cluster, and their clients for one service. */
export interface PeerCluster<Service extends DescService> {
  readonly nodeId: string;
  readonly state: { readonly members: ReadonlyMap<string, { readonly state: string }> };
  /** @throws {ConnectError} UNAVAILABLE at once when the member does not answer heartbeats */
  peer(nodeId: string): { client(service: Service): Client<Service> };
}

/** The brokers that a feature calls. */
export interface Peers<Peer> {
  /** The id of this broker. */
  readonly nodeId: string;
  readonly others: () => readonly string[];
  /** @throws {ConnectError} UNAVAILABLE at once when the member does not answer heartbeats */
  readonly peerOf: (nodeId: string) => Peer;
}

/** Why a call to a member failed. */
export interface PeerFailure {
  readonly peerId: string;
  readonly reason: string;
}

interface PeerCallOptions {
  /** The timeout of each request. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
  /** The members to call; by default {@link Peers.others}. */
  readonly ids?: readonly string[];
}

/** Returns the ids of the other members that have not left. A standalone broker has none. */
export function otherMembers(
  cluster: Pick<PeerCluster<DescService>, "state"> | undefined,
  nodeId: string,
): string[] {
  const members = [...(cluster?.state.members ?? [])];
  return members.flatMap(([id, { state }]) => (id === nodeId || state === "left" ? [] : id));
}

/** Returns the {@link otherMembers} as peers. @param nodeId - this broker's id, for a cluster that does not provide it */
export function peersOf<Service extends DescService>(
  cluster: (Omit<PeerCluster<NoInfer<Service>>, "nodeId"> & { readonly nodeId?: string }) | undefined,
  service: Service,
  nodeId: string = cluster?.nodeId ?? "",
): Peers<Client<Service>> {
  const others = (): string[] => otherMembers(cluster, nodeId);
  return { nodeId, others, peerOf: (id) => cluster!.peer(id).client(service) };
}

/**
 * Calls peers concurrently, and never rejects. Responses and failures are sorted by the ids of the peers.
 *
 * @param call - sends one or more requests to `peerId`, each with this broker's `nodeId` and with `options`
 */
export async function callPeers<Peer, T>(
  { nodeId, others, peerOf }: Peers<Peer>,
  { ids = others(), ...options }: PeerCallOptions,
  call: (peer: Peer, context: { nodeId: string; peerId: string; options: CallOptions }) => Promise<T>,
): Promise<{ responses: T[]; failures: PeerFailure[] }> {
  const sorted = ids.toSorted();
  const results = await Promise.allSettled(
    sorted.map(async (peerId) => await call(peerOf(peerId), { nodeId, peerId, options })),
  );
  return {
    responses: results.flatMap((each) => (each.status === "fulfilled" ? [each.value] : [])),
    failures: results.flatMap((each, i) => ("reason" in each ? peerFailure(sorted[i]!, each.reason) : [])),
  };
}

function peerFailure(peerId: string, error: unknown): PeerFailure {
  return { peerId, reason: ConnectError.from(error).rawMessage };
}

/** Returns a sentence that tells users why a result is incomplete. */
export function describePeerFailure({ peerId, reason }: PeerFailure): string {
  return `${peerId} did not respond: ${reason}`;
}
