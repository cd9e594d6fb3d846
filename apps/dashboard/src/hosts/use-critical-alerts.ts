import { useMemo } from "preact/hooks";
import { alertRows } from "../alerts/alert-row.ts";
import { useRuleGroups } from "../shell/broker-state.tsx";

/** Returns the names of the critical alerts that fire and are not silenced, by host. The map keeps its identity until they change. */
export function useCriticalAlerts(): ReadonlyMap<string, readonly string[]> {
  const rules = useRuleGroups().data;
  const entries = useMemo(() => {
    const rows = (rules === undefined ? [] : alertRows(rules, [])).filter(
      ({ state, severity }) => state === "firing" && severity === "critical",
    );
    return Array.from(
      Map.groupBy(rows, ({ hostId }) => hostId),
      ([hostId, own]) => [hostId, [...new Set(own.map(({ name }) => name))]] as const,
    );
  }, [rules]);
  return useMemo(() => new Map(entries), [entries.join()]);
}
