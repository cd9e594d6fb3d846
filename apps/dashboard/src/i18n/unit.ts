export const UNITS = [
  "none",
  "ratio",
  "percent",
  "bytes",
  "seconds",
  "milliseconds",
  "celsius",
  "hertz",
  "volts",
  "amperes",
  "watts",
  "joules",
  "bytes/s",
  "seconds/s",
  "per second",
  "kibibytes",
  "mebibytes",
  "gibibytes",
  "kilobytes",
  "megabytes",
  "gigabytes",
  "bits",
  "kilobytes/s",
  "megabytes/s",
  "bits/s",
  "megabits/s",
  "per minute",
  "packets/s",
  "operations/s",
  "requests/s",
  "nanoseconds",
  "microseconds",
  "minutes",
  "hours",
  "days",
  "rpm",
] as const;
/** The unit of a value. */
export type Unit = (typeof UNITS)[number];

/** Units that are shown in another one, with their size in that unit. */
const MULTIPLES = {
  nanoseconds: [1e-9, "seconds"],
  microseconds: [1e-6, "seconds"],
  milliseconds: [1e-3, "seconds"],
  minutes: [60, "seconds"],
  hours: [3_600, "seconds"],
  days: [86_400, "seconds"],
  kilobytes: [1e3, "bytes"],
  megabytes: [1e6, "bytes"],
  gigabytes: [1e9, "bytes"],
  "kilobytes/s": [1e3, "bytes/s"],
  "megabytes/s": [1e6, "bytes/s"],
  "megabits/s": [1e6, "bits/s"],
  kibibytes: [1_024, "bytes"],
  mebibytes: [1_048_576, "bytes"],
  gibibytes: [1_073_741_824, "bytes"],
} as const;

function isMultiple(unit: Unit): unit is keyof typeof MULTIPLES {
  return unit in MULTIPLES;
}

const SUFFIXES: readonly (readonly [suffix: string, unit: Unit])[] = [
  ["_ratio", "ratio"],
  ["_percent", "percent"],
  ["_bytes", "bytes"],
  ["_milliseconds", "milliseconds"],
  ["_seconds", "seconds"],
  ["_celsius", "celsius"],
  ["_hertz", "hertz"],
  ["_volts", "volts"],
  ["_amperes", "amperes"],
  ["_watts", "watts"],
  ["_joules", "joules"],
];

/**
 * Returns the unit that the suffix of a metric's name implies, such as `_bytes` or `_ratio`. A final `_total` is ignored.
 *
 * @param rate - whether the values are rates per second
 */
export function unitOfMetric(name: string, rate = false): Unit {
  const stem = name.endsWith("_total") ? name.slice(0, -"_total".length) : name;
  const unit = SUFFIXES.find(([suffix]) => stem.endsWith(suffix))?.[1] ?? "none";
  if (!rate) return unit;
  if (unit === "bytes") return "bytes/s";
  if (unit === "seconds") return "seconds/s";
  if (unit === "joules") return "watts";
  return "per second";
}

/** How the author of a panel wants its numbers written. See `BoardDisplay` in `board.proto`. */
export interface Notation {
  readonly decimals?: number | undefined;
  readonly scale?: string | undefined;
  readonly prefix?: string | undefined;
  readonly suffix?: string | undefined;
  /** A value is never rounded across one of these. */
  readonly thresholds?: readonly { readonly value?: number | undefined }[];
}

interface Scale {
  readonly factor: number;
  readonly symbol: string;
}

const BYTES = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
const DECIMAL_BYTES = ["B", "kB", "MB", "GB", "TB", "PB"];
const THOUSANDS = ["", "k", "M", "G", "T", "P"];
const SYMBOLS: Partial<Record<Unit, string>> = {
  celsius: "°C",
  hertz: "Hz",
  volts: "V",
  amperes: "A",
  watts: "W",
  joules: "J",
  "per minute": "/min",
  bits: "bit",
  "bits/s": "bit/s",
  "packets/s": "p/s",
  "operations/s": "ops/s",
  "requests/s": "req/s",
};

function stepped(magnitude: number, base: number, symbols: readonly string[]): Scale {
  let step = 0;
  // 999.5 and more would print as "1,000", so it gets the next prefix.
  while (step < symbols.length - 1 && magnitude >= base ** (step + 1) * (1 - 0.5 / base)) step++;
  return { factor: base ** step, symbol: symbols[step]! };
}

/** Returns the divisor and the symbol for values of about `magnitude`. */
function scaleOf(magnitude: number, unit: Unit, notation: Notation): Scale {
  if (isMultiple(unit)) {
    const [size, base] = MULTIPLES[unit];
    const { factor, symbol } = scaleOf(magnitude * size, base, notation);
    // Rounding removes the error of the division, which would give whole values decimals.
    return { factor: Number((factor / size).toPrecision(15)), symbol };
  }
  switch (unit) {
    case "ratio":
      return { factor: 0.01, symbol: "%" };
    case "percent":
      return { factor: 1, symbol: "%" };
    case "bytes":
      return notation.scale === "decimal"
        ? stepped(magnitude, 1000, DECIMAL_BYTES)
        : stepped(magnitude, 1024, BYTES);
    case "bytes/s": {
      const scale = scaleOf(magnitude, "bytes", notation);
      return { factor: scale.factor, symbol: `${scale.symbol}/s` };
    }
    case "seconds":
      return secondsScale(magnitude);
    case "seconds/s":
      return { factor: 1, symbol: "s/s" };
    case "per second": {
      const scale = stepped(magnitude, 1000, THOUSANDS);
      return { factor: scale.factor, symbol: `${scale.symbol}/s` };
    }
    case "none":
      // As `2.00 k`, a count of 1,999 targets would hide that one is missing.
      return notation.scale === "none" || (magnitude < 10_000 && notation.decimals === undefined)
        ? { factor: 1, symbol: "" }
        : stepped(magnitude, 1000, THOUSANDS);
    case "rpm":
      return { factor: 1, symbol: "rpm" };
    case "celsius":
      return { factor: 1, symbol: "°C" };
    default: {
      const scale = stepped(magnitude, 1000, THOUSANDS);
      return { factor: scale.factor, symbol: scale.symbol + SYMBOLS[unit]! };
    }
  }
}

function secondsScale(magnitude: number): Scale {
  if (magnitude > 0 && magnitude < 0.9995e-3) return { factor: 1e-6, symbol: "µs" };
  if (magnitude > 0 && magnitude < 0.9995) return { factor: 1e-3, symbol: "ms" };
  if (magnitude < 120) return { factor: 1, symbol: "s" };
  if (magnitude < 7_200) return { factor: 60, symbol: "min" };
  if (magnitude < 172_800) return { factor: 3_600, symbol: "h" };
  return { factor: 86_400, symbol: "d" };
}

/** Separates a number from its unit. */
const NBSP = "\u00a0";

/** The values that mean "all" in each unit that a score can have. */
const PERFECT: Partial<Record<Unit, readonly number[]>> = { ratio: [1], percent: [100], none: [1, 100] };
/** A smaller difference is taken for an error of floating-point arithmetic. */
const DECIMALS_MAX = 10;

function joined(digits: string, symbol: string, { prefix = "", suffix = "" }: Notation): string {
  return prefix + (symbol === "" ? digits : `${digits}${NBSP}${symbol}`) + suffix;
}

/** Returns the decimals for three significant digits: 0.0123, 1.20, 12.3, 123. Trailing zeros stay, so that a changing value keeps its width. */
function usualDecimals(value: number): number {
  if (Number.isInteger(value)) return 0;
  // Rounding comes first, so that 9.999 prints as 10.0 and not as 10.00.
  return Math.min(6, Math.max(0, 2 - Math.floor(Math.log10(Math.abs(Number(value.toPrecision(3)))) + 1e-9)));
}

/** Adds decimals until rounding neither turns a value into zero nor moves it to the other side of a limit. */
function sufficientDecimals(value: number, wanted: number, limits: readonly number[]): number {
  for (let decimals = wanted; decimals <= DECIMALS_MAX; decimals++) {
    const rounded = Number(value.toFixed(decimals));
    if ((rounded !== 0 || value === 0) && limits.every((limit) => rounded < limit === value < limit))
      return decimals;
  }
  return wanted;
}

/**
 * Formats a value with its unit: `12.3 %`, `1.50 GiB`, `48 ms`, `3.20 k/s`. Percentages have one decimal, so that they line up in a
 * column. A miss never looks perfect: 99.97 % keeps its decimals. A missing value or NaN is a dash.
 */
export function formatValue(value: number | null | undefined, unit: Unit, notation: Notation = {}): string {
  if (value === null || value === undefined || Number.isNaN(value)) return "–";
  if (!Number.isFinite(value)) return value > 0 ? "∞" : "−∞";
  const { factor, symbol } = scaleOf(Math.abs(value), unit, notation);
  const scaled = value / factor;
  const isPercent = symbol === "%";
  const usual = isPercent ? Number(Math.abs(scaled) < 1_000) : usualDecimals(scaled);
  const limits = [
    ...(PERFECT[unit] ?? []),
    ...(notation.thresholds ?? []).flatMap((each) => each.value ?? []),
  ];
  const decimals = sufficientDecimals(
    scaled,
    notation.decimals ?? usual,
    limits.map((limit) => Number((limit / factor).toPrecision(15))),
  );
  const digits = scaled.toFixed(decimals);
  return joined(
    isPercent ? digits : digits.replace(/\d+/, (whole) => whole.replace(/\B(?=(?:\d{3})+$)/g, ",")),
    symbol,
    notation,
  );
}

/** Formats the ticks of an axis with a common scale, and with the fewest decimals that distinguish them. */
export function formatTicks(ticks: readonly number[], unit: Unit, notation: Notation = {}): string[] {
  const largest = ticks.reduce((max, tick) => Math.max(max, Math.abs(tick)), 0);
  const { factor, symbol } = scaleOf(largest, unit, notation);
  const distance = ticks.length > 1 ? Math.abs(ticks[1]! - ticks[0]!) / factor : 1;
  // Ticks that are round in the value's unit may not be in the one that is shown, as 500 s in minutes.
  const decimalsMax = Math.min(6, 2 - Math.floor(Math.log10(distance)));
  let decimals = 0;
  while (
    decimals < decimalsMax &&
    Math.abs(distance * 10 ** decimals - Math.round(distance * 10 ** decimals)) > 1e-6
  )
    decimals++;
  return ticks.map((tick) =>
    joined(
      (tick / factor).toLocaleString("en", {
        minimumFractionDigits: decimals,
        maximumFractionDigits: decimals,
      }),
      symbol,
      notation,
    ),
  );
}

/** Whether a unit counts in powers of 1,024, so that an axis should be divided by those. */
export function isBinary(unit: Unit, notation?: Notation): boolean {
  return unit.includes("bytes") && notation?.scale !== "decimal";
}

/** Formats an integer, abbreviated from 10,000 on: 9,999, 12.3 k, 4.56 M. */
export function formatCount(value: number): string {
  return value < 10_000 ? Math.round(value).toLocaleString("en") : formatValue(value, "none");
}

/** Formats a duration with its two largest units: `340 ms`, `12 s`, `4 min 10 s`, `3 d 4 h`. */
export function formatDuration(durationMs: number): string {
  if (durationMs < 1_000) return formatValue(durationMs, "milliseconds");
  const seconds = Math.floor(durationMs / 1_000);
  if (seconds < 60) return `${seconds}${NBSP}s`;
  const parts = [
    [Math.floor(seconds / 86_400), "d"],
    [Math.floor(seconds / 3_600) % 24, "h"],
    [Math.floor(seconds / 60) % 60, "min"],
    [seconds % 60, "s"],
  ] as const;
  const first = parts.findIndex(([count]) => count > 0);
  return parts
    .slice(first, first + 2)
    .filter(([count]) => count > 0)
    .map(([count, symbol]) => `${count}${NBSP}${symbol}`)
    .join(" ");
}
