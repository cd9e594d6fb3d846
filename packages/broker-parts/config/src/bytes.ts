import { formatQuantity, parseQuantity, type Units } from "./quantity.ts";

const units: Units = [
  ["TiB", 2 ** 40],
  ["GiB", 2 ** 30],
  ["MiB", 2 ** 20],
  ["KiB", 2 ** 10],
  ["B", 1],
];

/** Further units: the decimal ones, and Kubernetes' names of the binary ones. */
const otherUnits: Units = [
  ["TB", 1e12],
  ["GB", 1e9],
  ["MB", 1e6],
  ["kB", 1e3],
  ["KB", 1e3],
  ...units.slice(0, -1).map(([name, size]) => [name.slice(0, 2), size] as const),
];

/**
 * Reads a size: a number with a binary unit (`4MiB`, `1.5Gi`), a decimal one (`128MB` is 128,000,000 bytes) or `B`, or
 * a bare whole number of bytes.
 *
 * @returns bytes, or undefined if `text` is not a size, is not a whole number of bytes, or exceeds 2⁵³ − 1 bytes
 * @example
 * parseBytes("4MiB") === 4_194_304
 */
export function parseBytes(text: string): number | undefined {
  return parseQuantity(text, [...units, ...otherUnits]);
}

/** Writes whole bytes in the largest unit that divides them: `4_194_304` is `4MiB`, `1_500` is `1500B`. */
export function formatBytes(bytes: number): string {
  return formatQuantity(bytes, units);
}

/** Like {@link formatBytes}, but whole megabytes that are not whole mebibytes stay as an operator wrote them: `128MB`. */
export function formatSetBytes(bytes: number): string {
  return bytes % 1e6 === 0 && bytes % 2 ** 20 !== 0 ? formatQuantity(bytes, otherUnits) : formatBytes(bytes);
}
