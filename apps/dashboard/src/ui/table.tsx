import type { ComponentChildren, VNode } from "preact";
import { Icon } from "./icon.tsx";
import { EmptyState } from "./states.tsx";

export interface Column<Row> {
  readonly id: string;
  readonly title: string;
  readonly cell: (row: Row) => ComponentChildren;
  /** Whether the cell names its row. */
  readonly isRowHeader?: boolean;
  /** Whether the column is aligned to the right and never wraps, as numbers and buttons are. */
  readonly isNumeric?: boolean;
  readonly isTitleHidden?: boolean;
  /** The direction of the first click on the title. Without it the column cannot be sorted. */
  readonly sorts?: "ascending" | "descending";
  /** A CSS width. */
  readonly width?: string;
  /** Hides the column in windows narrower than 640 px (`tablet`), 1024 px (`desktop`) or 1360 px (`wide`). */
  readonly shownFrom?: "tablet" | "desktop" | "wide";
}

export interface TableSort {
  readonly column: string;
  readonly isDescending: boolean;
}

/** What plain and virtual tables have in common. The caller sorts the rows. */
export interface TableLayout<Row> {
  /** The accessible name of the table. */
  readonly label: string;
  readonly columns: readonly Column<Row>[];
  readonly rowKey: (row: Row) => string;
  readonly sort?: TableSort | undefined;
  readonly onSort?: ((sort: TableSort) => void) | undefined;
  /** Shown instead of a table without rows. */
  readonly empty?: VNode;
}

function classOf<Row>({ isNumeric, shownFrom }: Column<Row>): string {
  return `${isNumeric ? "is-numeric" : ""} ${shownFrom === undefined ? "" : `from-${shownFrom}`}`;
}

export function TableHead<Row>({
  columns,
  sort,
  onSort,
}: Pick<TableLayout<Row>, "columns" | "sort" | "onSort">): VNode {
  return (
    <thead>
      <tr>
        {columns.map((column) => {
          const { id, title, sorts, width, isTitleHidden } = column;
          const direction = sort?.column !== id ? undefined : sort.isDescending ? "descending" : "ascending";
          const isDescending = direction === undefined ? sorts === "descending" : direction === "ascending";
          return (
            <th key={id} scope="col" class={classOf(column)} style={{ width }} aria-sort={direction}>
              {sorts === undefined || onSort === undefined ? (
                <span class={isTitleHidden ? "hidden" : undefined}>{title}</span>
              ) : (
                <button type="button" onClick={() => onSort({ column: id, isDescending })}>
                  {title}
                  {direction !== undefined && <Icon name={direction} />}
                </button>
              )}
            </th>
          );
        })}
      </tr>
    </thead>
  );
}

/** The cells of a row. They are empty while the row is not loaded. */
export function TableCells<Row>({
  columns,
  row,
}: {
  columns: readonly Column<Row>[];
  row: Row | undefined;
}): VNode {
  return (
    <>
      {columns.map((column) =>
        column.isRowHeader && row !== undefined ? (
          <th key={column.id} scope="row" class={classOf(column)}>
            {column.cell(row)}
          </th>
        ) : (
          <td key={column.id} class={classOf(column)}>
            {row !== undefined && column.cell(row)}
          </td>
        ),
      )}
    </>
  );
}

/** A table of up to a few hundred rows. It scrolls sideways if it does not fit. */
export function Table<Row>({
  label,
  rows,
  rowKey,
  empty,
  ...head
}: TableLayout<Row> & { rows: readonly Row[] }): VNode {
  if (rows.length === 0) return empty ?? <EmptyState />;
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it
    <div class="ui-table" role="group" aria-label={label} tabIndex={0}>
      <table aria-label={label}>
        <TableHead {...head} />
        <tbody>
          {rows.map((row) => (
            <tr key={rowKey(row)}>
              <TableCells columns={head.columns} row={row} />
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
