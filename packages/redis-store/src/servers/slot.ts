import { slotCount } from "./servers.ts";

/** CRC-16/XMODEM, as Redis Cluster uses it. */
const table = Uint16Array.from({ length: 256 }, (_, byte) => {
  let crc = byte << 8;
  for (let bit = 0; bit < 8; bit++) crc = crc & 0x8000 ? (crc << 1) ^ 0x1021 : crc << 1;
  return crc;
});

/**
 * Returns the slot of a hash tag (the part of a key between the first `{` and the next `}`), or of a key without a tag. Host ids
 * contain no braces, so all keys with `{hostId}` are in the slot of the id.
 *
 * @param tag - in Latin-1
 * @see https://redis.io/docs/latest/operate/oss_and_stack/reference/cluster-spec/#hash-tags
 */
export function slotOf(tag: string): number {
  let crc = 0;
  for (let i = 0; i < tag.length; i++)
    crc = ((crc << 8) & 0xffff) ^ table[((crc >> 8) ^ tag.charCodeAt(i)) & 0xff]!;
  return crc % slotCount;
}

/** Returns the smallest decimal number that hashes to a slot, for use as a hash tag. The first call builds the whole table. */
export function tagOf(slot: number): string {
  if (tags.length === 0) {
    let missing = slotCount;
    for (let i = 0; missing > 0; i++) {
      const at = slotOf(String(i));
      if (tags[at] !== undefined) continue;
      tags[at] = String(i);
      missing--;
    }
  }
  return tags[slot]!;
}

const tags: string[] = [];
