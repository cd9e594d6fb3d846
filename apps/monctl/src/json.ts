/** Converts a number for JSON. NaN and the infinities, which JSON cannot hold, become strings as in protobuf's JSON form. */
export function jsonNumber(value: number): number | string {
  return Number.isFinite(value) ? value : String(value);
}

/** Converts a 64-bit integer for JSON: to a number if that is exact (below 2⁵³), and otherwise to a string. */
export function jsonInteger(value: bigint): number | string {
  const number = Number(value);
  return Number.isSafeInteger(number) ? number : value.toString();
}

/** Returns the lower-case name of a protobuf enum value: `DURABILITY_FSYNC` becomes `fsync`. */
export function enumWord(names: Readonly<Record<string, number>>, value: number): string {
  for (const name in names) if (names[name] === value) return name.toLowerCase();
  return String(value);
}
