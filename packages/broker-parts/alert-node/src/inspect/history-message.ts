import type { MessageInitShape } from "@bufbuild/protobuf";
import { type AlertPeriod, fingerprintOf } from "@mon/alerts/internal";
import type { Labels } from "@mon/promql";
import type { AlertHistorySchema, AlertPeriodSchema } from "@mon/proto";
import { hostIdOf } from "../host-id.ts";

/** Returns the fields by which the API identifies an alert. */
export function identityOf(labels: Labels): { fingerprint: string; hostId: string } {
  return { fingerprint: fingerprintOf(labels), hostId: hostIdOf(labels) };
}

export function periodMessage(period: AlertPeriod): MessageInitShape<typeof AlertPeriodSchema> {
  return {
    activeAtMs: BigInt(period.activeAtMs),
    firedAtMs: BigInt(period.firedAtMs ?? 0),
    endMs: BigInt(period.endMs),
    open: period.isOpen,
    notifiedAtMs: BigInt(period.notifiedAtMs ?? 0),
  };
}

/** Groups periods by their alert. The alerts are in the order of their first periods in the list. */
export function historyMessages(
  periods: readonly (AlertPeriod & { readonly labels: Labels })[],
): MessageInitShape<typeof AlertHistorySchema>[] {
  return Array.from(Map.groupBy(periods, ({ labels }) => labels.key).values(), (own) => {
    const { labels } = own[0]!;
    return {
      ...identityOf(labels),
      labels: Object.fromEntries(labels),
      periods: own.sort((a, b) => a.activeAtMs - b.activeAtMs).map(periodMessage),
    };
  });
}
