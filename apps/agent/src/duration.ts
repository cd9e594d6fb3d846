/** The units, largest first, each with its length in milliseconds. */
const units: readonly (readonly [name: string, ms: number])[] = [
  ["y", 365 * 86_400_000],
  ["w", 7 * 86_400_000],
  ["d", 86_400_000],
  ["h", 3_600_000],
  ["m", 60_000],
  ["s", 1_000],
  ["ms", 1],
];

const duration = new RegExp(`^${units.map(([name]) => `(?:(\\d+(?:\\.\\d+)?)${name})?`).join("")}$`);

/** Returns the milliseconds of a duration such as "500ms", "15s" or "1m30s", or undefined if the text is not a duration. */
export function durationMs(text: string): number | undefined {
  const match = duration.exec(text);
  if (match === null || text === "") return undefined;
  return Math.round(units.reduce((sum, [, ms], i) => sum + Number(match[i + 1] ?? 0) * ms, 0));
}

/** Formats a positive duration as Prometheus does: 90,000 is "1m30s". */
export function formatDuration(ms: number): string {
  let rest = ms;
  let text = "";
  for (const [name, unitMs] of units) {
    if (rest >= unitMs) text += `${Math.floor(rest / unitMs)}${name}`;
    rest %= unitMs;
  }
  return text;
}
