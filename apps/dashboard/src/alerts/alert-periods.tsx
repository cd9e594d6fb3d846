import type { Alert, AlertPeriod } from "@mon/proto";
import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { Time } from "../time/time.tsx";
import { useNow } from "../time/use-now.ts";
import { Status } from "../ui/badge.tsx";
import { Card } from "../ui/card.tsx";
import { Link } from "../ui/link.tsx";
import { Table } from "../ui/table.tsx";
import { alertPage } from "./alert-row.ts";
import { AlertStatus } from "./alert-status.tsx";
import { roundedMs } from "./alert-table.tsx";
import { messages } from "./messages.ts";
import { endOf } from "./period.ts";
import { useShowMore } from "./show-more.tsx";

/** The times at which an alert was active, the newest first. Each links to the alert's page for that time. */
export function AlertPeriods({ alert, periods }: { alert: Alert; periods: readonly AlertPeriod[] }): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const nowMs = useNow(5_000);
  const [shown, more] = useShowMore([...periods].reverse(), 6);
  const startOf = ({ firedAtMs, activeAtMs }: AlertPeriod): number => Number(firedAtMs || activeAtMs);
  const start = (period: AlertPeriod): VNode => (
    <Link
      {...alertPage({ fingerprint: alert.fingerprint, activeAtMs: period.activeAtMs })}
      aria-current={period.activeAtMs === alert.activeAtMs}
    >
      <Time atMs={startOf(period)} hasSeconds />
    </Link>
  );
  const outcome = ({ open, firedAtMs }: AlertPeriod): VNode => {
    if (open) return <AlertStatus state={firedAtMs === 0n ? "pending" : "firing"} labels={alert.labels} />;
    return firedAtMs === 0n ? (
      <Status tone="neutral" label={t.page.neverFired} />
    ) : (
      <AlertStatus state="resolved" labels={alert.labels} />
    );
  };
  return (
    <Card
      isFlush
      class="alert-periods"
      title={t.page.history}
      description={t.page.historyDetail(periods.filter(({ firedAtMs }) => firedAtMs > 0n).length)}
    >
      <Table
        label={t.page.history}
        rows={shown}
        rowKey={({ activeAtMs }) => `${activeAtMs}`}
        columns={[
          { id: "start", title: t.started, isRowHeader: true, cell: start },
          { id: "state", title: t.state, cell: outcome },
          {
            id: "duration",
            title: t.duration,
            isNumeric: true,
            cell: (period) => format.duration(roundedMs(endOf(period, nowMs) - startOf(period))),
          },
        ]}
      />
      {more}
    </Card>
  );
}
