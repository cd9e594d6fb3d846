import type { AlertNode } from "@mon/alert-node";
import type { ClaimNode } from "@mon/host-watch";
import { CallerPorts, createBoardService, httpRoutes } from "@mon/server";
import type { Administration } from "./administration.ts";
import type { Context } from "./context.ts";
import type { Core } from "./core.ts";
import type { Deletes } from "./deletes.ts";
import type { Fleet } from "./fleet.ts";
import type { Metrics } from "./metrics.ts";
import type { Protocols } from "./protocols.ts";
import type { Queries } from "./queries.ts";
import type { Reloading } from "./reloading.ts";

interface PortsDeps extends Core {
  readonly protocols: Protocols;
  readonly queries: Queries;
  readonly claims: ClaimNode;
  readonly deletes: Deletes;
  readonly metrics: Metrics;
  readonly alerts: AlertNode;
  readonly administration: Administration;
  readonly fleet: Fleet;
  readonly reloading: Reloading;
}

/** Creates the gRPC and HTTP ports, with the services and routes of all areas. */
export function composePorts(context: Context, deps: PortsDeps): CallerPorts {
  const { config, hostNames, page, tls, logger } = context;
  const { ingestion, hosts, protocols, queries, metrics, alerts, administration } = deps;
  const { lifecycle, refusedNames, connectionRefusals } = deps.health;
  const ports = new CallerPorts({
    services: {
      ...protocols.services,
      ...queries.services,
      boards: createBoardService(context.log, () => context.clock.now()),
      ...administration.services,
      adminByGrpc: { ...administration.services.adminByGrpc, ...deps.deletes.service },
      imports: { ...protocols.services.imports, countSamples: queries.countSamples },
      hosts: hosts.node.service,
      targets: hosts.targets.service,
      scrapeGroups: hosts.scrapeGroups.service,
      claims: deps.claims.service,
      fleet: deps.fleet,
      alerts: alerts.service,
    },
    routes: {
      ...httpRoutes({
        lifecycle,
        metrics,
        access: administration.access,
        readProblem: () => deps.health.readReadiness.problem(),
      }),
      ...queries.routes,
      ...deps.deletes.routes,
      ...protocols.routes,
      ...hosts.node.routes,
      ...hosts.targets.routes,
      ...alerts.routes,
      ...deps.reloading.routes,
    },
    hostNames: [...hostNames, config.cluster.advertisedHost ?? []].flat(),
    failedWrites: ingestion.failedWrites,
    refusedName: (header, value) => refusedNames.add(header, value),
    refusedAtLimit: (refusal) => connectionRefusals.add(refusal),
    page,
    access: administration.access,
    limits: config.limits,
    samplesMax: ingestion.samplesMax,
    lifecycle,
    tls,
    telemetry: ingestion.telemetry,
    logger,
  });
  ports.setHostNames(config.listen.hostNames);
  return ports;
}
