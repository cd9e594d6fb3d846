/** Starts a result that contains a bigint. In it, each string has the prefix `s`, and each bigint is a string with the prefix `n`. */
const TAGGED = "#";

/**
 * Serialises a result as JSON with support for bigints. Other results must stay plain JSON, because members of different versions
 * compare hashes of them.
 */
export function stringifyResult(result: unknown): string {
  try {
    return JSON.stringify(result ?? null) ?? "";
  } catch {
    return TAGGED + stringifyTagged(result);
  }
}

/** Reverses {@link stringifyResult}. A result that JSON omits, such as a symbol, becomes null. */
export function parseResult(text: string): unknown {
  if (!text.startsWith(TAGGED)) return JSON.parse(text || "null");
  return JSON.parse(text.slice(TAGGED.length), (_, value: unknown) => {
    if (typeof value !== "string") return value;
    return value.startsWith("n") ? BigInt(value.slice(1)) : value.slice(1);
  });
}

function stringifyTagged(result: unknown): string {
  try {
    return JSON.stringify(result, (_, value: unknown) => {
      if (typeof value === "bigint") return `n${value}`;
      return typeof value === "string" ? `s${value}` : value;
    });
  } catch (cause) {
    throw new TypeError("the result cannot be stored as JSON: pass a codec to withSessions", { cause });
  }
}

/**
 * Whether {@link parseResult} gives the same data back, apart from fields that are undefined. That is not so for a `Map`, bytes, NaN
 * or an instance of a class. The result must not be circular.
 */
export function survivesJson(result: unknown): boolean {
  if (typeof result === "number") return Number.isFinite(result);
  if (typeof result !== "object") return ["string", "boolean", "bigint"].includes(typeof result);
  if (result === null) return true;
  if (Array.isArray(result)) return Array.from(result).every(survivesJson);
  // The plain objects of another realm have another prototype.
  const prototype: unknown = Object.getPrototypeOf(result);
  return (
    (prototype === null || Object.getPrototypeOf(prototype) === null) &&
    Object.values(result).every((value) => value === undefined || survivesJson(value))
  );
}
