/**
 * A native histogram is stored as several float series, its parts. They have the histogram's name and labels, and one reserved label
 * that names the part. A store admits and yields the parts of a histogram together, and never reduces them.
 */
import type { Series } from "./sample.ts";

type Labelled = Pick<Series, "name" | "labels">;

/** The reserved label. */
export const partLabel = "__mon_part__";
/** The only part that has a sample for every histogram. It stands for the histogram in listings and counts. */
export const checksumPart = "checksum";

const underscore = 0x5f;

/** Returns the value of the reserved label, or undefined for a float series. Labels are sorted, so the first one usually decides. */
export function partNameOf({ labels }: Pick<Series, "labels">): string | undefined {
  for (let i = 0; i < labels.length && labels[i]!.name.charCodeAt(0) <= underscore; i++)
    if (labels[i]!.name === partLabel) return labels[i]!.value;
  return undefined;
}

export function isHistogramPart(series: Pick<Series, "labels">): boolean {
  return partNameOf(series) !== undefined;
}

/** Whether a series is a float series, or the part that stands for a histogram. */
export function isListed(series: Pick<Series, "labels">): boolean {
  return (partNameOf(series) ?? checksumPart) === checksumPart;
}

/** Returns the series that a part belongs to, or a float series unchanged. */
export function withoutPartLabel<T extends Labelled>(series: T): T {
  if (!isHistogramPart(series)) return series;
  return { ...series, labels: series.labels.filter(({ name }) => name !== partLabel) };
}

/** Returns a key that the parts of a histogram share with each other, and with the float series that has the same labels. */
export function wholeSeriesKey({ name, labels }: Labelled): string {
  // Stored strings are valid UTF-8, so they have no lone surrogate.
  let key = name;
  for (const label of labels) if (label.name !== partLabel) key += `\udc00${label.name}\udc00${label.value}`;
  return key;
}

/** Whether two series have the same {@link wholeSeriesKey}. */
export function isSameWholeSeries(
  { name, labels: a }: Labelled,
  { name: other, labels: b }: Labelled,
): boolean {
  if (name !== other) return false;
  for (let i = 0, j = 0; ; i++, j++) {
    if (i < a.length && a[i]!.name === partLabel) i++;
    if (j < b.length && b[j]!.name === partLabel) j++;
    if (i === a.length || j === b.length) return i === a.length && j === b.length;
    if (a[i]!.value !== b[j]!.value || a[i]!.name !== b[j]!.name) return false;
  }
}

/** A histogram lacks the buckets that only its neighbours have, so up to this many groups are tried. */
const groupsTriedMax = 12;

/**
 * Groups items by {@link wholeSeriesKey}. Parts come in order of their histogram or of their name, so the group of the previous item and
 * the following ones are tried before a key is built.
 */
export function groupByWholeSeries<T>(items: readonly T[], seriesOf: (item: T) => Labelled): T[][] {
  const groups: T[][] = [];
  const firsts: Labelled[] = [];
  const indexes = new Map<string, number>();
  let index = 0;
  for (const item of items) {
    const series = seriesOf(item);
    let tries = isHistogramPart(series) ? Math.min(groups.length, groupsTriedMax) : 0;
    for (; tries > 0 && !isSameWholeSeries(firsts[index]!, series); tries--)
      index = (index + 1) % groups.length;
    if (tries === 0) {
      const key = wholeSeriesKey(series);
      index = indexes.get(key) ?? groups.push([]) - 1;
      indexes.set(key, index);
      firsts[index] = series;
    }
    groups[index]!.push(item);
  }
  return groups;
}

/** Returns the series of a host as users see them, with one for each histogram. */
export function wholeSeriesOf(stored: readonly Series[]): readonly Series[] {
  if (!stored.some(isHistogramPart)) return stored;
  const listed = stored.filter(isListed).map(withoutPartLabel);
  return [...new Map(listed.map((series) => [wholeSeriesKey(series), series])).values()];
}
