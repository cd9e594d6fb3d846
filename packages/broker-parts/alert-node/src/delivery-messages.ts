import type { MessageInitShape } from "@bufbuild/protobuf";
import type { DeliverySchema, ListDeliveriesRequest } from "@mon/proto";
import type { Delivery } from "./notifiers/receiver.ts";

export type DeliveryMessage = MessageInitShape<typeof DeliverySchema>;

const alertNamesMax = 20;

/** Converts a delivery to its API message. Only the alerts that `isWanted` selects are named and counted. */
export function deliveryMessage(
  delivery: Delivery,
  brokerId: string,
  isWanted: (alert: Delivery["alerts"][number]) => boolean = () => true,
): DeliveryMessage {
  const { atMs, receiver, summary, delivered, partial, answer, test } = delivery;
  const alerts = delivery.alerts.filter(isWanted);
  const resolvedCount = alerts.filter(({ state }) => state === "resolved").length;
  return {
    atMs: BigInt(atMs),
    receiver,
    summary,
    delivered,
    partial,
    answer,
    test,
    brokerId,
    alertNames: [...new Set(alerts.map(({ labels }) => labels.get("alertname")))].slice(0, alertNamesMax),
    firingCount: alerts.length - resolvedCount,
    resolvedCount,
  };
}

/** Applies a request's filters and limit to the deliveries of all brokers, which have already filtered them by labels. */
export function selectDeliveries(
  deliveries: readonly DeliveryMessage[],
  { labels, receiver, failedOnly, limit }: ListDeliveriesRequest,
): DeliveryMessage[] {
  const byLabels = Object.keys(labels).length > 0;
  return (
    deliveries
      .filter((delivery) => isOfReceiver(delivery.receiver ?? "", receiver))
      .filter(({ delivered, partial }) => !failedOnly || !delivered || partial)
      // The counts cover only the alerts that have the labels.
      .filter(({ firingCount = 0, resolvedCount = 0 }) => !byLabels || firingCount + resolvedCount > 0)
      .slice(0, limit || undefined)
  );
}

/** Returns whether a request's `receiver` selects a name. It may be empty, the name itself, or `team` for `team/slack[0]`. */
export function isOfReceiver(name: string, receiver: string): boolean {
  return receiver === "" || name === receiver || name.replace(/\/\w+\[\d+\]$/, "") === receiver;
}
