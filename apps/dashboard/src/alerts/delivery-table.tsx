import type { Delivery } from "@mon/proto";
import type { VNode } from "preact";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { Time } from "../time/time.tsx";
import { Status } from "../ui/badge.tsx";
import { Link } from "../ui/link.tsx";
import { Notice } from "../ui/states.tsx";
import { Table } from "../ui/table.tsx";
import { type DeliveryRun, deliveryRuns } from "./delivery-runs.ts";
import { messages } from "./messages.ts";
import { useShowMore } from "./show-more.tsx";

/** Notifications with their results and the receivers' responses. @param deliveries - the newest first */
export function DeliveryTable({
  deliveries,
  isOfOneAlert = false,
}: {
  deliveries: readonly Delivery[];
  isOfOneAlert?: boolean;
}): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const [shown, more] = useShowMore(deliveryRuns(deliveries), isOfOneAlert ? 8 : 50);
  const time = ({ last, firstAtMs, attempts }: DeliveryRun): VNode => (
    <>
      <Time atMs={firstAtMs} hasSeconds />
      {attempts > 1 && (
        <div class="muted">{t.deliveries.repeated(attempts, format.dateTime(Number(last.atMs)))}</div>
      )}
    </>
  );
  const message = ({
    last: { receiver, alertNames, firingCount, resolvedCount, test },
  }: DeliveryRun): VNode => {
    const counts = [
      [firingCount, t.states.firing],
      [resolvedCount, t.states.resolved],
    ] as const;
    const states = counts
      .filter(([count]) => count > 0)
      .map(([count, state]) => (isOfOneAlert ? state : t.list.count(count, state)));
    return (
      <>
        {receiver}
        <div class="ui-row muted">
          {!isOfOneAlert &&
            !test &&
            alertNames.map((name) => (
              <Link key={name} to="/alerts" params={{ q: name }}>
                {name}
              </Link>
            ))}
          {test ? t.deliveries.test : states.join(" · ")}
        </div>
      </>
    );
  };
  const result = ({ last: { delivered, partial, answer, brokerId } }: DeliveryRun): VNode => {
    const outcome = partial ? "partial" : delivered ? "delivered" : "failed";
    const tone = ({ partial: "warning", delivered: "good", failed: "bad" } as const)[outcome];
    return (
      <div title={t.deliveries.sentBy(brokerId)}>
        <Status tone={tone} label={t.deliveries[outcome]} />
        <div class="muted">{answer}</div>
      </div>
    );
  };
  return (
    <div class="alert-deliveries">
      <Table
        label={t.tabs.deliveries}
        rows={shown}
        rowKey={({ last, firstAtMs }) => `${last.brokerId} ${last.receiver} ${last.alertNames} ${firstAtMs}`}
        columns={[
          { id: "receiver", title: t.deliveries.receiver, isRowHeader: true, width: "28%", cell: message },
          { id: "result", title: t.deliveries.result, cell: result },
          { id: "time", title: t.deliveries.time, width: "30%", cell: time },
        ]}
      />
      {more}
    </div>
  );
}

/** Warns that no notification reaches a person. It shows nothing if there is another receiver than the log. */
export function OnlyLogNotice({ receivers }: { receivers: readonly string[] }): VNode | null {
  const t = useMessages(messages).deliveries;
  if (receivers.some((name) => name !== "log")) return null;
  return (
    <Notice tone="warning" title={receivers.length === 0 ? t.noReceiver : t.onlyLog}>
      {t.addReceiver}
    </Notice>
  );
}
