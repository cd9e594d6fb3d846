const lengths = [
  [365 * 86_400_000, "years"],
  [86_400_000, "days"],
  [3_600_000, "hours"],
  [60_000, "minutes"],
  [1_000, "seconds"],
] as const;

/** Formats a duration in the largest unit that fits into it at least twice: `30 days`, `90 minutes`. */
export function lengthOfTime(ms: number): string {
  const [unit, name] = lengths.find(([length]) => ms >= 2 * length) ?? lengths.at(-1)!;
  const count = Math.round(ms / unit);
  return `${count} ${count === 1 ? name.slice(0, -1) : name}`;
}
