import type { DescEnum } from "@bufbuild/protobuf";
import { InvalidInputError } from "@mon/base/internal";
import { type Instant, instantFromRfc3339, type JsonReader, shownText } from "@mon/proto/internal";

/** A parser for one type of scalar JSON value. */
export interface Scalar<T> {
  /** A description of the expected form, for error messages. */
  readonly expected: string;
  /**
   * @param isQuoted - whether it was written in quotes
   * @returns undefined for a value of another type
   * @throws {InvalidInputError} with a more precise message
   */
  parse(written: string, isQuoted: boolean): T | undefined;
}

/**
 * Reads the next value. It is consumed even if it has the wrong type.
 *
 * @param complain - called with a message if the value has another type
 * @throws {MessageError} for malformed JSON
 */
export function readScalar<T>(
  json: JsonReader,
  { expected, parse }: Scalar<T>,
  complain: (message: string) => void,
): T | undefined {
  const kind = json.peek();
  const isQuoted = kind === "text";
  if (!isQuoted && kind !== "number" && kind !== "nonFinite") {
    complain(`expected ${expected}, got ${json.describe()}`);
    return undefined;
  }
  const written = isQuoted ? json.readText() : json.readWord();
  try {
    const value = parse(written, isQuoted);
    if (value === undefined) complain(`expected ${expected}, got ${isQuoted ? shownText(written) : written}`);
    return value;
  } catch (error) {
    if (!(error instanceof InvalidInputError)) throw error;
    complain(error.message);
    return undefined;
  }
}

/** A JSON string. */
export const text: Scalar<string> = {
  expected: "text in quotes",
  parse: (written, isQuoted) => (isQuoted ? written : undefined),
};

/** A number, with or without quotes, NaN and infinities included. */
export const double: Scalar<number> = {
  expected: "a number",
  parse: (written) =>
    /^(?:-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?|NaN|-?Infinity)$/.test(written) ? Number(written) : undefined,
};

/** A time in RFC 3339. */
export const instant: Scalar<Instant> = {
  expected: "a time of RFC 3339 in quotes",
  parse: (written, isQuoted) => (isQuoted ? instantFromRfc3339(written) : undefined),
};

/** An unsigned integer, with or without quotes. @param bits - its size */
export function unsigned(bits: 32 | 64): Scalar<bigint> {
  const max = 2n ** BigInt(bits) - 1n;
  return {
    expected: `a whole number from 0 to ${max}`,
    parse(written) {
      // JSON has other forms of integers, such as 1.7e12.
      const isWhole = /^\d+$/.test(written) || Number.isSafeInteger(double.parse(written, false));
      const value = isWhole ? BigInt(/^\d+$/.test(written) ? written : Number(written)) : -1n;
      return value >= 0n && value <= max ? value : undefined;
    },
  };
}

/** A value of an enum, by name or number. Unknown numbers are accepted here. */
export function enumeration({ values }: DescEnum): Scalar<number> {
  const numbers = new Map(values.map(({ name, number }) => [name, number]));
  return {
    expected: [...numbers.keys()].join(", "),
    parse: (written, isQuoted) =>
      isQuoted ? numbers.get(written) : /^-?\d{1,9}$/.test(written) ? Number(written) : undefined,
  };
}
