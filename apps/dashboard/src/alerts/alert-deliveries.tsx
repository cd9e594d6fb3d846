import {
  type Alert,
  AlertService,
  AlertState,
  type Delivery,
  type ExplainRouteResponse,
  type GetAlertResponse,
} from "@mon/proto";
import type { VNode } from "preact";
import { useRpc } from "../api/use-rpc.ts";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { Card } from "../ui/card.tsx";
import { Loaded, Notice, PartialResult } from "../ui/states.tsx";
import { DeliveryTable, OnlyLogNotice } from "./delivery-table.tsx";
import { messages } from "./messages.ts";

interface AlertDeliveriesProps {
  readonly found: GetAlertResponse;
  readonly alert: Alert;
  /** Undefined while it is not known. */
  readonly route: ExplainRouteResponse | undefined;
}

/** The notifications about one period of an alert, and why a receiver has none. */
export function AlertDeliveries({ found, alert, route }: AlertDeliveriesProps): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const query = useRpc(AlertService.method.listDeliveries, { labels: alert.labels, exactLabels: true });
  const next = found.periods.find(({ activeAtMs }) => activeAtMs > alert.activeAtMs);
  const isOwn = ({ atMs }: Delivery): boolean =>
    atMs >= alert.activeAtMs && (next === undefined || atMs < (next.firedAtMs || next.endMs));
  const routed = route && [
    ...route.routes.flatMap(({ integrations }) => integrations.map(({ name }) => name)),
    ...route.alertmanagers,
  ];
  const reason = (hasAttempts: boolean, isComplete: boolean): string => {
    const { why } = t.deliveries;
    const notifiedAtMs = found.periods.find(
      ({ activeAtMs }) => activeAtMs === alert.activeAtMs,
    )?.notifiedAtMs;
    const isActive = alert.state !== AlertState.RESOLVED;
    const wasSilenced = found.silences.some(
      ({ startsAtMs, endsAtMs }) => startsAtMs <= alert.resolvedAtMs && endsAtMs >= alert.resolvedAtMs,
    );
    if (alert.firedAtMs === 0n) return isActive ? why.pending : why.neverFired;
    if (routed?.length === 0) return alert.labels.severity === "none" ? why.forPrograms : t.route.none;
    if (notifiedAtMs && !hasAttempts) return why.forgotten(format.dateTime(Number(notifiedAtMs), true));
    if (alert.silenced || wasSilenced) return why.silenced;
    if (alert.inhibited) return t.route.inhibitedDetail;
    if (isActive && route?.routes.some(({ muteReason }) => muteReason !== "")) return t.route.muted;
    if (!isComplete || route?.missingBrokerIds.length !== 0) return why.unchecked;
    return isActive ? why.waiting : why.unknown;
  };
  return (
    <Card isFlush title={t.tabs.deliveries}>
      <Loaded query={query}>
        {({ deliveries, receivers, missingBrokerIds }) => {
          const own = deliveries.filter(isOwn);
          const untold = (routed?.length ? routed : receivers).filter(
            (name) => !own.some(({ receiver }) => receiver === name),
          );
          return (
            <>
              <PartialResult warnings={missingBrokerIds.map(t.brokerMissing)} />
              <OnlyLogNotice receivers={receivers} />
              {untold.length > 0 && (
                <Notice title={t.deliveries.noRecord(untold.join(", "))}>
                  {reason(own.length > 0, missingBrokerIds.length === 0)}
                </Notice>
              )}
              {own.length > 0 && <DeliveryTable deliveries={own} isOfOneAlert />}
            </>
          );
        }}
      </Loaded>
    </Card>
  );
}
