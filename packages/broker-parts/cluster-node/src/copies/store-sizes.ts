import type { MessageInitShape } from "@bufbuild/protobuf";
import type { ListStoreSizesResponseSchema, StoreSizeSchema } from "@mon/proto";
import { ReplicaService } from "@mon/proto/internal";
import { callPeers, describePeerFailure, type PeerCluster, peersOf } from "@mon/rpc";

export type OwnStoreSize = () => Promise<MessageInitShape<typeof StoreSizeSchema>>;

const timeoutMs = 3_000;

/** Collects the sizes of all members' stores. Shares of the ring do not show them, because hosts differ in size. */
export async function listStoreSizes(
  cluster: PeerCluster<typeof ReplicaService>,
  own: OwnStoreSize,
): Promise<MessageInitShape<typeof ListStoreSizesResponseSchema>> {
  const peers = peersOf(cluster, ReplicaService);
  const { responses, failures } = await callPeers(peers, { timeoutMs }, (peer, { nodeId, options }) =>
    peer.getStoreSize({ caller: { nodeId } }, options),
  );
  const stores = [await own(), ...responses.flatMap(({ size }) => size ?? [])];
  return { stores, missing: failures.map(describePeerFailure) };
}
