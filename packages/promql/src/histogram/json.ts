/** The form in which exports have a native histogram. Unlike that of the query API, it loses nothing. */
import { type Histogram, ResetHint } from "./histogram.ts";

const wordValues: ReadonlyMap<unknown, number> = new Map(
  ["NaN", "Infinity", "-Infinity"].map((word) => [word, Number(word)]),
);

/** Returns a JSON object without spaces. */
export function histogramToJson({ layout, count, sum, zeroCount, resetHint, buckets }: Histogram): string {
  const { schema, zeroThreshold, customBounds, positiveIndexes, negativeIndexes } = layout;
  const pairs = (indexes: readonly number[], first: number): string[] =>
    indexes.map((index, i) => `[${index},${textOf(buckets[first + i]!)}]`);
  const lists = {
    customBounds: customBounds.map(textOf),
    positive: pairs(positiveIndexes, 0),
    negative: pairs(negativeIndexes, positiveIndexes.length),
  };
  let text = `{"count":${textOf(count)},"sum":${textOf(sum)}`;
  for (const [key, value] of Object.entries({ schema, zeroThreshold, zeroCount, resetHint }))
    if (value !== 0) text += `,"${key}":${textOf(value)}`;
  for (const [key, items] of Object.entries(lists)) if (items.length > 0) text += `,"${key}":[${items}]`;
  return `${text}}`;
}

function textOf(value: number): string {
  return Object.is(value, -0) ? "-0" : Number.isFinite(value) ? String(value) : `"${value}"`;
}

/**
 * The inverse of {@link histogramToJson}. It checks only the types of the fields.
 *
 * @throws {SyntaxError}
 */
export function histogramFromJson(json: string): Histogram {
  const fields: Readonly<Record<string, unknown>> = Object(JSON.parse(json));
  const {
    count,
    sum,
    schema = 0,
    zeroThreshold = 0,
    zeroCount = 0,
    resetHint = 0,
    customBounds = [],
    positive = [],
    negative = [],
    ...others
  } = fields;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined)
    throw new SyntaxError(`the field ${JSON.stringify(unknown.slice(0, 64))} is not known`);
  const [ofPositive, ofNegative] = [bucketsOf("positive", positive), bucketsOf("negative", negative)];
  return {
    layout: {
      schema: integerOf("schema", schema),
      zeroThreshold: numberOf("zeroThreshold", zeroThreshold),
      customBounds: listOf("customBounds", customBounds).map((bound) => numberOf("customBounds", bound)),
      positiveIndexes: ofPositive.map(([index]) => index),
      negativeIndexes: ofNegative.map(([index]) => index),
    },
    resetHint:
      Object.values(ResetHint).find((hint) => hint === resetHint) ?? fail("resetHint", "0 to 3", resetHint),
    count: numberOf("count", count),
    sum: numberOf("sum", sum),
    zeroCount: numberOf("zeroCount", zeroCount),
    buckets: [...ofPositive, ...ofNegative].map(([, bucket]) => bucket),
  };
}

function bucketsOf(key: string, value: unknown): (readonly [index: number, count: number])[] {
  return listOf(key, value).map((pair) =>
    Array.isArray(pair) && pair.length === 2
      ? [integerOf(key, pair[0]), numberOf(key, pair[1])]
      : fail(key, "pairs of an index and a count", pair),
  );
}

function listOf(key: string, value: unknown): unknown[] {
  return Array.isArray(value) ? value : fail(key, "a list", value);
}

function numberOf(key: string, value: unknown): number {
  return typeof value === "number" ? value : (wordValues.get(value) ?? fail(key, "a number", value));
}

function integerOf(key: string, value: unknown): number {
  return typeof value === "number" && value === (value | 0)
    ? value | 0
    : fail(key, "a 32-bit integer", value);
}

function fail(key: string, expected: string, value: unknown): never {
  throw new SyntaxError(
    `expected ${expected} in "${key}", got ${JSON.stringify(value)?.slice(0, 64) ?? "none"}`,
  );
}
