import { type Fragment, type Partition, StoreError } from "@mon/store";
import { fragmentsOfColumns, murmur3 } from "@mon/store/internal";
import { readBlock } from "./block-contents.ts";
import type { BucketDeps } from "./stored-fragments.ts";

/**
 * Yields all samples of a partition as fragments, ordered by timestamp. Unpacked fragments are yielded as they were written, and
 * packed samples as one new fragment for each timestamp. The whole block is held in memory meanwhile.
 *
 * @throws {StoreError} STORE_UNAVAILABLE; STORE_CORRUPT if some data is damaged, after everything readable has been yielded
 */
export async function* exportPartition(deps: BucketDeps, partition: Partition): AsyncGenerator<Fragment> {
  const contents = await readBlock(deps, partition);
  const columns = await contents.packedColumns();
  const missing = [...contents.damage];
  const fragments = contents.fragments.filter((fragment) => {
    if (isWhole(fragment)) return true;
    missing.push(`a fragment at ${fragment.timestampMs}: it does not match its id`);
    return false;
  });
  let next = 0;
  for (const made of fragmentsOfColumns(partition.hostId, columns)) {
    while (next < fragments.length && fragments[next]!.timestampMs < made.timestampMs)
      yield fragments[next++]!;
    yield made;
  }
  while (next < fragments.length) yield fragments[next++]!;
  if (missing.length === 0) return;
  const others = missing.length === 1 ? "" : `, and ${missing.length - 1} more`;
  throw new StoreError(
    "STORE_CORRUPT",
    `the partition cannot be read in full, it lacks ${missing[0]}${others}`,
  );
}

export function isWhole({ bytes, idHigh, idLow }: Fragment): boolean {
  const { high, low } = murmur3(bytes);
  return high === idHigh && low === idLow;
}
