import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { usePermissions } from "../shell/permissions.ts";
import { pathOf } from "../shell/route.ts";
import { Time } from "../time/time.tsx";
import { useNow } from "../time/use-now.ts";
import { Button } from "../ui/button.tsx";
import { Link } from "../ui/link.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { type AlertLabels, type AlertRow, alertPage, ownLabels } from "./alert-row.ts";
import { AlertMarks, AlertStatus, SeverityBadge } from "./alert-status.tsx";
import { messages } from "./messages.ts";
import { useShowMore } from "./show-more.tsx";

interface AlertTableProps {
  readonly label: string;
  readonly rows: readonly AlertRow[];
  /** What all rows have in common, and the table therefore leaves out. */
  readonly common?: "name" | "host" | undefined;
  readonly onSilence: (labels: AlertLabels) => void;
}

export function AlertTable({ label, rows, common, onSilence }: AlertTableProps): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const nowMs = useNow(5_000);
  const { mayOperate } = usePermissions();
  const [shown, more] = useShowMore(rows, 10);
  const duration = ({
    state,
    sinceMs,
    endMs = state === "resolved" ? undefined : nowMs,
    times,
  }: AlertRow): VNode => (
    <>
      {endMs === undefined ? t.list.beyondRange : format.duration(roundedMs(endMs - sinceMs))}
      {times > 1 && <div class="muted">{t.list.times(times)}</div>}
    </>
  );
  const silence = ({ state, labels, name, hostId }: AlertRow): VNode | false =>
    (state === "firing" || state === "pending") && (
      <Button
        isSmall
        icon="silenced"
        aria-label={t.silence.one(`${name} ${hostId}`.trim())}
        onClick={() => onSilence(labels)}
      >
        <span class="from-tablet">{t.silence.verb}</span>
      </Button>
    );
  const columns: (Column<AlertRow> | false)[] = [
    {
      id: "state",
      title: t.state,
      width: "112px",
      shownFrom: "tablet",
      cell: (row) => <AlertStatus {...row} />,
    },
    {
      id: "alert",
      title: t.alert,
      isRowHeader: true,
      cell: (row) => <AlertCell row={row} hasName={common !== "name"} />,
    },
    common !== "host" && {
      id: "host",
      title: t.host,
      width: "150px",
      shownFrom: "desktop",
      cell: ({ hostId }) => hostId !== "" && <Link to={pathOf("hosts", hostId)}>{hostId}</Link>,
    },
    {
      id: "value",
      title: t.value,
      width: "90px",
      isNumeric: true,
      shownFrom: "desktop",
      cell: ({ value, unit }) => format.value(value, unit),
    },
    {
      id: "since",
      title: t.started,
      width: "112px",
      isNumeric: true,
      shownFrom: "tablet",
      cell: ({ sinceMs }) => <Time atMs={sinceMs} />,
    },
    {
      id: "duration",
      title: t.duration,
      width: "120px",
      isNumeric: true,
      shownFrom: "desktop",
      cell: duration,
    },
    mayOperate && { id: "actions", title: t.actions, isTitleHidden: true, isNumeric: true, cell: silence },
  ];
  return (
    <div class={mayOperate ? "alert-table has-actions" : "alert-table"}>
      <Table
        label={label}
        rows={shown}
        rowKey={(row) => row.fingerprint}
        columns={columns.filter((column) => column !== false)}
      />
      {more}
    </div>
  );
}

/** Rounds a duration to seconds or, from two minutes on, to minutes. */
export function roundedMs(durationMs: number): number {
  const unitMs = durationMs < 120_000 ? 1_000 : 60_000;
  return Math.max(0, Math.round(durationMs / unitMs) * unitMs);
}

function AlertCell({ row, hasName }: { row: AlertRow; hasName: boolean }): VNode {
  const { name, summary, labels, hostId } = row;
  const title = hasName ? name : summary || labels.instance || name;
  const { instance, ...others } = ownLabels(labels);
  const isHostShown = instance === hostId && `${title} ${summary}`.includes(hostId);
  const pairs = Object.entries(isHostShown ? others : ownLabels(labels))
    .map((pair) => pair.join("="))
    .join(" · ");
  return (
    <div class="alert-cell">
      <div class="ui-row">
        <Link {...alertPage(row)}>{title}</Link>
        {hasName && <SeverityBadge labels={labels} />}
        <AlertMarks {...row} />
        {hasName && summary}
      </div>
      <div class="alert-line muted" title={pairs}>
        {pairs}
      </div>
      <div class="ui-row alert-cell-state">
        <AlertStatus {...row} />
        <Time atMs={row.sinceMs} />
      </div>
    </div>
  );
}
