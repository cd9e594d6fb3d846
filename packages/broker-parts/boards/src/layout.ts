/** What a board shows. `board.proto` documents each field under the same name. */
export interface BoardLayout {
  readonly rows: BoardRow[];
  readonly variables: BoardVariable[];
}

/** A group of panels, which can be collapsed if it has a title. */
export interface BoardRow {
  readonly title: string;
  readonly collapsed: boolean;
  readonly panels: BoardPanel[];
}

/** The results of some queries, and how they are shown. */
export interface BoardPanel {
  readonly type: "timeseries" | "stat" | "gauge" | "table";
  readonly title: string;
  readonly description: string;
  readonly width: number;
  readonly height: number;
  readonly queries: BoardQuery[];
  readonly unit: BoardUnit;
  readonly min?: number | undefined;
  readonly max?: number | undefined;
  readonly thresholds: BoardThreshold[];
  readonly reducer: "last" | "first" | "mean" | "min" | "max" | "sum";
  readonly valueTexts: { readonly value: number; readonly text: string }[];
  readonly labels: string[];
  readonly calculation?: string | undefined;
  readonly timing?: BoardTiming | undefined;
  readonly display?: BoardDisplay | undefined;
  readonly differences?: string[];
}

/** The times at which a panel is evaluated. */
export interface BoardTiming {
  readonly range?: string | undefined;
  readonly shift?: string | undefined;
  readonly stepMin?: string | undefined;
  readonly pointsMax?: number | undefined;
}

/** How values are written. */
export interface BoardDisplay {
  readonly decimals?: number | undefined;
  readonly scale?: "auto" | "none" | "decimal" | undefined;
  readonly prefix?: string | undefined;
  readonly suffix?: string | undefined;
  readonly text?: string | undefined;
  readonly missing?: BoardMapping | undefined;
  readonly mappings?: BoardMapping[];
  readonly thresholds?: BoardThreshold[];
  readonly min?: number | undefined;
  readonly max?: number | undefined;
  readonly hidden?: boolean | undefined;
}

/** The text and the tone of a range of values. */
export interface BoardMapping {
  readonly from?: number | undefined;
  readonly to?: number | undefined;
  readonly text: string;
  readonly tone: BoardThreshold["tone"] | "";
}

/** A query of a panel. */
export interface BoardQuery {
  readonly expr: string;
  readonly legend: string;
  readonly filter: string;
  readonly unit: BoardUnit;
  readonly display?: BoardDisplay | undefined;
}

/** The start of a range of values. The lowest range has no value. */
export interface BoardThreshold {
  readonly value?: number | undefined;
  readonly tone: "neutral" | "good" | "warning" | "bad";
}

/** A value that the viewer of a board chooses. */
export interface BoardVariable {
  readonly name: string;
  readonly title: string;
  readonly source: "label" | "query" | "list";
  readonly label: string;
  readonly query: string;
  readonly values: string[];
  readonly pattern: string;
  readonly multiple: boolean;
  readonly offersAll: boolean;
  readonly allPattern: string;
  readonly defaults: string[];
  readonly hidden: boolean;
}

/** The units of panels. With the empty string, the console derives the unit from the query. */
export const boardUnits = [
  "",
  "none",
  "ratio",
  "percent",
  "bytes",
  "kibibytes",
  "mebibytes",
  "gibibytes",
  "kilobytes",
  "megabytes",
  "gigabytes",
  "bits",
  "bytes/s",
  "kilobytes/s",
  "megabytes/s",
  "bits/s",
  "megabits/s",
  "per minute",
  "per second",
  "packets/s",
  "operations/s",
  "requests/s",
  "nanoseconds",
  "microseconds",
  "milliseconds",
  "seconds",
  "minutes",
  "hours",
  "days",
  "seconds/s",
  "timestamp",
  "celsius",
  "hertz",
  "rpm",
  "volts",
  "amperes",
  "watts",
  "joules",
] as const;

/** One of {@link boardUnits}. */
export type BoardUnit = (typeof boardUnits)[number];

/** The limits of layouts. They are not options, because members with different limits would diverge. */
export const layoutLimits = {
  rows: 100,
  panels: 400,
  variables: 40,
  /** Applies to each list of a panel, such as its queries. */
  panelItems: 40,
  variableValues: 1_000,
  titleCharacters: 200,
  descriptionCharacters: 4_000,
  queryCharacters: 8_000,
  /** The maximum size of one layout as JSON, which is half of the largest Raft entry. */
  bytes: 524_288,
  /** The maximum size of all layouts, which every snapshot and backup contains. */
  totalBytes: 8_388_608,
} as const;

/** Returns the panels of all rows. */
export function panelsOf({ rows }: BoardLayout): BoardPanel[] {
  return rows.flatMap(({ panels }) => panels);
}
