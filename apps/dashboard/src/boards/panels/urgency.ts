import { toneOf } from "./display.ts";
import { groupBy } from "./group-by.ts";
import type { PanelSeries } from "./panel-series.ts";

export type Cell = Pick<PanelSeries, "value" | "display">;

/** A value is the usual one of its query if at least this share of the series have it. */
const USUAL_SHARE = 0.9;

export function countTone(cells: readonly Cell[], tone: string): number {
  return cells.filter((cell) => !cell.display.hidden && toneOf(cell.value, cell.display) === tone).length;
}

/** Orders items by their critical values, their warnings, and their unusual values, such as a 0 among ones. Others keep their order. */
export function urgentFirst<Item>(
  items: readonly Item[],
  cellsOf: (item: Item) => readonly Cell[],
  all: readonly PanelSeries[],
): Item[] {
  const unusual = unusualCells(all);
  return items
    .map((item) => {
      const cells = cellsOf(item);
      return {
        item,
        bad: countTone(cells, "bad"),
        warning: countTone(cells, "warning"),
        unusual: cells.filter((cell) => unusual.has(cell)).length,
      };
    })
    .sort((a, b) => b.bad - a.bad || b.warning - a.warning || b.unusual - a.unusual)
    .map(({ item }) => item);
}

function unusualCells(all: readonly PanelSeries[]): Set<Cell> {
  const shown = all.filter(({ display }) => !display.hidden);
  return new Set(
    [...groupBy(shown, ({ queryIndex }) => `${queryIndex}`).values()].flatMap((column) => {
      const groups = [...groupBy(column, ({ value }) => `${value}`).values()];
      const usual = groups.find(({ length }) => length >= USUAL_SHARE * column.length);
      return usual === undefined ? [] : groups.filter((group) => group !== usual).flat();
    }),
  );
}
