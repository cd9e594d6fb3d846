import os from "node:os";
import type { Day, DayOptions } from "./day.ts";

/** A row of the results table. */
type Row = readonly [name: string, figureOf: (day: Day) => string];

const rows: readonly Row[] = [
  ["changes of the ring", ({ changes }) => `${changes.length}`],
  [
    "brokers, range",
    ({ looks }) =>
      range(
        looks.map(({ brokers }) => brokers),
        (count) => `${count}`,
      ),
  ],
  [
    "heaviest broker by hosts, range",
    ({ looks }) =>
      range(
        looks.map(({ heaviest }) => heaviest),
        fixed(3),
      ),
  ],
  [
    "heaviest broker by copies held, range",
    ({ looks }) =>
      range(
        looks.map((look) => look.heaviestHolder),
        fixed(3),
      ),
  ],
  ["copied by a change, median", ({ changes }) => percent(median(changes.map(({ copied }) => copied)))],
  ["copied by a change, most", ({ changes }) => percent(Math.max(...changes.map(({ copied }) => copied)))],
  [
    "copied, over the least that has to be, most",
    ({ changes }) => Math.max(...overLeast(changes)).toFixed(4),
  ],
  [
    "hosts that a change moves, median",
    ({ changes }) => count(median(changes.map((change) => change.hostsMoved))),
  ],
  ["new ring, median and longest", ({ changes }) => times(changes.map(({ ringMs }) => ringMs))],
  ["plan, median and longest", ({ changes }) => times(changes.map(({ planMs }) => planMs))],
];

/**
 * Renders the results as Markdown.
 *
 * @param ringBytes - the memory that one ring uses
 */
export function renderDays(
  days: ReadonlyMap<string, Day>,
  { brokers, hosts, hours, replicationFactor, stepMinutes, seed }: Omit<DayOptions, "zones">,
  ringBytes: number,
): string {
  const table = [
    ["", ...days.keys()],
    ["---", ...[...days.keys()].map(() => "---:")],
    ...rows.map(([name, figureOf]) => [name, ...[...days.values()].map(figureOf)]),
  ];
  return `# A day of the ring

Written by \`npm run sim:ring -- --write\`: ${count(brokers)} brokers of equal weight in the morning, ${count(hosts)} hosts, ${hours} hours, ${replicationFactor} copies,
seed ${seed}. Brokers join and leave at random times; half of those that join have been there before. Every ${stepMinutes} minutes each host's
reports are counted for the owner of its hour. Only \`@mon/hashring\` runs, so all figures but the times follow from the seed.

![The load of the brokers, and the data that each change copies](../images/ring-day.svg)

${table.map((cells) => `| ${cells.join(" | ")} |`).join("\n")}

A ring takes ${count(ringBytes / 1024)} KiB. Loads are relative to the mean, copied data to one copy of everything. Placing keys by their hash modulo the
number of brokers would move all but about one in ${count(brokers)}.

Times are of ${os.cpus()[0]?.model ?? "an unknown processor"}, Node ${process.version}, one run.
`;
}

function overLeast(changes: Day["changes"]): number[] {
  return changes.map(({ copied, least }) => copied / least);
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
}

function range(values: readonly number[], format: (value: number) => string): string {
  return `${format(Math.min(...values))} – ${format(Math.max(...values))}`;
}

function times(values: readonly number[]): string {
  return `${median(values).toFixed(1)} ms, ${Math.max(...values).toFixed(1)} ms`;
}

function percent(part: number): string {
  return `${(part * 100).toFixed(2)} %`;
}

function count(value: number): string {
  return Math.round(value).toLocaleString("en");
}

function fixed(digits: number): (value: number) => string {
  return (value) => value.toFixed(digits);
}
