import { constants, zstdCompressSync, zstdDecompressSync } from "node:zlib";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError, type HandlerContext } from "@connectrpc/connect";
import { freeBuffer } from "@mon/base/internal";
import type { ByteBudget } from "@mon/intake";
import type { ForwardSeriesRequest, ForwardSeriesResponseSchema, SeriesSender } from "@mon/proto/internal";
import { MessageBuffers, peerMessageBytesMax } from "@mon/rpc";
import type { PeerGate } from "../peers/peer-gate.ts";
import { assertNotOutdated, type KnownPeers } from "./outdated-messages.ts";

type Response = MessageInitShape<typeof ForwardSeriesResponseSchema>;

/** Stores the series that other brokers forward. */
export interface SeriesReceiver {
  /** The budget for all data from other brokers. */
  readonly budget: ByteBudget;
  /** It must not use the parts after it has settled. */
  readonly store: (
    parts: readonly Buffer[],
    senders: readonly SeriesSender[],
    epoch: number,
  ) => Promise<Response>;
}

const buffers = new MessageBuffers();

/** A larger window would take a fresh mapping of memory for each message, whose page faults cost more than the compression. */
const params = { [constants.ZSTD_c_compressionLevel]: 1, [constants.ZSTD_c_windowLog]: 15 };

/** Joins and compresses parts. Their labels are ten times the size of their values, and often travel between zones. */
export function compressParts(
  parts: readonly { readonly pieces: readonly Uint8Array[]; readonly bytes: number }[],
): Uint8Array {
  const joined = buffers.take(parts.reduce((sum, { bytes }) => sum + bytes, 0));
  let size = 0;
  for (const { pieces } of parts)
    for (const piece of pieces) {
      joined.set(piece, size);
      size += piece.length;
    }
  const compressed = zstdCompressSync(joined.subarray(0, size), { params, pledgedSrcSize: size });
  buffers.give(joined);
  return compressed;
}

/** @throws {ConnectError} PERMISSION_DENIED unless a member calls, RESOURCE_EXHAUSTED if the budget is full, INVALID_ARGUMENT */
export async function takeSeries(
  {
    budget,
    store,
    gate,
    peers,
  }: SeriesReceiver & { readonly peers: KnownPeers; readonly gate: Pick<PeerGate, "assertMember"> },
  { nodeId, senders, sizes, compressed, ringEpoch }: ForwardSeriesRequest,
  context: HandlerContext,
): Promise<Response> {
  gate.assertMember(context, nodeId);
  assertNotOutdated(peers, { nodeId, ringEpoch });
  const size = sizes.reduce((sum, each) => sum + each, 0);
  if (size > peerMessageBytesMax || sizes.length !== senders.length)
    throw new ConnectError(
      `sizes: expected one for each sender, and at most ${peerMessageBytesMax} bytes`,
      Code.InvalidArgument,
    );
  // The other half is left for copies, on which brokers have already spent their time.
  if (2 * budget.used > budget.max || !budget.tryAcquire(size))
    throw new ConnectError("no room for more reports of other brokers", Code.ResourceExhausted);
  try {
    const joined = zstdDecompressSync(compressed, {
      maxOutputLength: size,
      chunkSize: Math.max(size + 1, Buffer.poolSize),
    });
    if (joined.length !== size)
      throw new ConnectError(
        `compressed: expected ${size} bytes, got ${joined.length}`,
        Code.InvalidArgument,
      );
    let end = 0;
    const parts = sizes.map((bytes) => {
      end += bytes;
      return joined.subarray(end - bytes, end);
    });
    const response = await store(parts, senders, Number(ringEpoch));
    freeBuffer(joined.buffer);
    return response;
  } finally {
    budget.release(size);
  }
}
