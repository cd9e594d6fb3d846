import { tag } from "./tag.ts";
import { commonPrefixLength, fieldEnd } from "./wire-walk.ts";

/**
 * The order of two samples in canonical bytes (R2): by name, then label by label, bytewise. 0 when they are of one series.
 *
 * @param a - the offset of one sample's field in `bytes`
 * @param b - the offset of the other
 * @param view - of `bytes`; with it names are compared word by word
 */
export function compareSeries(bytes: Uint8Array, a: number, b: number, view?: DataView): number {
  const aNameField = contentStart(bytes, a);
  const bNameField = contentStart(bytes, b);
  const aName = contentStart(bytes, aNameField);
  const bName = contentStart(bytes, bNameField);
  const aNameEnd = aName + contentLength(bytes, aNameField);
  const bNameEnd = bName + contentLength(bytes, bNameField);
  const shared = view
    ? commonPrefixLength(view, aName, bName, Math.min(aNameEnd - aName, bNameEnd - bName))
    : 0;
  const byName = compareRuns(bytes, aName + shared, aNameEnd, bName + shared, bNameEnd);
  if (byName !== 0) return byName;
  const aEnd = aNameField + contentLength(bytes, a);
  const bEnd = bNameField + contentLength(bytes, b);
  return compareLabels(
    bytes,
    labelsStart(bytes, aNameEnd, aEnd),
    aEnd,
    labelsStart(bytes, bNameEnd, bEnd),
    bEnd,
  );
}

/** Like {@link compareSeries}, for the name fields at two offsets. */
export function compareNames(bytes: Uint8Array, view: DataView, a: number, b: number): number {
  const aName = contentStart(bytes, a);
  const bName = contentStart(bytes, b);
  const aLength = contentLength(bytes, a);
  const bLength = contentLength(bytes, b);
  const shared = commonPrefixLength(view, aName, bName, Math.min(aLength, bLength));
  return compareRuns(bytes, aName + shared, aName + aLength, bName + shared, bName + bLength);
}

/** Like {@link compareSeries}, for the fields that follow the values of two samples with the same name. */
export function compareRests(
  bytes: Uint8Array,
  view: DataView,
  a: number,
  aLength: number,
  b: number,
  bLength: number,
): number {
  const shared = commonPrefixLength(view, a, b, Math.min(aLength, bLength));
  let skipped = 0;
  while (skipped < shared && bytes[a + skipped] === tag.labels && fieldEnd(bytes, a + skipped) <= a + shared)
    skipped = fieldEnd(bytes, a + skipped) - a;
  return compareLabels(bytes, a + skipped, a + aLength, b + skipped, b + bLength);
}

/** Compares two byte ranges lexicographically. */
export function compareRuns(
  bytes: Uint8Array,
  aStart: number,
  aEnd: number,
  bStart: number,
  bEnd: number,
): number {
  const shared = Math.min(aEnd - aStart, bEnd - bStart);
  for (let i = 0; i < shared; i++) {
    const difference = bytes[aStart + i]! - bytes[bStart + i]!;
    if (difference !== 0) return difference;
  }
  return aEnd - aStart - (bEnd - bStart);
}

function labelsStart(bytes: Uint8Array, nameEnd: number, end: number): number {
  return nameEnd < end && bytes[nameEnd] === tag.value ? nameEnd + 9 : nameEnd;
}

/** Order of the labels that begin at `aStart` and `bStart`: by name, then value, label by label. */
function compareLabels(
  bytes: Uint8Array,
  aStart: number,
  aEnd: number,
  bStart: number,
  bEnd: number,
): number {
  let a = aStart;
  let b = bStart;
  for (;;) {
    const aHasMore = a < aEnd && bytes[a] === tag.labels;
    const bHasMore = b < bEnd && bytes[b] === tag.labels;
    if (!aHasMore || !bHasMore) return (aHasMore ? 1 : 0) - (bHasMore ? 1 : 0);
    const aLabel = contentStart(bytes, a);
    const bLabel = contentStart(bytes, b);
    const aLabelEnd = aLabel + contentLength(bytes, a);
    const bLabelEnd = bLabel + contentLength(bytes, b);
    // An empty name or value is left out.
    const aHasName = aLabel < aLabelEnd && bytes[aLabel] === tag.labelName;
    const bHasName = bLabel < bLabelEnd && bytes[bLabel] === tag.labelName;
    const aName = aHasName ? contentStart(bytes, aLabel) : aLabel;
    const bName = bHasName ? contentStart(bytes, bLabel) : bLabel;
    const aNameEnd = aHasName ? aName + contentLength(bytes, aLabel) : aLabel;
    const bNameEnd = bHasName ? bName + contentLength(bytes, bLabel) : bLabel;
    const byName = compareRuns(bytes, aName, aNameEnd, bName, bNameEnd);
    if (byName !== 0) return byName;
    const aValue = aNameEnd < aLabelEnd ? contentStart(bytes, aNameEnd) : aLabelEnd;
    const bValue = bNameEnd < bLabelEnd ? contentStart(bytes, bNameEnd) : bLabelEnd;
    const byValue = compareRuns(bytes, aValue, aLabelEnd, bValue, bLabelEnd);
    if (byValue !== 0) return byValue;
    a = aLabelEnd;
    b = bLabelEnd;
  }
}

/** Where the content of the canonical field at `at` begins. */
function contentStart(bytes: Uint8Array, at: number): number {
  let position = at + 1;
  while (bytes[position]! >= 0x80) position++;
  return position + 1;
}

/** How long the content of the canonical field at `at` is. */
function contentLength(bytes: Uint8Array, at: number): number {
  let value = 0;
  for (let position = at + 1, shift = 0; ; position++, shift += 7) {
    const byte = bytes[position]!;
    value |= (byte & 0x7f) << shift;
    if (byte < 0x80) return value;
  }
}
