import { twoDigits } from "../figures.ts";
import { markdownTable } from "../table.ts";
import { commandsLeftOut } from "./command-lines.ts";
import { routesLeftOut } from "./routes.ts";
import type { Timing } from "./run.ts";

/** The timings with one kind of data and one number of brokers. */
export interface CommandCase {
  readonly title: string;
  readonly timings: Timing[];
}

/** The longest time for an interactive step, and for a write during any step. */
export const limitMs = 2_000;
/** Faster steps are only counted. */
const shownMs = 500;

export function problemsOf({ title, timings }: CommandCase): string[] {
  return timings.flatMap(({ name, isBulk, ms, writeMs, failure }) =>
    [
      ...(failure === undefined ? [] : [`failed: ${failure}`]),
      ...(ms > limitMs && !isBulk ? [`took ${seconds(ms)} s`] : []),
      ...(writeMs > limitMs ? [`delayed a write by ${seconds(writeMs)} s`] : []),
    ].map((problem) => `- ${title}: \`${name}\` ${problem}`),
  );
}

export function renderCommands(cases: readonly CommandCase[]): string {
  const all = Map.groupBy(
    cases.flatMap(({ timings }) => timings),
    ({ name }) => name,
  );
  const slowest = (timings: readonly Timing[]): number => Math.max(...timings.map(({ ms }) => ms));
  const table = (isBulk: boolean): string => {
    const rows = [...all]
      .filter(([, own]) => (own[0]!.isBulk ?? false) === isBulk && (isBulk || slowest(own) >= shownMs))
      .sort(([, a], [, b]) => slowest(b) - slowest(a))
      .map(([name]) => [`\`${name}\``, ...cases.map(({ timings }) => cellOf(timings, name))]);
    const longest = ({ timings }: CommandCase): string =>
      seconds(Math.max(0, ...timings.map((one) => ((one.isBulk ?? false) === isBulk ? one.writeMs : 0))));
    const last = ["the longest write of another host meanwhile", ...cases.map(longest)];
    return markdownTable(["seconds", ...cases.map(({ title }) => title)], [...rows, last]);
  };
  const problems = cases.flatMap(problemsOf);
  const leftOut = Object.entries({ ...commandsLeftOut, ...routesLeftOut }).map(
    ([reason, names]) => `- ${reason}: ${names.map((name) => `\`${name}\``).join(", ")}.`,
  );
  return [
    "## Interactive steps",
    `${all.size} steps were timed. The table leaves out those that always took less than ${shownMs / 1_000} s.`,
    table(false),
    "## Steps that read or rewrite all data",
    table(true),
    "## Problems",
    problems.join("\n") ||
      `No step failed, and no interactive step or write took more than ${limitMs / 1_000} s.`,
    "## Commands and routes that are left out",
    leftOut.join("\n"),
  ].join("\n\n");
}

function cellOf(timings: readonly Timing[], name: string): string {
  const timing = timings.find((one) => one.name === name);
  if (timing === undefined) return "";
  return timing.failure === undefined ? `${seconds(timing.ms)} (${seconds(timing.cpuMs)})` : "failed";
}

function seconds(ms: number): string {
  return twoDigits(ms / 1_000);
}
