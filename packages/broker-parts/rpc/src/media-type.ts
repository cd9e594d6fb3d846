import type { IncomingHttpHeaders } from "node:http";

/** Matches the names of UTF-8 and of its subset ASCII. */
const utf8 = /^(utf-?8|us-ascii)$/;

/**
 * Returns the media type of a request in lower case, without parameters, or "" if it has none. A charset other than UTF-8 is kept
 * in the result, so that the type matches none that a service accepts.
 *
 * @see RFC 9110, §8.3.1
 */
export function mediaTypeOf({ "content-type": header = "" }: IncomingHttpHeaders): string {
  const [type = "", ...parameters] = header.toLowerCase().split(";");
  const charset = /^\s*charset="?([^"\s]*)"?\s*$/;
  const other = parameters.map((text) => charset.exec(text)?.[1]).find((name) => name && !utf8.test(name));
  return other === undefined ? type.trim() : `${type.trim()}; charset=${other}`;
}
