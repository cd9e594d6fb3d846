import type { Http2ServerRequest, ServerOptions } from "node:http2";
import { Code, ConnectError } from "@connectrpc/connect";

/** Bytes of a call's metadata, as HTTP/2 counts them. */
const metadataBytesMax = 16_384;
/** What HTTP/2 adds to the bytes of each name and value. */
const pairBytes = 32;

/**
 * Sets a server's header limit above the metadata limit of a call, so that a call with too much metadata gets an error message.
 * Beyond its own limit, Node resets the stream without one. For a single value above 64 KiB or a block of more than nine frames,
 * Node closes the whole connection. A client that respects the announced limit sends neither.
 */
export function withHeaderLimits(options: ServerOptions): ServerOptions {
  const settings = { ...options.settings, maxHeaderListSize: 4 * metadataBytesMax };
  return { ...options, settings, maxHeaderListPairs: (4 * metadataBytesMax) / pairBytes };
}

/** Why a call with too much metadata is refused; undefined for any other. @see RFC 9113, §6.5.2 */
export function metadataRefusal({ rawHeaders }: Http2ServerRequest): ConnectError | undefined {
  let bytes = (rawHeaders.length / 2) * pairBytes;
  for (const text of rawHeaders) bytes += text.length;
  if (bytes <= metadataBytesMax) return undefined;
  return new ConnectError(
    `expected metadata of at most ${metadataBytesMax} bytes, got ${bytes}`,
    Code.ResourceExhausted,
  );
}
