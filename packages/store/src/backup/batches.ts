import type { Fragment } from "../fragment/fragment.ts";
import { payloadBytesOf } from "../fragment/fragment-columns.ts";

/** Fragments of this size take a few milliseconds to process. A larger fragment is processed alone. */
const batchBytes = 262_144;

/** Groups fragments as they are made. Those of one chunk can take a hundred times its memory. */
export function* batchesOf(fragments: Iterable<Fragment>): Generator<Fragment[]> {
  let batch: Fragment[] = [];
  let bytes = 0;
  for (const fragment of fragments) {
    if (bytes > 0 && bytes + payloadBytesOf(fragment) > batchBytes) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(fragment);
    bytes += payloadBytesOf(fragment);
  }
  if (batch.length > 0) yield batch;
}
