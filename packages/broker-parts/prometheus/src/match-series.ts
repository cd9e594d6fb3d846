import { Memory } from "@mon/base/internal";
import { isSameBytes, type SeriesDictionary, tag } from "@mon/store/internal";

/** The tag of a label in a series of remote write 1.0. */
const labelTag = 0x0a;

/** The field of the label name `__name__`, and the tag of its value, as three overlapping words. */
const nameHead = new Memory(Buffer.from("\x0a\x08__name__\x12")).view;
const nameHead0 = nameHead.getInt32(0, true);
const nameHead4 = nameHead.getInt32(4, true);
const nameHead7 = nameHead.getInt32(7, true);
/** The offset of the value field in the label `__name__`. */
const nameValueAt = 12;

/** See `SeriesDictionary.locate`. */
const located = new Int32Array(4);

/**
 * Compares the labels of a series of remote write 1.0 with those of a slot, without copying or parsing them. That is possible because
 * a sent label differs from a stored one only in its tag. The name must come first, and the other labels in their stored order.
 *
 * @param start - the offset of the series' first field
 * @returns the end of the labels, or −1 if they differ or reach `limit`; further labels may follow
 */
export function matchSeries(
  request: DataView,
  start: number,
  limit: number,
  dictionary: SeriesDictionary,
  slot: number,
): number {
  dictionary.locate(slot, located);
  const { texts } = dictionary;
  const nameBytes = located[1]!;
  const labels = start + nameValueAt + nameBytes;
  const end = labels + located[3]!;
  const isSameName =
    end < limit &&
    request.getUint8(start) === labelTag &&
    request.getUint8(start + 1) === labels - start - 2 &&
    labels - start - 2 < 0x80 &&
    request.getInt32(start + 2, true) === nameHead0 &&
    request.getInt32(start + 6, true) === nameHead4 &&
    request.getInt32(start + 9, true) === nameHead7 &&
    isSameBytes(request, start + nameValueAt + 1, texts, located[0]! + 1, nameBytes - 1);
  if (!isSameName) return -1;
  for (let at = labels, stored = located[2]!; at < end; ) {
    if (request.getUint8(at) !== labelTag || texts.getUint8(stored) !== tag.labels) return -1;
    let size = texts.getUint8(stored + 1) + 1;
    if (size > 0x80) {
      const high = texts.getUint8(stored + 2);
      if (high >= 0x80) return -1;
      size += 0x80 * high - 0x7f;
    }
    if (!isSameBytes(request, at + 1, texts, stored + 1, size)) return -1;
    at += 1 + size;
    stored += 1 + size;
  }
  return end;
}
