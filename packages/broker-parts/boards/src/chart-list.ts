/** Converts between layouts and the plain lists of charts that stored boards and clients may have. */
import { type BoardChart, type BoardContent, contentProblem } from "./board.ts";
import { type BoardLayout, type BoardPanel, panelsOf } from "./layout.ts";

function panelOf({ title, query }: BoardChart): BoardPanel {
  const queries = [{ expr: query, legend: "", filter: "", unit: "" } as const];
  return {
    type: "timeseries",
    title,
    description: "",
    width: 12,
    height: 7,
    queries,
    unit: "",
    thresholds: [],
    reducer: "last",
    valueTexts: [],
    labels: [],
  };
}

/** Returns the layout of a board, in whichever form it is stored. */
export function layoutOf({ charts, layout }: BoardContent): BoardLayout {
  return layout ?? { rows: [{ title: "", collapsed: false, panels: charts.map(panelOf) }], variables: [] };
}

/** Returns the title and the first query of each panel. */
export function chartsOf(layout: BoardLayout): BoardChart[] {
  return panelsOf(layout).map(({ title, queries }) => ({ title, query: queries[0]!.expr }));
}

/** Returns the content to store. It is a list of charts if that loses nothing. */
export function contentFromLayout(name: string, layout: BoardLayout): BoardContent {
  const plain = { name, charts: chartsOf(layout) };
  const isPlain =
    JSON.stringify(layoutOf(plain)) === JSON.stringify(layout) &&
    contentProblem(plain) === undefined &&
    // Clients that show only charts do not expand `$__interval`.
    plain.charts.every(({ query }) => !/\$\{?__/.test(query));
  return isPlain ? plain : { name, charts: [], layout };
}

/**
 * Applies an edited result of {@link chartsOf} to its layout. A chart with the title or the query of a panel keeps that panel's row and
 * settings. Other charts are added to the last row, and panels without a chart are removed.
 */
export function layoutWithCharts(layout: BoardLayout, charts: readonly BoardChart[]): BoardLayout {
  const unclaimed = layout.rows.flatMap(({ panels }, row) =>
    panels.map((panel) => ({ panel, row, title: panel.title, query: panel.queries[0]!.expr })),
  );
  const claimed = new Map<number, (typeof unclaimed)[number]>();
  for (const keys of [["title", "query"], ["query"], ["title"]] as const) {
    for (const [index, chart] of charts.entries()) {
      if (claimed.has(index)) continue;
      const found = unclaimed.findIndex((each) => keys.every((key) => each[key] === chart[key]));
      if (found >= 0) claimed.set(index, unclaimed.splice(found, 1)[0]!);
    }
  }
  const headings = layout.rows.length > 0 ? layout.rows : [{ title: "", collapsed: false }];
  const rows: BoardLayout["rows"] = headings.map((row) => ({ ...row, panels: [] }));
  for (const [index, chart] of charts.entries()) {
    const { panel, row } = claimed.get(index) ?? { panel: panelOf(chart), row: rows.length - 1 };
    const queries = panel.queries.with(0, { ...panel.queries[0]!, expr: chart.query });
    rows[row]!.panels.push({ ...panel, title: chart.title, queries });
  }
  return { ...layout, rows };
}
