import { crc32 } from "node:zlib";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { createClient } from "@connectrpc/connect";
import type { SnapshotMessage } from "@mon/raft";
import { encodeBatch, formatVersion } from "./batch.ts";
import { raftErrorFromCall } from "./failure.ts";
import { type InstallSnapshotRequestSchema, RaftService } from "./gen/mon/v1/raft_pb.ts";
import { peerFromIdentity } from "./identity.ts";
import type { PeerDeps } from "./outgoing-exchange.ts";
import { PeerConnection } from "./peer-connection.ts";

type Request = MessageInitShape<typeof InstallSnapshotRequestSchema>;

/**
 * Sends a snapshot on a dedicated connection. Chunks are read only as fast as the peer accepts them.
 *
 * @throws {RaftError} the peer's error, or RAFT_UNREACHABLE
 * @throws any error from reading `chunks`, or the reason of `signal` when it is aborted
 */
export async function callInstallSnapshot(
  deps: PeerDeps,
  message: SnapshotMessage,
  chunks: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): Promise<void> {
  signal.throwIfAborted();
  const source: Source = { chunks, failure: undefined };
  const requests = parts(deps, message, source);
  let connection: PeerConnection | undefined;
  try {
    connection = await PeerConnection.open({ ...deps, signal });
    await createClient(RaftService, connection.transport).installSnapshot(requests, { signal });
  } catch (error) {
    signal.throwIfAborted();
    if (source.failure !== undefined) throw source.failure.error;
    throw raftErrorFromCall(error, deps.peer);
  } finally {
    // Stops reading chunks if the peer did not accept them all. This is not awaited, because the reader may hang.
    requests.return(undefined).catch(() => {});
    await connection?.close();
  }
}

/** The chunks and any error from reading them. It is recorded here because Connect only reports that the call failed. */
interface Source {
  readonly chunks: AsyncIterable<Uint8Array>;
  failure: { readonly error: unknown } | undefined;
}

async function* parts(
  { identity, address, options, peer }: PeerDeps,
  message: SnapshotMessage,
  source: Source,
): AsyncGenerator<Request, void, undefined> {
  const header = {
    sender: peerFromIdentity(identity),
    receiverNodeId: peer,
    format: formatVersion,
    message: encodeBatch([message]),
    senderAddress: address ?? "",
    addresses: { ...message.snapshot.conf.addresses },
    timestampMs: message.snapshot.timestampMs ?? 0,
  };
  yield { part: { case: "header", value: header } };
  let offset = 0;
  for await (const chunk of watched(source)) {
    for (let from = 0; from < chunk.byteLength; from += options.snapshotChunkBytes) {
      const data = chunk.subarray(from, from + options.snapshotChunkBytes);
      yield { part: { case: "chunk", value: { offset: BigInt(offset), data, crc32: crc32(data) } } };
      offset += data.byteLength;
    }
  }
  yield { part: { case: "end", value: { sizeBytes: BigInt(offset) } } };
}

/** Yields the chunks and records a read error. An error that the consumer throws into the generator is not recorded. */
async function* watched(source: Source): AsyncGenerator<Uint8Array, void, undefined> {
  const iterator = source.chunks[Symbol.asyncIterator]();
  try {
    for (;;) {
      const next = await iterator.next().catch((error: unknown) => {
        source.failure = { error };
        throw error;
      });
      if (next.done === true) return;
      yield next.value;
    }
  } finally {
    await iterator.return?.();
  }
}
