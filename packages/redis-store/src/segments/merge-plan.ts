import { blockMs } from "@mon/store";
import type { SegmentName } from "../keys/segment-field.ts";

/** The hours that a merged segment may span, the longest first. Windows of each length tile a day. */
const windowHours = [24, 4, 1] as const;

/** The maximum size of a merged segment, in bytes. Redis blocks other clients while it stores one. */
export const mergeBytesMax: number = 16 * 1024 * 1024;

/**
 * Returns the sets of segments that are to be merged into one each: those within the longest window that has ended and is not
 * too large. Without late samples, a page is therefore copied twice after its block has closed.
 *
 * @param segments - of one host and day
 */
export function planMerges<Name extends SegmentName>(
  segments: readonly Name[],
  closedBeforeMs: number,
): Name[][] {
  const merges: Name[][] = [];
  let left = segments;
  for (const length of windowHours) {
    for (let start = 0; start < 24 && left.length > 1; start += length) {
      if (left[0]!.originMs + (start + length) * blockMs > closedBeforeMs) break;
      const window = (2 ** length - 1) << start;
      const within = left.filter(({ hours }) => (hours & ~window) === 0);
      if (within.length < 2 || within.reduce((sum, { bytes }) => sum + bytes, 0) > mergeBytesMax) continue;
      merges.push(within);
      left = left.filter((segment) => !within.includes(segment));
    }
  }
  return merges;
}
