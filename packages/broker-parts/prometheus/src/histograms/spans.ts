/** Consecutive buckets. The offset is the index of the first span's first bucket, and for later spans the gap before them. */
export interface Span {
  readonly offset: number;
  length: number;
}

/** A bound on what a decoder allocates. It is well above the highest `limits.histogramBucketsMax`. */
export const decodedBucketsMax = 65_536;

export function bucketCountOf(spans: readonly Span[]): number {
  return spans.reduce((sum, { length }) => sum + length, 0);
}

export function indexesOf(spans: readonly Span[]): number[] {
  const indexes: number[] = [];
  let next = 0;
  for (const { offset, length } of spans) {
    next += offset;
    for (let i = 0; i < length; i++) indexes.push(next++);
  }
  return indexes;
}

export function spansOf(indexes: readonly number[]): Span[] {
  const spans: Span[] = [];
  let next = 0;
  for (const index of indexes) {
    if (spans.length > 0 && index === next) spans.at(-1)!.length++;
    else spans.push({ offset: index - next, length: 1 });
    next = index + 1;
  }
  return spans;
}
