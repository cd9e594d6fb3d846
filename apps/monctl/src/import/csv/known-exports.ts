import type { Role } from "./role.ts";

/** The CSV that a particular program writes. All titles are in lower case. */
export interface KnownExport {
  readonly program: string;
  readonly timeTitle: string;
  /** A header is recognised if it has the time column and all titles of one of these lists. */
  readonly signatures: readonly (readonly string[])[];
  readonly roles: ReadonlyMap<string, Role>;
  /** If the program mixes text with its numbers, the words that stand for a number. Other text is filtered. */
  readonly words?: ReadonlyMap<string, number>;
  /** The fewest cells of a row, if the program omits empty cells at the end. */
  readonly cellsMin?: number;
}

const ignored = (...titles: string[]): [string, Role][] => titles.map((title) => [title, "ignored"]);

const knownExports: readonly KnownExport[] = [
  {
    program: "Zabbix",
    timeTitle: "clock",
    signatures: [["itemid"], ["value", "ns"]],
    roles: new Map([["itemid", "label"], ["hostid", "label"], ["ns", "nanoseconds"], ...ignored("num")]),
  },
  {
    program: "InfluxDB",
    timeTitle: "_time",
    signatures: [["_measurement"], ["_field"], ["result", "table"]],
    roles: new Map([
      ["_measurement", "prefix"],
      ["_field", "series"],
      ...ignored("result", "table", "_start", "_stop"),
    ]),
    words: new Map(Object.entries({ true: 1, false: 0 })),
  },
  {
    program: "Home Assistant",
    timeTitle: "last_changed",
    signatures: [["entity_id", "state"]],
    roles: new Map([
      ["entity_id", "label"],
      ["state", "value"],
      ...ignored("last_updated", "last_reported", "hvac_action", "action", "operation_mode"),
    ]),
    words: new Map(Object.entries({ on: 1, off: 0 })),
    cellsMin: 3,
  },
];

/** Recognises the program that wrote a header. @param titles - in lower case */
export function knownExportOf(titles: readonly string[]): KnownExport | undefined {
  return knownExports.find(({ timeTitle, signatures }) =>
    signatures.some((signature) => [timeTitle, ...signature].every((title) => titles.includes(title))),
  );
}

/**
 * Whether a row is one of the annotations above each of InfluxDB's headers.
 *
 * @see https://docs.influxdata.com/influxdb/v2/reference/syntax/annotated-csv/
 */
export function isAnnotation([first]: readonly string[]): boolean {
  return first === "#group" || first === "#datatype" || first === "#default";
}
