import type { BoardUnit } from "../layout.ts";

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

/** Returns the unit for one of Grafana's ids, or undefined if boards have none. */
export function unitFromGrafana(id: string): BoardUnit | undefined {
  // Custom units, such as `errors/s`, are free text.
  if (/^(?:[a-z]{4,} ?)?\/ ?s(?:ec)?$/.test(id)) return "per second";
  return /^(?:dateTime|time:)/.test(id) ? "timestamp" : ids.find((each) => each.includes(id, 1))?.[0];
}
