import { Code, ConnectError } from "@connectrpc/connect";

/** What heartbeats say about the other members. */
export interface KnownPeers {
  isHeard(nodeId: string): boolean;
  /** The newest epoch of the ring that any member is known to have. */
  readonly newestEpoch: number;
}

/**
 * Checks that a forwarded message is not outdated. After a pause or a partition, it can arrive long after its sender has stored the samples
 * itself, and after a delete of them (P9). A sender that responds to heartbeats has also told the epoch that such a delete has begun.
 *
 * @throws {ConnectError} ABORTED, after which a sender that still waits stores the samples itself
 */
export function assertNotOutdated(
  peers: KnownPeers,
  { nodeId, ringEpoch }: { readonly nodeId: string; readonly ringEpoch: bigint },
): void {
  if (!peers.isHeard(nodeId) || ringEpoch < peers.newestEpoch)
    throw new ConnectError(`${nodeId} was silent, or the ring has changed since it sent this`, Code.Aborted);
}
