import { ranged, twoDigits, whole } from "../figures.ts";
import { spread } from "../results.ts";
import { markdownTable } from "../table.ts";
import type { ShapeCost } from "./run.ts";

/** The runs of one shape and size. Each run has the cost of mon, and then that of the peer. */
export interface ShapeCase {
  readonly title: string;
  readonly runs: (readonly ShapeCost[])[];
}

/** Below this CPU time, the resolution of 10 ms makes a ratio meaningless. */
const secondsMin = 0.03;

export function renderShapes(cases: readonly ShapeCase[], peer: string): string {
  return cases.map((one) => renderCase(one, peer)).join("\n\n");
}

function renderCase({ title, runs }: ShapeCase, peer: string): string {
  const rowOf = (
    name: string,
    figureOf: (cost: ShapeCost) => number,
    format: (value: number) => string,
  ): string[] => {
    const figures = runs.map((run) => run.map(figureOf));
    const column = (of: (run: readonly number[]) => number, as = format): string =>
      ranged(spread(figures.map(of)), as);
    const hasRatio = figures.every(([, other]) => other! >= secondsMin);
    const ratio = hasRatio
      ? column(
          ([own, other]) => own! / other!,
          (value) => value.toFixed(1),
        )
      : "";
    return [name, column(([own]) => own!), column(([, other]) => other!), ratio];
  };
  const rows = [
    ...[...runs[0]![0]!.cpuSeconds.keys()].map((name) =>
      rowOf(`${name}, CPU seconds`, (cost) => cost.cpuSeconds.get(name)!, twoDigits),
    ),
    rowOf("peak MiB of the writes", (cost) => cost.peakMiB[0]!, whole),
    rowOf("peak MiB with the queries", (cost) => cost.peakMiB[1]!, whole),
  ];
  const problems = runs.flatMap((run) =>
    run.flatMap((cost, i) => cost.problems.map((problem) => `- ${i === 0 ? "mon" : peer}: ${problem}`)),
  );
  const verdict =
    problems.length === 0
      ? "Both servers have exactly the samples that they acknowledged."
      : problems.join("\n");
  return [`## ${title}`, markdownTable(["", "mon", peer, "ratio"], rows), verdict].join("\n\n");
}
