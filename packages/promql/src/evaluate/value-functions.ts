/** Functions that map each value independently. */
export const valueFunctions: ReadonlyMap<string, (value: number) => number> = new Map([
  ["abs", Math.abs],
  ["acos", Math.acos],
  ["acosh", Math.acosh],
  ["asin", Math.asin],
  ["asinh", Math.asinh],
  ["atan", Math.atan],
  ["atanh", Math.atanh],
  ["ceil", Math.ceil],
  ["cos", Math.cos],
  ["cosh", Math.cosh],
  ["deg", (value) => (value * 180) / Math.PI],
  ["exp", Math.exp],
  ["floor", Math.floor],
  ["ln", Math.log],
  ["log10", Math.log10],
  ["log2", Math.log2],
  ["rad", (value) => (value * Math.PI) / 180],
  ["sgn", Math.sign],
  ["sin", Math.sin],
  ["sinh", Math.sinh],
  ["sqrt", Math.sqrt],
  ["tan", Math.tan],
  ["tanh", Math.tanh],
]);

/** Date and time functions. They take seconds since the Unix epoch and use UTC. */
export const calendarFunctions: ReadonlyMap<string, (seconds: number) => number> = new Map(
  Object.entries({
    day_of_month: (date: Date) => date.getUTCDate(),
    day_of_week: (date: Date) => date.getUTCDay(),
    day_of_year: (date: Date) => (startOfDay(date) - Date.UTC(date.getUTCFullYear(), 0, 1)) / dayMs + 1,
    days_in_month: (date: Date) =>
      new Date(Date.UTC(date.getUTCFullYear(), date.getUTCMonth() + 1, 0)).getUTCDate(),
    hour: (date: Date) => date.getUTCHours(),
    minute: (date: Date) => date.getUTCMinutes(),
    month: (date: Date) => date.getUTCMonth() + 1,
    year: (date: Date) => date.getUTCFullYear(),
  }).map(([name, read]) => [name, (seconds) => read(new Date(Math.trunc(seconds) * 1_000))]),
);

const dayMs = 86_400_000;

function startOfDay(date: Date): number {
  return Math.floor(date.getTime() / dayMs) * dayMs;
}

/** Functions that map each value and take additional scalar arguments. */
export const scalarFunctions: ReadonlyMap<
  string,
  (value: number, ...scalars: number[]) => number | undefined
> = new Map<string, (value: number, ...scalars: number[]) => number | undefined>([
  ["clamp", (value, least, most) => (least! > most! ? undefined : Math.max(least!, Math.min(most!, value)))],
  ["clamp_max", (value, most) => Math.min(most!, value)],
  ["clamp_min", (value, least) => Math.max(least!, value)],
  ["round", roundTo],
]);

/** Rounds to the nearest multiple, with ties rounded up. It divides by the inverse, because multiplying by 0.1 is inexact. */
function roundTo(value: number, multiple = 1): number {
  const inverse = 1 / multiple;
  return Math.floor(value * inverse + 0.5) / inverse;
}
