import type { IncomingMessage } from "node:http";
import type { Transform } from "node:stream";
import { finished } from "node:stream/promises";
import { createGunzip, createInflate, createZstdDecompress } from "node:zlib";
import { Code, ConnectError } from "@connectrpc/connect";
import { allowSlowBody } from "@mon/rpc";
import { MalformedInput } from "../formats/series-samples.ts";
import { Refusal } from "../refusal.ts";

const chunkSize = 65_536;
const decompressors: ReadonlyMap<string, () => Transform> = new Map([
  ["gzip", (): Transform => createGunzip({ chunkSize })],
  ["deflate", (): Transform => createInflate({ chunkSize })],
  ["zstd", (): Transform => createZstdDecompress({ chunkSize })],
]);

/** Maximum wait for the sender's next bytes. It is long because the source of `vmctl vm-native` may search for a while. */
const silenceMsMax = 120_000;
/** Maximum time spent draining a failed request before the response is sent. */
const discardMsMax = 10_000;

/**
 * Returns the decompressed body of a request, with no limit on its total duration. It is read only as fast as it is consumed.
 *
 * @param stop - aborts the wait for the sender; its reason is thrown
 * @throws {Refusal} 415 for an unknown compression. Reading throws {@link MalformedInput} if the body cannot be decompressed,
 *   and {@link ConnectError} if the sender stalls or disconnects
 */
export function streamedBody(request: IncomingMessage, stop: AbortSignal): AsyncIterable<Buffer> {
  const encoding = request.headers["content-encoding"]?.toLowerCase() || "identity";
  const decompressor = decompressors.get(encoding);
  if (decompressor === undefined && encoding !== "identity")
    throw new Refusal(415, `content-encoding: expected gzip, deflate or zstd, got ${encoding.slice(0, 64)}`);
  allowSlowBody(request);
  return chunksOf(request, encoding, decompressor, stop);
}

async function* chunksOf(
  request: IncomingMessage,
  encoding: string,
  createDecompressor: (() => Transform) | undefined,
  stop: AbortSignal,
): AsyncGenerator<Buffer, void, void> {
  const decompressor = createDecompressor && request.pipe(createDecompressor());
  // Destroying the request would close its connection, and no response could be sent.
  const chunks: AsyncIterator<Buffer> = (decompressor ?? request).iterator({ destroyOnReturn: false });
  try {
    for (let isFirst = true; ; isFirst = false) {
      const { done, value } = await nextWithin(chunks, stop);
      if (done) return;
      if (isFirst && value[0] === 0x1f && value[1] === 0x8b)
        throw new MalformedInput("the body is compressed: send it with the header Content-Encoding: gzip");
      yield value;
    }
  } catch (error) {
    if (error instanceof ConnectError || error instanceof MalformedInput) throw error;
    const { message } = error as Error;
    if (error === request.errored) throw new ConnectError(message, Code.Canceled);
    throw new MalformedInput(`the body is not valid ${encoding}: ${message}`);
  } finally {
    void chunks.return?.();
    request.unpipe();
    decompressor?.destroy();
  }
}

async function nextWithin(chunks: AsyncIterator<Buffer>, stop: AbortSignal): Promise<IteratorResult<Buffer>> {
  stop.throwIfAborted();
  const { promise, resolve, reject } = Promise.withResolvers<IteratorResult<Buffer>>();
  const onStop = (): void => reject(stop.reason);
  const onSilence = (): void =>
    reject(new ConnectError(`the request sent nothing for ${silenceMsMax / 1_000} s`, Code.DeadlineExceeded));
  const timer = setTimeout(onSilence, silenceMsMax);
  stop.addEventListener("abort", onStop);
  chunks.next().then(resolve, reject);
  try {
    return await promise;
  } finally {
    clearTimeout(timer);
    stop.removeEventListener("abort", onStop);
  }
}

/**
 * Reads the rest of a request for a limited time, and drops it. A sender that gets a response while it is writing often reports only
 * that the connection was closed.
 */
export async function discardBody(request: IncomingMessage, stop: AbortSignal): Promise<void> {
  const timeout = new AbortController();
  const timer = setTimeout(() => timeout.abort(), discardMsMax);
  // The response is sent whether or not draining succeeds.
  await finished(request.resume(), { signal: AbortSignal.any([stop, timeout.signal]) }).catch(() => {});
  clearTimeout(timer);
}
