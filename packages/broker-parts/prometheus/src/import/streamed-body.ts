import type { IncomingMessage } from "node:http";
import { PassThrough } from "node:stream";
import { finished } from "node:stream/promises";
import { Code, ConnectError } from "@connectrpc/connect";
import { type Compression, decompress } from "@mon/base/node";
import { allowSlowBody } from "@mon/rpc";
import { MalformedInput } from "../formats/series-samples.ts";
import { Refusal } from "../refusal.ts";

const compressions: readonly Compression[] = ["gzip", "deflate", "zstd"];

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
  const compression = compressions.find((name) => name === encoding);
  if (compression === undefined && encoding !== "identity")
    throw new Refusal(415, `content-encoding: expected gzip, deflate or zstd, got ${encoding.slice(0, 64)}`);
  allowSlowBody(request);
  return chunksOf(request, compression, stop);
}

async function* chunksOf(
  request: IncomingMessage,
  compression: Compression | undefined,
  stop: AbortSignal,
): AsyncGenerator<Buffer, void, void> {
  // Destroying the request would close its connection, and no response could be sent.
  const compressed = new PassThrough();
  const chunks: AsyncIterator<Buffer> =
    compression === undefined
      ? request.iterator({ destroyOnReturn: false })
      : decompress(compression, request.pipe(compressed));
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
    throw new MalformedInput(`the body is not valid ${compression ?? "identity"}: ${message}`);
  } finally {
    void chunks.return?.();
    request.unpipe();
    compressed.destroy();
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
