import "./hosts.css";
import "./host-card.css";
import type { VNode } from "preact";
import { useRef } from "preact/hooks";
import { Charts } from "../charts/charts.tsx";
import { useMetrics } from "../charts/use-metrics.ts";
import { useMessages } from "../i18n/language.ts";
import { useBrokerStatus } from "../shell/broker-state.tsx";
import { messages } from "../shell/messages.ts";
import { useRoute } from "../shell/router.ts";
import { PageHeader } from "../ui/page-header.tsx";
import { ownChoice } from "./choice.ts";
import { HostCard } from "./host-card.tsx";
import { Hosts } from "./hosts.tsx";
import { Scans } from "./scans.tsx";
import { useFleet } from "./use-fleet.ts";
import { useHosts } from "./use-hosts.ts";
import { usePageState } from "./use-page-state.ts";

/** The views at `#/hosts` and `#/hosts/<id>`. */
export function HostsView(): VNode {
  const { segments, params } = useRoute();
  const [state, change] = usePageState();
  const { isOutdated } = useBrokerStatus();
  const fleet = useFleet();
  const page = useHosts(state, () => change({ after: "" }));
  const own = useRef<readonly string[]>([]);
  if (page !== null) own.current = ownChoice(own.current, page.rows);
  const linked = (segments[1] ?? params.get("compare"))?.split(",");
  const chosen = state.hosts.length > 0 ? state.hosts : (linked ?? own.current);
  const opened = state.opened || segments[1];
  const metrics = useMetrics(chosen);
  return (
    <>
      <PageHeader title={useMessages(messages).views.hosts} />
      {page !== null && (
        <Hosts
          page={page}
          fleet={fleet}
          state={state}
          change={change}
          chosen={chosen}
          outdated={isOutdated}
        />
      )}
      {opened !== undefined && <HostCard id={opened} change={change} />}
      {chosen.length > 0 && <Charts state={state} change={change} hosts={chosen} metrics={metrics} />}
      <Scans />
    </>
  );
}
