import type { VNode } from "preact";
import { alertsFrom } from "../alerts/alerts.ts";
import { ForceDown } from "../hosts/force-down.tsx";
import { useFleet } from "../hosts/use-fleet.ts";
import { useMessages } from "../i18n/language.ts";
import { useBrokerStatus, useRuleGroups } from "../shell/broker-state.tsx";
import { messages } from "../shell/messages.ts";
import { usePageTools } from "../shell/page-context.ts";
import { PageHeader } from "../ui/page-header.tsx";
import { healthOf } from "./health.ts";
import { HealthLines } from "./health-line.tsx";
import { Welcome } from "./welcome.tsx";

/** The view at `#/`. */
export function OverviewView(): VNode {
  const { connection } = usePageTools();
  const view = useBrokerStatus();
  const fleet = useFleet();
  const rules = useRuleGroups().data;
  return (
    <>
      <PageHeader title={useMessages(messages).views.overview} />
      <HealthLines health={healthOf({ ...view, fleet, alerts: rules ? alertsFrom(rules) : null })} />
      {fleet !== null && fleet.alarm !== "" && <ForceDown />}
      {fleet?.total === 0 && !view.status?.store?.hosts && <Welcome origin={connection.baseUrl} />}
    </>
  );
}
