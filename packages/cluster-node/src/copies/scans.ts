/** Both ends of `ScanReplicas`. */
import type { MessageInitShape } from "@bufbuild/protobuf";
import { type Client, Code, ConnectError } from "@connectrpc/connect";
import type { ReplicaService, ScanReplicasResponseSchema } from "@mon/proto";
import type { PeerReply, PeerRuns, PeerScanRequest } from "@mon/replication";
import { matcherMessages } from "@mon/rpc";
import { HostPacker, type PackedHost, unpackHosts } from "./packed-hosts.ts";
import { replyOf, statusMessage } from "./replica-messages.ts";

type Batch = PeerReply<PeerRuns | undefined>;

/**
 * Reads what another broker has of a selector.
 *
 * @param nodeId - who asks
 */
export async function* scanOf(
  client: Client<typeof ReplicaService>,
  nodeId: string,
  { epoch, selector }: PeerScanRequest,
): AsyncGenerator<Batch> {
  const { hostIds = [], matchers, range, signal } = selector;
  const request = {
    caller: { nodeId, epoch: BigInt(epoch) },
    hosts: [...hostIds],
    matchers: matcherMessages(matchers),
    startMs: BigInt(range.startMs),
    endMs: BigInt(range.endMs),
  };
  let hosts: PackedHost[] = [];
  try {
    for await (const { packed, status, missing } of client.scanReplicas(request, {
      ...(signal && { signal }),
    })) {
      if (packed !== undefined) unpackHosts(packed, hosts);
      if (status === undefined) continue;
      yield replyOf(status, () => ({ hosts, missing }));
      hosts = [];
    }
  } catch (error) {
    if (!(error instanceof ConnectError && error.code === Code.Unimplemented)) throw error;
    yield { status: "ok", epoch, value: undefined };
  }
}

/** Sends batches in messages of bounded size. The last message of each batch has the status. */
export async function* scanMessages(
  batches: AsyncIterable<Batch>,
): AsyncGenerator<MessageInitShape<typeof ScanReplicasResponseSchema>> {
  const packer = new HostPacker();
  for await (const batch of batches) {
    const status = statusMessage(batch);
    if (batch.status !== "ok") {
      yield { status };
      return;
    }
    if (batch.value === undefined) throw new ConnectError("this store cannot be scanned", Code.Unimplemented);
    for (const { hostId, runs } of batch.value.hosts)
      for (const packed of packer.addRuns(hostId, runs)) yield { packed };
    yield { packed: packer.take(), status, missing: [...batch.value.missing] };
  }
}
