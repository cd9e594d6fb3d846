import { StoreError } from "@mon/store";
import type { SegmentFile } from "../segments/segment-file.ts";

/**
 * Whether a segment lacks the label index that it should have, or has a damaged one. It reads no samples. Other damage gives true too,
 * because the rewrite records it.
 */
export async function needsLabelIndex(
  file: SegmentFile,
  unindexedShapesMax: number,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    const { labels, groups } = await file.directory();
    for (const span of labels?.spans ?? []) {
      signal.throwIfAborted();
      if ((await file.readSpans([span])).size === 0) return true;
    }
    let shapes = 0;
    for (const span of labels === undefined ? groups : []) {
      signal.throwIfAborted();
      shapes += (await file.readGroup(span))?.shapeCount ?? Number.POSITIVE_INFINITY;
      if (shapes > unindexedShapesMax) return true;
    }
    return false;
  } catch (error) {
    if (error instanceof StoreError && error.code === "STORE_CORRUPT") return true;
    throw error;
  }
}
