import { blockStart, type Fragment, type Partition, StoreError, type WriteFate } from "@mon/store";
import { hasColumns, payloadBytesOf, rowsOf } from "@mon/store/internal";
import { isOlderThanRetention } from "../write-results.ts";

/** The maximum number of fragments, and of bytes, in one write of an import. */
const importFragments = 500;
const importBytes = 1 << 20;

/**
 * Writes the fragments of a partition in batches, and returns their number.
 *
 * @param write - writes regardless of the host's limit of series
 * @throws {StoreError} STORE_FRAGMENT_INVALID, STORE_UNAVAILABLE
 */
export async function importPartition(
  partition: Partition,
  fragments: AsyncIterable<Fragment>,
  write: (fragments: readonly Fragment[]) => Promise<readonly WriteFate[]>,
): Promise<number> {
  const writeAll = async (batch: readonly Fragment[]): Promise<void> => {
    const results = await write(batch);
    assertStored(results);
    // Columns are refused as a whole if their first row has expired.
    const refused = batch.filter((_, i) => results[i]!.status !== "stored").filter(hasColumns);
    for (const fragment of refused) assertStored(await write([...rowsOf(fragment, 1)]));
  };
  const pending: Fragment[] = [];
  let pendingBytes = 0;
  let count = 0;
  for await (const fragment of fragments) {
    assertBelongs(fragment, partition);
    pending.push(fragment);
    pendingBytes += payloadBytesOf(fragment);
    count++;
    if (pending.length < importFragments && pendingBytes < importBytes) continue;
    await writeAll(pending.splice(0));
    pendingBytes = 0;
  }
  await writeAll(pending);
  return count;
}

function assertBelongs(fragment: Fragment, { hostId, blockStartMs }: Partition): void {
  if (fragment.hostId === hostId && blockStart(hostId, fragment.timestampMs) === blockStartMs) return;
  throw new StoreError(
    "STORE_FRAGMENT_INVALID",
    `the fragment of ${fragment.hostId} at ${fragment.timestampMs} is not in the block of ${hostId} at ${blockStartMs}`,
  );
}

function assertStored(results: readonly WriteFate[]): void {
  for (const result of results) {
    // A fragment that is older than the retention would expire immediately, so skipping it loses nothing.
    if (result.status === "stored" || isOlderThanRetention(result)) continue;
    const code = result.status === "retry" ? "STORE_UNAVAILABLE" : "STORE_FRAGMENT_INVALID";
    throw new StoreError(code, `the partition could not be stored: ${result.reason}`);
  }
}
