import { Code } from "@connectrpc/connect";
import { HostService, type WatchedHost } from "@mon/proto";
import type { ComponentChildren, VNode } from "preact";
import { HostAlerts } from "../alerts/host-alerts.tsx";
import { useRpc } from "../api/use-rpc.ts";
import { useMessages } from "../i18n/language.ts";
import { useFormat } from "../i18n/use-format.ts";
import { usePermissions } from "../shell/permissions.ts";
import { Age, Time } from "../time/time.tsx";
import { timestampText } from "../time/time-range.ts";
import { useTimeRange } from "../time/use-time-range.ts";
import { Badge } from "../ui/badge.tsx";
import { ButtonLink } from "../ui/button.tsx";
import { Card, Properties } from "../ui/card.tsx";
import { Link } from "../ui/link.tsx";
import { PageHeader } from "../ui/page-header.tsx";
import { Loaded, Notice } from "../ui/states.tsx";
import { hostMatcher } from "./chart-queries.ts";
import { conditionOf, stateOf, toneOf } from "./fleet.ts";
import { HostCharts } from "./host-charts.tsx";
import { detailOf, detailText } from "./host-details.ts";
import { HostChecks, StateHistory } from "./host-health.tsx";
import { isHostId } from "./host-id.ts";
import { HostMetrics, HostRejections } from "./host-samples.tsx";
import { labelTerm, SOURCES, type Source } from "./host-selection.ts";
import { MaintenanceButton } from "./maintenance-button.tsx";
import { messages, reasonText } from "./messages.ts";
import { useCriticalAlerts } from "./use-critical-alerts.ts";
import { useFleetDetails } from "./use-fleet.ts";

/** The view at `#/hosts/<id>`. @param hostId - the id, or the address in brackets */
export function HostPage({ hostId }: { hostId: string }): VNode {
  const t = useMessages(messages);
  const { startMs, endMs } = useTimeRange().interval();
  const { mayOperate } = usePermissions();
  const query = useRpc(HostService.method.getHost, { key: hostId }, { intervalMs: 5_000 });
  const isUnknown = query.error?.code === Code.NotFound;
  const known = isUnknown ? undefined : query.data;
  const host = known?.host;
  const criticalAlerts = useCriticalAlerts().get(hostId);
  const state =
    host && conditionOf({ state: stateOf(host.state), maintenance: host.maintenance, criticalAlerts });
  const selector = `{${hostMatcher(hostId)}}`;
  return (
    <>
      <PageHeader
        title={hostId}
        parents={[{ label: t.hosts, to: "/hosts" }]}
        badges={
          state && (
            <Badge tone={toneOf(state)} icon={state === "maintenance" ? state : toneOf(state)}>
              {t.states[state]}
            </Badge>
          )
        }
        actions={
          <>
            <ButtonLink icon="explore" to="/explore" params={{ hosts: hostId }}>
              {t.explore}
            </ButtonLink>
            <ButtonLink
              icon="changes"
              to="/changes"
              params={{ start: timestampText(startMs), end: timestampText(endMs), match: selector }}
            >
              {t.whatChanged}
            </ButtonLink>
            {host !== undefined && mayOperate && <MaintenanceButton host={host} onChanged={query.reload} />}
          </>
        }
      />
      {isUnknown ? (
        <Notice title={t.notMonitored}>{t.notMonitoredHint}</Notice>
      ) : (
        <Loaded query={query}>{() => host && <HostFacts host={host} />}</Loaded>
      )}
      <HostAlerts hostId={hostId} />
      <HostCharts hostIds={[hostId]} />
      <div class="ui-grid hosts-tables">
        {known !== undefined && <StateHistory transitions={known.transitions} />}
        {known !== undefined && <HostChecks checks={known.checks} strip={host?.strip ?? []} />}
      </div>
      <HostRejections hostId={hostId} />
      <HostMetrics hostId={hostId} />
    </>
  );
}

function HostFacts({ host }: { host: WatchedHost }): VNode {
  const t = useMessages(messages);
  const format = useFormat();
  const { maintenance, lastTransition, lastReportMs, lastHeartbeatMs } = host;
  const details = useFleetDetails(isHostId(host.key) ? host.key : null).data;
  const own = details?.get(host.key);
  const figure = (detail: "uptime" | "reboots" | "full"): string => {
    const value = detailOf({ key: host.key, state: stateOf(host.state) }, details, detail);
    return value === undefined ? "" : detailText(detail, value, t, format);
  };
  const age = (atMs: bigint): ComponentChildren => atMs > 0n && <Age atMs={Number(atMs)} />;
  const labels = Object.entries(host.labels).map(([name, value]) => (
    <Link key={name} class="hosts-label" to="/hosts" params={{ q: labelTerm(name, value) }}>
      {name}={value}
    </Link>
  ));
  const sources = (Object.keys(SOURCES) as Source[]).filter((source) =>
    host.sources.includes(SOURCES[source]),
  );
  const items: (readonly [string, ComponentChildren])[] = [
    [t.state, reasonText(t, lastTransition?.reason ?? "")],
    [t.since, <Time key="since" atMs={Number(host.sinceMs)} />],
    [t.lastReport, age(lastReportMs)],
    [t.lastHeartbeat, age(lastHeartbeatMs)],
    [t.address, host.addresses.toReversed().join(", ")],
    [t.figures.uptime, figure("uptime")],
    [
      t.lastBoot,
      own !== undefined && own.bootMs > 0 && own.uptime > 0 && <Time key="boot" atMs={own.bootMs} />,
    ],
    [t.figures.reboots, figure("reboots")],
    [t.figures.full, figure("full") && [figure("full"), own?.mountPoint].filter(Boolean).join(" · ")],
    [t.figures.agent, [host.agentVersion, own?.exporter].filter(Boolean).join(", ")],
    [t.source, sources.map((source) => t.sources[source]).join(", ")],
    [t.watchedBy, host.brokerId],
    [t.labels, labels.length > 0 && labels],
  ];
  return (
    <>
      {maintenance !== undefined && (
        <Notice
          tone="waiting"
          title={t.inMaintenance(
            maintenance.by,
            maintenance.untilMs === 0n ? "" : format.dateTime(Number(maintenance.untilMs)),
          )}
        >
          {maintenance.reason}
        </Notice>
      )}
      <Card>
        <Properties items={items.filter(([, value]) => Boolean(value))} />
      </Card>
    </>
  );
}
