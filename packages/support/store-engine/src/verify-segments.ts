import type { VerifyResult } from "@mon/store/internal";
import type { VerifyDeps } from "./backend.ts";
import type { Contents } from "./contents.ts";
import { rangeOfWindow } from "./segments/format.ts";
import { scrub } from "./segments/scrub.ts";

/** Verifies the checksums of all segments. */
export async function verifySegments(contents: Contents, pace: VerifyDeps["pace"]): Promise<VerifyResult> {
  let bytes = 0;
  const damage: string[] = [];
  for (const segment of contents.segments.all) {
    // One at a time, so that a slow verification keeps few merged files on the disk.
    using pinned = contents.segments.pin(rangeOfWindow(segment.info));
    if (!pinned.segments.includes(segment)) continue;
    const found = await scrub(segment, async (size) => {
      bytes += size;
      await pace(size);
    });
    if (found !== undefined) {
      contents.noteUnreadable(found);
      damage.push(found);
    }
    if (!segment.isIndexed) contents.merger.wake();
  }
  return { bytes, damage };
}
