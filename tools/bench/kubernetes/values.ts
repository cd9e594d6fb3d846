/** Pseudo-random values without state. A sample depends only on its series and its time, so any range can be generated on its own. */

const intervalS = 60;
export const intervalMs = intervalS * 1_000;

/** Returns the value of a series from its seed and its age in scrapes. */
export type Value = (seed: number, age: number) => number;

/** Hashes two integers to an unsigned 32-bit integer. */
export function mix(a: number, b: number): number {
  let hash = Math.imul(a ^ (a >>> 15), 0x85ebca6b) ^ Math.imul(b + 1, 0x9e3779b1);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

/** Hashes two integers to a number from 0 to 1. */
export function fraction(a: number, b: number): number {
  return mix(a, b) / 2 ** 32;
}

export function hex(seed: number, digits: number): string {
  const parts = indexes(Math.ceil(digits / 8)).map((i) => mix(seed, i).toString(16).padStart(8, "0"));
  return parts.join("").slice(0, digits);
}

/** Returns the nth loopback address from `127.<block>.0.0`. */
export function address(block: number, n: number): string {
  return `127.${block + ((n >> 16) & 63)}.${(n >> 8) & 255}.${n & 255}`;
}

/** @param scale - the values are multiples of its inverse */
export function counter(perSecond: number, scale = 1): Value {
  return (seed, age) => {
    const perScrape = perSecond * intervalS * (0.2 + 1.6 * fraction(seed, -2));
    return Math.floor(perScrape * (age + 0.6 * fraction(seed, age)) * scale) / scale;
  };
}

/** @param unit - the values are multiples of it */
export function gauge(level: number, unit = 1): Value {
  return (seed, age) => {
    const wave = 1 + 0.1 * Math.sin(age / 20 + seed) + 0.01 * fraction(seed, age);
    return Math.round((level * (0.5 + fraction(seed, -2)) * wave) / unit) * unit;
  };
}

/** Returns the Unix time of a scrape in seconds. */
export function secondsOf(scrape: number): number {
  return scrape * intervalS;
}

export function indexes(count: number): number[] {
  return Array.from({ length: count }, (_, i) => i);
}

export function words(list: string): string[] {
  return list.split(" ");
}
