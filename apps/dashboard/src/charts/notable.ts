/** Chooses what to show of too many series, so that the choice hides neither a peak nor an outage. */

type Value = number | null | undefined;

/** The indexes of the items that stand out in one respect, the most notable first. */
export type Ranking = readonly number[];

function isNumber(value: Value): value is number {
  return typeof value === "number" && !Number.isNaN(value);
}

function medianOf(values: readonly Value[]): number {
  const sorted = Float64Array.from(values.filter(isNumber)).sort();
  return sorted[sorted.length >> 1] ?? 0;
}

/** Ranks the items whose scores exceed `floor`, highest first. */
export function above(scores: readonly Value[], floor: number): Ranking {
  return [...scores.keys()]
    .filter((index) => (scores[index] ?? floor) > floor)
    .sort((a, b) => scores[b]! - scores[a]!);
}

/** Ranks the highest and the lowest items. One high item represents a majority of equal ones, such as the targets that are up. */
export function extremes(highs: readonly Value[], lows: readonly Value[] = highs): Ranking[] {
  const highest = above(highs, medianOf(highs));
  const depths = lows.map((value) => (isNumber(value) ? -value : undefined));
  const shallowest = depths.filter(isNumber).reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY);
  return [
    highest.length > 0 ? highest : above(highs, Number.NEGATIVE_INFINITY).slice(0, 1),
    above(depths, shallowest),
  ];
}

/** Ranks the items that have no value, unless most have none. */
export function missing(values: readonly Value[]): Ranking {
  const scores = values.map((value) => Number(!isNumber(value)));
  return above(scores, medianOf(scores));
}

/** Returns up to `count` items. The rankings choose in turns. Their items keep their order, and others fill the places after them. */
export function notable<Item>(
  items: readonly Item[],
  count: number,
  rankingsOf: () => readonly Ranking[],
): readonly Item[] {
  if (items.length <= count) return items;
  const rankings = rankingsOf();
  const kept = new Set<number>();
  const keep = (index: number | undefined): void => {
    if (index !== undefined && kept.size < count) kept.add(index);
  };
  for (let place = 0; place < count; place++) for (const ranking of rankings) keep(ranking[place]);
  return [
    ...items.filter((_, index) => kept.has(index)),
    ...items.filter((_, index) => !kept.has(index)),
  ].slice(0, count);
}

/** Returns the highest and the lowest lines, those that leave their own level most, and those with gaps that others do not have. */
export function notableLines<Line extends { readonly values: readonly Value[] }>(
  lines: readonly Line[],
  count: number,
): readonly Line[] {
  return notable(lines, count, () => {
    const profiles = lines.map(({ values }) => profileOf(values));
    const scores = (name: keyof Profile): Value[] => profiles.map((profile) => profile?.[name]);
    return [
      ...extremes(scores("max"), scores("min")),
      // Of many lines that have touched zero, those that are still there matter most.
      ...extremes([], scores("last")),
      ...(["dip", "spike", "gaps"] as const).map((name) => above(scores(name), medianOf(scores(name)))),
    ];
  });
}

type Profile = Record<"min" | "max" | "last" | "dip" | "spike" | "gaps", number>;

function profileOf(values: readonly Value[]): Profile | undefined {
  const numbers = values.filter(isNumber);
  if (numbers.length === 0) return undefined;
  const [min, max, median] = [Math.min(...numbers), Math.max(...numbers), medianOf(numbers)];
  // A deviation counts in multiples of the line's usual one, which is taken to be at least 1 % of its size.
  const noise =
    Math.max(medianOf(numbers.map((value) => Math.abs(value - median))), Math.max(max, -min) / 100) || 1;
  const gaps = values.slice(values.findIndex(isNumber)).filter((value) => value === null).length;
  return {
    min,
    max,
    last: numbers.at(-1)!,
    dip: (median - min) / noise,
    spike: (max - median) / noise,
    gaps,
  };
}
