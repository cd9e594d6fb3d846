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

/**
 * Appends a run to its JSON file in docs/benchmarks, and regenerates the Markdown page. Missing files are created.
 *
 * @param sources - the folders in which uncommitted changes add a `+` to the commit
 */
export function appendRun<Run extends DatedRun>(
  name: string,
  sources: readonly string[],
  run: Omit<Run, keyof DatedRun>,
  pageOf: (runs: readonly Run[]) => string,
): void {
  const file = path.join(root, "docs", "benchmarks", `${name}.json`);
  // The cast is safe, because only this function writes the file.
  const before = fs.existsSync(file)
    ? (JSON.parse(fs.readFileSync(file, "utf8")) as { runs: Run[] }).runs
    : [];
  const date = new Date().toISOString().slice(0, 10);
  // The compiler cannot tell that adding the date and commit back yields a `Run`.
  const runs = [...before, { commit: currentCommit(sources), date, ...run } as unknown as Run];
  fs.writeFileSync(file, `${JSON.stringify({ runs }, undefined, 2)}\n`);
  fs.writeFileSync(file.replace(/json$/, "md"), pageOf(runs));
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

/** Renders the Markdown section that lists the failed rounds. */
export function failuresOf(
  runs: readonly (DatedRun & {
    readonly scenarios: Readonly<Record<string, { readonly reasons: readonly string[] }>>;
  })[],
): string {
  const failures = runs.flatMap(({ commit, date, scenarios }) =>
    Object.entries(scenarios).flatMap(([name, { reasons }]) =>
      reasons.map((reason) => `- ${date}, ${commit}, ${name}: ${reason.replaceAll("\n", " ")}\n`),
    ),
  );
  return `## Rounds that failed\n\n${failures.join("") || "None.\n"}`;
}
