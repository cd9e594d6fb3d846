import {
  AccessService,
  AlertService,
  type FindHostsResponse,
  type GetCallerResponse,
  HostService,
  type ListRuleGroupsResponse,
} from "@mon/proto";
import { type ComponentChildren, createContext, type VNode } from "preact";
import { useContext, useMemo } from "preact/hooks";
import { translatedAlert } from "../alerts/starter-summaries.ts";
import type { Query } from "../api/use-query.ts";
import { useRpc } from "../api/use-rpc.ts";
import { useLanguage } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { type StatusView, useStatus } from "./use-status.ts";

const INTERVAL_MS = 5_000;
const CALLER_INTERVAL_MS = 15_000;

const StatusContext = createContext<StatusView | null>(null);
const CallerContext = createContext<Query<GetCallerResponse> | null>(null);
const RulesContext = createContext<Query<ListRuleGroupsResponse> | null>(null);
const HostCountsContext = createContext<Query<FindHostsResponse> | null>(null);

/** Polls what the navigation needs on every view, and shares the responses so that views need not request them again. */
export function BrokerStateProvider({ children }: { children: ComponentChildren }): VNode {
  const status = useStatus();
  const isAdmitted = status.refusal === null;
  const options = { intervalMs: INTERVAL_MS };
  const caller = useRpc(AccessService.method.getCaller, isAdmitted ? {} : null, {
    intervalMs: CALLER_INTERVAL_MS,
  });
  const rules = useTranslated(useRpc(AlertService.method.listRuleGroups, isAdmitted ? {} : null, options));
  const hosts = useRpc(
    HostService.method.findHosts,
    isAdmitted ? { isInMaintenance: false, pageSize: 1 } : null,
    options,
  );
  return (
    <StatusContext.Provider value={status}>
      <CallerContext.Provider value={caller}>
        <RulesContext.Provider value={rules}>
          <HostCountsContext.Provider value={hosts}>{children}</HostCountsContext.Provider>
        </RulesContext.Provider>
      </CallerContext.Provider>
    </StatusContext.Provider>
  );
}

/** Translates the alerts of the starter rules once for all views. */
function useTranslated(query: Query<ListRuleGroupsResponse>): Query<ListRuleGroupsResponse> {
  const language = useLanguage();
  const format = useFormat();
  const data = useMemo(() => {
    if (query.data === undefined || language === "en") return query.data;
    const groups = query.data.groups.map((group) => ({
      ...group,
      rules: group.rules.map((rule) => ({
        ...rule,
        alerts: rule.alerts.map((alert) => translatedAlert(alert, group, language, format)),
      })),
    }));
    return { ...query.data, groups };
  }, [query.data, language, format]);
  return useMemo(() => ({ ...query, data }), [query, data]);
}

function provided<T>(value: T | null): T {
  if (value === null) throw new Error("this component needs a BrokerStateProvider around it");
  return value;
}

/** Returns the broker's status, which is refreshed every two seconds. */
export function useBrokerStatus(): StatusView {
  return provided(useContext(StatusContext));
}

/** Returns who the user is to the broker. */
export function useCaller(): Query<GetCallerResponse> {
  return provided(useContext(CallerContext));
}

/** Returns all rules with their alerts. Reload it after a change, so that the navigation follows at once. */
export function useRuleGroups(): Query<ListRuleGroupsResponse> {
  return provided(useContext(RulesContext));
}

/** Returns the number of hosts in each state, without hosts in maintenance. */
export function useHostCounts(): Query<FindHostsResponse> {
  return provided(useContext(HostCountsContext));
}
