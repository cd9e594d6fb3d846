import { AlertService } from "@mon/proto";
import { useMemo } from "preact/hooks";
import { useRangeQuery } from "../api/use-promql.ts";
import type { Query } from "../api/use-query.ts";
import { useClient } from "../api/use-rpc.ts";
import { useMessages } from "../i18n/language.ts";
import { useRuleGroups } from "../shell/broker-state.tsx";
import { type AlertRow, alertRows } from "./alert-row.ts";
import { messages } from "./messages.ts";

export interface AlertRows {
  readonly rows: readonly AlertRow[];
  /** Why alerts may be missing. */
  readonly warnings: readonly string[];
}

const HISTORY_INTERVAL_MS = 15_000;

/** Returns the active alerts and those that fired in the page's time range. The active ones do not wait for the history. */
export function useAlertRows(hostId = ""): Query<AlertRows> {
  const t = useMessages(messages);
  const client = useClient(AlertService);
  const rules = useRuleGroups();
  const history = useRangeQuery(
    `alert history ${hostId}`,
    ({ startMs, endMs }, signal) =>
      client.listAlertHistory({ startMs: BigInt(startMs), endMs: BigInt(endMs), hostId }, { signal }),
    { intervalMs: HISTORY_INTERVAL_MS },
  );
  const data = useMemo(() => {
    if (rules.data === undefined) return undefined;
    const { alerts = [], missing = [], omittedPeriods = 0 } = history.data ?? {};
    const rows = alertRows(rules.data, alerts).filter((row) => hostId === "" || row.hostId === hostId);
    if (rows.length === 0 && history.isLoading) return undefined;
    const warnings = [
      ...rules.data.missingBrokerIds.map(t.brokerMissing),
      ...rules.data.missing,
      ...missing,
      ...(omittedPeriods > 0 ? [t.list.omitted(omittedPeriods)] : []),
      ...(history.error !== undefined && rules.error === undefined ? [history.error.rawMessage] : []),
    ];
    return { rows, warnings };
  }, [rules.data, rules.error, history.data, history.error, history.isLoading, hostId, t]);
  return { ...rules, data };
}
