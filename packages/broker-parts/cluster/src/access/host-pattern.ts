import { InvalidInputError } from "@mon/base/internal";

/** Characters of a pattern: those of host ids, and the star. */
const patternForm = /^[A-Za-z0-9._*-]{1,128}$/;

/** Maximum stars in a pattern. Each may cost a scan of the rest of the host id. */
const starsMax = 4;

/** @throws {RangeError} when it is not a pattern of host ids */
export function assertHostPattern(pattern: string): void {
  const stars = pattern.split("*").length - 1;
  if (patternForm.test(pattern) && stars <= starsMax) return;
  throw new InvalidInputError(
    `expected a pattern of letters, digits, dots, dashes, underscores and at most ${starsMax} stars, got ${JSON.stringify(pattern)}`,
  );
}

/**
 * Whether a host id matches a pattern, in which a star matches zero or more characters. O(length × stars).
 *
 * @param pattern - one that {@link assertHostPattern} accepts
 */
export function fitsPattern(pattern: string, hostId: string): boolean {
  const [head = "", ...rest] = pattern.split("*");
  if (rest.length === 0) return pattern === hostId;
  const tail = rest.pop()!;
  if (!hostId.startsWith(head) || hostId.length < head.length + tail.length || !hostId.endsWith(tail))
    return false;
  let from = head.length;
  const end = hostId.length - tail.length;
  for (const part of rest) {
    const at = hostId.indexOf(part, from);
    if (at < 0 || at + part.length > end) return false;
    from = at + part.length;
  }
  return true;
}
