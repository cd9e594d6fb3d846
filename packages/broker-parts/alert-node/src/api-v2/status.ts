import { defaultReceiver, type Route } from "@mon/alerts/internal";
import type { AlertCluster } from "../alert-cluster.ts";
import type { AlertSettings } from "../prometheus-settings.ts";
import type { Notifier } from "../routing/notifier.ts";

/** The dependencies of {@link statusJson}. */
export interface StatusDeps {
  readonly nodeId: string;
  readonly cluster: Pick<AlertCluster, "healthOf" | "state"> | undefined;
  readonly config: () => AlertSettings;
  readonly startedAtMs: number;
}

/** Clients choose features by the version, so it is that of the Alertmanager whose API is served. */
const versionInfo = {
  version: "0.28.0",
  revision: "mon",
  branch: "",
  buildUser: "",
  buildDate: "",
  goVersion: "",
};

/** Answers `GET /api/v2/status`. */
export function statusJson(deps: StatusDeps, { file }: Notifier): object {
  return {
    cluster: clusterJson(deps),
    config: { original: file?.publicText ?? defaultRouteText(deps.config()) },
    uptime: new Date(deps.startedAtMs),
    versionInfo,
  };
}

/** Answers `GET /api/v2/receivers`. */
export function receiversJson(notifier: Notifier): object[] {
  const names = new Set(notifier.file?.receivers.map(({ name }) => name));
  for (const route of notifier.receivers.routing.routes.keys())
    if (isListed(route, notifier)) names.add(route.receiver);
  return Array.from(names, (name) => ({ name }));
}

/** Beside a file's routes, a default route that only logs is left out. Dashboards would otherwise show each alert twice. */
export function isListed(route: Route, { file, receivers }: Notifier): boolean {
  const integrations = receivers.routing.routes.get(route);
  return file === undefined || integrations?.length !== 1 || integrations[0]!.name !== "log";
}

function clusterJson({ nodeId, cluster }: StatusDeps): object {
  if (cluster === undefined) return { status: "disabled", peers: [] };
  const peers = [...cluster.state.members.values()]
    .filter((member) => member.state !== "left" && cluster.healthOf(member.nodeId) !== "down")
    .map((member) => ({ name: member.nodeId, address: member.peerAddress }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  return { name: nodeId, status: "ready", peers };
}

/** Describes the default route as an `alertmanager.yml`, which amtool and Grafana parse. They refuse intervals of 0. */
function defaultRouteText({
  groupBy,
  groupWaitMs,
  groupIntervalMs,
  repeatIntervalMs,
}: AlertSettings): string {
  return `route:
  receiver: ${defaultReceiver}
  group_by: ${JSON.stringify(groupBy)}
  group_wait: ${groupWaitMs}ms
  group_interval: ${groupIntervalMs || 1}ms
  repeat_interval: ${repeatIntervalMs || 1}ms
receivers:
  - name: ${defaultReceiver}
`;
}
