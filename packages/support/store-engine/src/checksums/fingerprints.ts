import { blockMs, type Partition } from "@mon/store";
import type { Expiry } from "@mon/store/internal";
import { type ChecksumRequest, unknownChecksum } from "@mon/store/internal";
import { hourOf } from "../segments/format.ts";

/** Returns the checksum of each partition as text. A checksum includes the expired samples that an export omits, so the expiry is added. */
export async function fingerprintsOf(
  checksumsOf: (request: ChecksumRequest) => Promise<BigUint64Array>,
  partitions: readonly Partition[],
  expiry: Expiry | undefined,
): Promise<(string | undefined)[]> {
  const hostIds = [...new Set(partitions.map(({ hostId }) => hostId))];
  const hours = new Set(partitions.map(({ blockStartMs }) => hourOf(blockStartMs)));
  const bounds = [...new Set([...hours].flatMap((hour) => [hour, hour + 1]))].sort((a, b) => a - b);
  const checksums = await checksumsOf({ hostIds, boundsMs: bounds.map((hour) => hour * blockMs) });
  return partitions.map(({ hostId, blockStartMs }) => {
    const checksum =
      checksums[hostIds.indexOf(hostId) * (bounds.length - 1) + bounds.indexOf(hourOf(blockStartMs))];
    return checksum === unknownChecksum ? undefined : `${checksum} ${expiry?.idInBlock(blockStartMs) ?? ""}`;
  });
}
