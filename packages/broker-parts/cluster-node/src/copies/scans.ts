/** The client and server sides of `ScanReplicas`. */
import type { MessageInitShape } from "@bufbuild/protobuf";
import { type Client, Code, ConnectError } from "@connectrpc/connect";
import type { ReplicaHostDigests, ReplicaService, ScanReplicasResponseSchema } from "@mon/proto";
import type { PeerReply, PeerRuns, PeerScanRequest } from "@mon/replication";
import { matcherMessages } from "@mon/rpc";
import type { ReducedBlock } from "@mon/store";
import { HostPacker, type PackedHost, unpackHosts } from "./packed-hosts.ts";
import { replyOf, statusMessage } from "./replica-messages.ts";
import { reductionMessage } from "./selections.ts";

type Batch = PeerReply<PeerRuns | undefined>;

/**
 * Streams another broker's samples that match a selector.
 *
 * @param nodeId - the id of this broker
 */
export async function* scanOf(
  client: Client<typeof ReplicaService>,
  nodeId: string,
  { epoch, selector, digests: wanted }: PeerScanRequest,
): AsyncGenerator<Batch> {
  const { hostIds = [], matchers, range, signal } = selector;
  const request = {
    caller: { nodeId, epoch: BigInt(epoch) },
    hosts: [...hostIds],
    matchers: matcherMessages(matchers),
    startMs: BigInt(range.startMs),
    endMs: BigInt(range.endMs),
    ...(wanted && {
      digests: {
        nodeId: wanted.nodeId,
        endMs: BigInt(wanted.endMs),
        ...(wanted.reduction && { reduction: reductionMessage(wanted.reduction) }),
      },
    }),
  };
  let hosts: PackedHost[] = [];
  try {
    for await (const { packed, status, missing, digests } of client.scanReplicas(request, {
      ...(signal && { signal }),
    })) {
      if (packed !== undefined) unpackHosts(packed, hosts);
      if (status === undefined) continue;
      yield replyOf(status, () => ({
        hosts: digests.length === 0 ? hosts : withDigests(hosts, digests),
        missing,
      }));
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
    const digests = batch.value.hosts.flatMap(({ hostId, reduced }) =>
      reduced ? [{ hostId, blocks: encodeDigests(reduced) }] : [],
    );
    yield { packed: packer.take(), status, digests, missing: [...batch.value.missing] };
  }
}

/** Joins hosts with their digests. The digests drive the result, because a host whose samples are all omitted has no runs. */
function withDigests(
  hosts: readonly PackedHost[],
  digests: readonly ReplicaHostDigests[],
): PeerRuns["hosts"] {
  const runs = new Map(hosts.map((host) => [host.hostId, host.runs]));
  return digests.map(({ hostId, blocks }) => ({
    hostId,
    runs: runs.get(hostId) ?? [],
    reduced: decodeDigests(blocks),
  }));
}

const digestBytes = 17;

function encodeDigests(blocks: readonly ReducedBlock[]): Uint8Array {
  const bytes = Buffer.allocUnsafe(digestBytes * blocks.length);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  for (let i = 0, at = 0; i < blocks.length; i++, at += digestBytes) {
    const { blockStartMs, idHigh, idLow, isOmitted } = blocks[i]!;
    view.setFloat64(at, blockStartMs, true);
    view.setUint32(at + 8, idHigh, true);
    view.setUint32(at + 12, idLow, true);
    view.setUint8(at + 16, isOmitted === true ? 1 : 0);
  }
  return bytes;
}

/** Decodes the digests of a host's blocks. @throws {RangeError} if the bytes are truncated */
function decodeDigests({ buffer, byteOffset, length }: Uint8Array): ReducedBlock[] {
  const view = new DataView(buffer, byteOffset, length);
  const blocks: ReducedBlock[] = [];
  for (let at = 0; at < length; at += digestBytes) {
    blocks.push({
      blockStartMs: view.getFloat64(at, true),
      idHigh: view.getUint32(at + 8, true),
      idLow: view.getUint32(at + 12, true),
      isOmitted: view.getUint8(at + 16) === 1,
    });
  }
  return blocks;
}
