import type { BoardDisplay, BoardUnit } from "../layout.ts";

/** Grafana's ids for each unit. */
const ids: readonly (readonly [BoardUnit, ...string[]])[] = [
  ["none", "", "none", "short", "sishort", "locale", "sci", "string", "bool", "bool_yes_no", "bool_on_off"],
  ["ratio", "percentunit"],
  ["percent", "percent", "humidity"],
  ["bytes", "bytes", "decbytes"],
  ["kibibytes", "kbytes"],
  ["mebibytes", "mbytes"],
  ["gibibytes", "gbytes"],
  ["kilobytes", "deckbytes"],
  ["megabytes", "decmbytes"],
  ["gigabytes", "decgbytes"],
  ["kilobytes/s", "KBs"],
  ["megabytes/s", "MBs"],
  ["megabits/s", "Mbits"],
  ["per minute", "opm", "cpm", "rpm", "wpm", "reqpm"],
  ["bits", "bits", "decbits"],
  ["bytes/s", "Bps", "binBps"],
  ["bits/s", "bps", "binbps"],
  ["per second", "cps", "eps", "mps", "rps", "wps", "recps", "rowsps"],
  ["packets/s", "pps"],
  ["operations/s", "ops", "iops"],
  ["requests/s", "reqps"],
  ["nanoseconds", "ns"],
  ["microseconds", "µs", "us"],
  ["milliseconds", "ms", "dtdurationms", "clockms"],
  ["seconds", "s", "dtdurations", "dthms", "dtdhms", "clocks"],
  ["minutes", "m"],
  ["hours", "h"],
  ["days", "d"],
  ["celsius", "celsius"],
  ["hertz", "hertz", "rothz"],
  ["rpm", "rotrpm"],
  ["volts", "volt"],
  ["amperes", "amp"],
  ["watts", "watt"],
  ["joules", "joule"],
];

/** Units that are shown as a plain number with a symbol after it. */
const symbols = new Map(
  Object.entries({
    tbytes: "TiB",
    dectbytes: "TB",
    pbytes: "PiB",
    decpbytes: "PB",
    KiBs: "KiB/s",
    MiBs: "MiB/s",
    GiBs: "GiB/s",
    GBs: "GB/s",
    Kbits: "kbit/s",
    Gbits: "Gbit/s",
    mwatt: "mW",
    kwatt: "kW",
    watth: "Wh",
    kwatth: "kWh",
    voltamp: "VA",
    mvolt: "mV",
    mamp: "mA",
    fahrenheit: "°F",
    kelvin: "K",
    pressurehpa: "hPa",
    dB: "dB",
    dBm: "dBm",
    ppm: "ppm",
  }),
);
const currencies = new Map(Object.entries({ USD: "$", EUR: "€", GBP: "£", JPY: "¥" }));

/** A unit, and how its values are written. */
export interface UnitFormat extends Pick<BoardDisplay, "scale" | "prefix" | "suffix"> {
  readonly unit: BoardUnit;
}

/** Converts one of Grafana's ids. Returns undefined if boards have no such unit. */
export function unitFromGrafana(id: string): UnitFormat | undefined {
  // Custom units, such as `errors/s`, are free text.
  if (/^(?:[a-z]{4,} ?)?\/ ?s(?:ec)?$/.test(id)) return { unit: "per second" };
  if (/^(?:dateTime|time:)/.test(id)) return { unit: "timestamp" };
  if (/^(?:none|locale|string|)$/.test(id)) return { unit: "none", scale: "none" };
  const unit = ids.find((each) => each.includes(id, 1))?.[0];
  if (unit !== undefined)
    return /^(?:dec.?bytes|Bps|[KM]Bs)$/.test(id) ? { unit, scale: "decimal" } : { unit };
  const [, kind, text = symbols.get(id)] = /^(prefix:|suffix:|count:|currency:?)(.{1,40})$/.exec(id) ?? [];
  if (text === undefined) return undefined;
  if (kind?.startsWith("currency")) return { unit: "none", prefix: currencies.get(text) ?? text };
  return {
    unit: "none",
    scale: "none",
    ...(kind === "prefix:" ? { prefix: text } : { suffix: ` ${text.trim()}` }),
  };
}
