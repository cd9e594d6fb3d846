import { markdownTable } from "../table.ts";

export interface Cost {
  readonly ms: number;
  readonly cpuMs: number;
}

/** The cost of a query on one server. */
export interface Answer {
  readonly cold: Cost;
  readonly cached: Cost;
}

/** One run of the benchmark. */
export interface QueryResults {
  /** A description of the data set. */
  readonly data: string;
  readonly questions: readonly string[];
  /** By server; one for each question. */
  readonly answers: ReadonlyMap<string, readonly Answer[]>;
}

/** Renders the results as Markdown, for the terminal and the docs. */
export function renderQueries({ data, questions, answers }: QueryResults): string {
  const cell = ({ ms, cpuMs }: Cost): string => `${ms.toFixed(0)} (${cpuMs.toFixed(0)})`;
  const names = [...answers.keys()].flatMap((name) => [name, `${name}, cached`]);
  const rows = questions.map((question, i) => [
    question,
    ...[...answers.values()].flatMap((all) => [cell(all[i]!.cold), cell(all[i]!.cached)]),
  ]);
  return [
    `${data}.`,
    "",
    markdownTable(["median ms (mean CPU ms)", ...names], rows),
    "",
    "Servers are warmed up first; only `cached` may use earlier results.",
  ].join("\n");
}
