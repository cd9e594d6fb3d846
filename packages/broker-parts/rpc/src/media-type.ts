import type { IncomingHttpHeaders } from "node:http";

/** Names of UTF-8, and of ASCII, which is a part of it. */
const utf8 = /^(utf-?8|us-ascii)$/;

/**
 * The media type of a request in small letters, without parameters. A charset other than UTF-8 stays in it, so that it is none
 * that a service takes. Empty for a request that names no type.
 *
 * @see RFC 9110, §8.3.1
 */
export function mediaTypeOf({ "content-type": header = "" }: IncomingHttpHeaders): string {
  const [type = "", ...parameters] = header.toLowerCase().split(";");
  const charset = /^\s*charset="?([^"\s]*)"?\s*$/;
  const other = parameters.map((text) => charset.exec(text)?.[1]).find((name) => name && !utf8.test(name));
  return other === undefined ? type.trim() : `${type.trim()}; charset=${other}`;
}
