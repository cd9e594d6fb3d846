import type { Http2ServerRequest, ServerOptions } from "node:http2";
import { Code, ConnectError } from "@connectrpc/connect";

/** Bytes of a call's metadata, as HTTP/2 counts them. */
export const metadataBytesMax = 16_384;
/** The field that is added to metadata that was shortened, with the size that it was sent in. */
export const sentBytesField = "mon-metadata-bytes";
/** What HTTP/2 adds to the bytes of each name and value. */
const pairBytes = 32;

/**
 * Sets the header limit of a server above the limit of a call, so that a call with too much metadata gets an error: Node resets a
 * stream beyond its own limit without one.
 */
export function withHeaderLimits(options: ServerOptions): ServerOptions {
  const settings = { ...options.settings, maxHeaderListSize: 4 * metadataBytesMax };
  return { ...options, settings, maxHeaderListPairs: (4 * metadataBytesMax) / pairBytes };
}

/** Why a call with too much metadata is refused; undefined for any other. @see RFC 9113, §6.5.2 */
export function metadataRefusal({ headers, rawHeaders }: Http2ServerRequest): ConnectError | undefined {
  let bytes = (rawHeaders.length / 2) * pairBytes;
  for (const text of rawHeaders) bytes += text.length;
  const sentBytes = headers[sentBytesField];
  if (bytes <= metadataBytesMax && sentBytes === undefined) return undefined;
  const got = sentBytes === undefined ? bytes : `${Number(sentBytes) || bytes} or more`;
  return new ConnectError(
    `expected metadata of at most ${metadataBytesMax} bytes, got ${got}`,
    Code.ResourceExhausted,
  );
}
