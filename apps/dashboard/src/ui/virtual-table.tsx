import type { VNode } from "preact";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { EmptyState } from "./states.tsx";
import { type Column, TableCells, TableHead, type TableLayout } from "./table.tsx";

interface VirtualTableProps<Row> extends TableLayout<Row> {
  readonly count: number;
  /** Returns undefined for a row that is not loaded yet. */
  readonly rowAt: (index: number) => Row | undefined;
  /** Reports the rows that are rendered, from `start` up to but not including `end`, so that the caller can load them. */
  readonly onRange?: (start: number, end: number) => void;
  /** The height of every row. Cells do not wrap. The default is 36 px. */
  readonly rowHeightPx?: number;
  /** The CSS height from which the table scrolls. The default fills most of the window. */
  readonly maxHeight?: string;
  /** The table scrolls to its top when this changes, for example with the filter. */
  readonly resetKey?: string;
}

/** Rows that are rendered beyond each edge, so that scrolling and the Tab key always find one. */
const OVERSCAN = 10;
/** The rendered rows change in steps of this many, so that most frames of a scroll need no layout. */
const STEP = 4;

/** A table of any length that renders only the visible rows. Columns without a width share the remaining space. */
export function VirtualTable<Row>(props: VirtualTableProps<Row>): VNode {
  const {
    label,
    columns,
    sort,
    onSort,
    rowKey,
    count,
    rowAt,
    onRange,
    rowHeightPx = 36,
    maxHeight,
    resetKey,
  } = props;
  const scroller = useRef<HTMLDivElement>(null);
  const [topRow, setTopRow] = useState(0);
  // The table is never higher than the screen, so this needs no measurement.
  const rowsShown = Math.ceil(Math.max(innerHeight, screen.height) / rowHeightPx);
  const start = Math.max(0, Math.min(topRow, count - rowsShown) - OVERSCAN);
  const end = Math.min(count, topRow + rowsShown + OVERSCAN);
  useEffect(() => void onRange?.(start, end), [start, end]);
  useLayoutEffect(() => {
    scroller.current?.scrollTo(0, 0);
    setTopRow(0);
  }, [resetKey]);
  if (count === 0) return props.empty ?? <EmptyState />;

  const spacer = (rows: number): VNode => (
    // biome-ignore lint/a11y/noAriaHiddenOnFocusable: a spacer row cannot be focused
    <tr aria-hidden="true" style={{ height: `${rows * rowHeightPx}px` }} />
  );
  return (
    <div
      ref={scroller}
      class="ui-table is-virtual"
      role="group"
      aria-label={label}
      // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it
      tabIndex={0}
      style={{ maxHeight }}
      onScroll={(event) => setTopRow(STEP * Math.round(event.currentTarget.scrollTop / rowHeightPx / STEP))}
    >
      <table aria-label={label} aria-rowcount={count + 1}>
        <TableHead columns={columns} sort={sort} onSort={onSort} />
        <tbody>
          {start > 0 && spacer(start)}
          {Array.from({ length: end - start }, (_, offset) => {
            const index = start + offset;
            const row = rowAt(index);
            return (
              <VirtualRow
                key={row === undefined ? index : rowKey(row)}
                {...{ columns, row, index, rowHeightPx }}
              />
            );
          })}
          {end < count && spacer(count - end)}
        </tbody>
      </table>
    </div>
  );
}

interface VirtualRowProps<Row> {
  readonly columns: readonly Column<Row>[];
  readonly row: Row | undefined;
  readonly index: number;
  readonly rowHeightPx: number;
}

/** Scrolling changes none of the props of a row that stays, so its cells are not rendered again. */
function VirtualRow<Row>({ columns, row, index, rowHeightPx }: VirtualRowProps<Row>): VNode {
  return useMemo(
    () => (
      <tr aria-rowindex={index + 2} style={{ height: `${rowHeightPx}px` }}>
        <TableCells columns={columns} row={row} />
      </tr>
    ),
    [columns, row, index, rowHeightPx],
  );
}
