import { create } from "@bufbuild/protobuf";
import { type BoardLayout, type BoardPanel, BoardRowSchema } from "@mon/proto";

export interface PanelPlace {
  readonly row: number;
  readonly index: number;
}

/** Returns a list in which any number of items replace the one at `index`. */
export function replaced<Item>(list: readonly Item[], index: number, ...items: Item[]): Item[] {
  return [...list.slice(0, index), ...items, ...list.slice(index + 1)];
}

export function moved<Item>(list: readonly Item[], from: number, to: number): Item[] {
  const next = replaced(list, from);
  next.splice(to, 0, list[from]!);
  return next;
}

export function withPanels(
  layout: BoardLayout,
  row: number,
  edit: (panels: BoardPanel[]) => BoardPanel[],
): BoardLayout {
  const old = layout.rows[row] ?? create(BoardRowSchema);
  return { ...layout, rows: replaced(layout.rows, row, { ...old, panels: edit(old.panels) }) };
}

/** Stores an edited or new panel. If its row has changed, it goes to the end of that row. */
export function withPanel(
  layout: BoardLayout,
  from: PanelPlace,
  panel: BoardPanel,
  row: number,
): BoardLayout {
  if (row === from.row) return withPanels(layout, row, (panels) => replaced(panels, from.index, panel));
  const without = withPanels(layout, from.row, (panels) => replaced(panels, from.index));
  return withPanels(without, row, (panels) => [...panels, panel]);
}

/** Adds a panel to the end of a board, where no heading hides it. */
export function withAppended(layout: BoardLayout, panel: BoardPanel): BoardLayout {
  const row = layout.rows.length - (layout.rows.at(-1)?.title === "" ? 1 : 0);
  return withPanels(layout, row, (panels) => [...panels, panel]);
}
