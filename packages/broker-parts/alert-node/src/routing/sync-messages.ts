import { create } from "@bufbuild/protobuf";
import type { Alert } from "@mon/alerts";
import type { LogEntry, OutgoingAlert } from "@mon/alerts/internal";
import { Labels } from "@mon/promql";
import { type Alert as AlertMessage, AlertState } from "@mon/proto";
import {
  type NotificationLogEntry,
  NotificationLogEntrySchema,
  type SharedAlert,
  SharedAlertSchema,
} from "@mon/proto/internal";
import { alertMessage } from "../rule-group-message.ts";

const entryStates = ["firing", "assumed", "resolved"] as const;

export function sharedAlertMessage(alert: OutgoingAlert): SharedAlert {
  const { isUnready = false, notifiedAtMs = 0 } = alert;
  return create(SharedAlertSchema, {
    alert: alertMessage(alert),
    unready: isUnready,
    held: alert.unconfirmed === "held",
    notifiedAtMs: BigInt(notifiedAtMs),
  });
}

export function sharedAlertsFrom(messages: readonly SharedAlert[]): OutgoingAlert[] {
  return messages.flatMap(({ alert, unready, held, notifiedAtMs }): OutgoingAlert[] =>
    alert === undefined
      ? []
      : [
          {
            ...alertFromMessage(alert),
            isUnready: unready,
            unconfirmed: held ? "held" : undefined,
            notifiedAtMs: timeOf(notifiedAtMs),
          },
        ],
  );
}

/** Converts the message of a firing or resolved alert. */
export function alertFromMessage(message: AlertMessage): Alert {
  return {
    labels: Labels.from(Object.entries(message.labels)),
    annotations: new Map(Object.entries(message.annotations)),
    state: message.state === AlertState.RESOLVED ? "resolved" : "firing",
    value: message.value,
    activeAtMs: Number(message.activeAtMs),
    firedAtMs: timeOf(message.firedAtMs),
    keepFiringSinceMs: timeOf(message.keepFiringSinceMs),
    resolvedAtMs: timeOf(message.resolvedAtMs),
    notifiedAtMs: undefined,
  };
}

export function entryMessage(entry: LogEntry): NotificationLogEntry {
  const { activeAtMs, firedAtMs = 0, sentAtMs, writtenAtMs, ...rest } = entry;
  return create(NotificationLogEntrySchema, {
    ...rest,
    activeAtMs: BigInt(activeAtMs),
    firedAtMs: BigInt(firedAtMs),
    sentAtMs: BigInt(sentAtMs),
    writtenAtMs: BigInt(writtenAtMs),
  });
}

/** Converts entries from a peer or from a file. Malformed ones are left out, which can only cause a duplicate notification. */
export function entriesFrom(given: readonly Partial<Record<keyof LogEntry, unknown>>[]): LogEntry[] {
  return given.flatMap(({ alertKey, channel, ...entry }) => {
    const state = entryStates.find((each) => each === entry.state);
    const times = {
      activeAtMs: Number(entry.activeAtMs),
      sentAtMs: Number(entry.sentAtMs),
      writtenAtMs: Number(entry.writtenAtMs),
      ...(Number(entry.firedAtMs) > 0 && { firedAtMs: Number(entry.firedAtMs) }),
    };
    if (typeof alertKey !== "string" || typeof channel !== "string" || state === undefined) return [];
    return Object.values(times).every(Number.isSafeInteger) ? [{ alertKey, channel, state, ...times }] : [];
  });
}

function timeOf(ms: bigint): number | undefined {
  return ms === 0n ? undefined : Number(ms);
}
