import fs from "node:fs";
import path from "node:path";
import { root } from "../setup.mjs";
import { currentCommit } from "./current-commit.ts";

/** Rounds of one command, on one commit. */
export interface DatedRun {
  /** The commit, followed by `+` if the sources had uncommitted changes. */
  readonly commit: string;
  readonly date: string;
}

/** The content of a JSON file of results. */
export interface RecordedRuns<Run> {
  /** Each run has only the scenarios that no later one has repeated. */
  readonly runs: readonly Run[];
}

interface ScenarioRun extends DatedRun {
  readonly layout?: string;
  readonly scenarios?: Readonly<Record<string, { readonly reasons: readonly string[] }>>;
}

/** Adds a run, which replaces the earlier results of its scenarios. */
export function withRun<Run extends ScenarioRun>(before: RecordedRuns<Run>, run: Run): RecordedRuns<Run> {
  const { layout, scenarios = {} } = run;
  const kept = before.runs.flatMap((old) => {
    const left = Object.entries(old.scenarios ?? {}).filter(
      ([name]) => old.layout !== layout || !(name in scenarios),
    );
    return left.length === 0 ? [] : { ...old, scenarios: Object.fromEntries(left) };
  });
  return { runs: [...kept, run] };
}

/**
 * Records a run in its JSON file in docs/benchmarks, and regenerates the Markdown page.
 *
 * @param sources - the folders in which uncommitted changes add a `+` to the commit
 */
export function recordRun<Run extends ScenarioRun>(
  name: string,
  sources: readonly string[],
  run: Omit<Run, keyof DatedRun>,
  pageOf: (runs: readonly Run[]) => string,
): void {
  const file = path.join(root, "docs", "benchmarks", `${name}.json`);
  const date = new Date().toISOString().slice(0, 10);
  // The compiler cannot tell that adding the date and commit back yields a `Run`.
  const dated = { commit: currentCommit(sources), date, ...run } as unknown as Run;
  const recorded = withRun<Run>(JSON.parse(fs.readFileSync(file, "utf8")), dated);
  fs.writeFileSync(file, `${JSON.stringify(recorded, undefined, 2)}\n`);
  fs.writeFileSync(file.replace(/json$/, "md"), pageOf(recorded.runs));
}

/** Returns the dates of some runs, for a table cell. */
export function datesOf(runs: readonly DatedRun[]): string {
  return [...new Set(runs.map(({ date }) => date))].join(", ");
}

/** Renders a Markdown table whose first column is text and whose other columns are numbers. */
export function tableOf(head: readonly string[], rows: readonly (readonly unknown[])[]): string {
  const line = (cells: readonly unknown[]): string => `| ${cells.join(" | ")} |\n`;
  return line(head) + line(head.map((_, i) => (i === 0 ? "---" : "---:"))) + rows.map(line).join("");
}

/** The maximum recorded length of a failure's description. */
const reasonLengthMax = 400;

/** Returns the seed and the failure of each failed round. */
export function reasonsOf<Result extends { readonly seed: number }>(
  results: readonly Result[],
  failureOf: (result: Result) => string | undefined,
): string[] {
  return results.flatMap((result) => {
    const failure = failureOf(result);
    return failure === undefined ? [] : `seed ${result.seed}: ${failure.slice(0, reasonLengthMax)}`;
  });
}
