import { hostname, networkInterfaces } from "node:os";
import type { AlertNode } from "@mon/alert-node";
import {
  createClusterService,
  createEnrollService,
  createScalingService,
  createTokenService,
  Enrolment,
} from "@mon/cluster-node";
import type { Scaling } from "@mon/cluster-node/member";
import { isGuarded } from "@mon/config";
import type { ConfigNode } from "@mon/config-node";
import type { ClaimNode } from "@mon/host-watch";
import {
  AccessControl,
  type CallerServices,
  createAccessService,
  createAdminService,
  MemoryOutlook,
} from "@mon/server";
import { tokensPart } from "@mon/shared-state";
import { memoryBoundsBytes } from "../memory.ts";
import { composeCapacity } from "./capacity.ts";
import type { Context } from "./context.ts";
import type { Core } from "./core.ts";
import type { Queries } from "./queries.ts";

/** What operators use: access control, status, and the calls that change the store, the cluster and the configuration. */
export interface Administration {
  readonly access: AccessControl;
  readonly enrolment: Enrolment;
  /** Undefined for a standalone broker. */
  readonly scaling: Scaling | undefined;
  readonly services: Pick<CallerServices, "access" | "admin" | "adminByGrpc" | "enroll" | "scaling">;
}

interface AdministrationDeps extends Core {
  readonly queries: Queries;
  readonly alerts: AlertNode;
  readonly claims: ClaimNode;
  readonly configuration: ConfigNode;
  /** The names of the open ports, by number. */
  readonly portNames: ReadonlyMap<number, string>;
}

export function composeAdministration(context: Context, deps: AdministrationDeps): Administration {
  const { config, inForce, cluster, member, authority, scalingProvider, audit, clock, logger } = context;
  const { storeNode } = deps.storage;
  const now = (): number => clock.now();
  const access = new AccessControl({
    cluster: cluster?.consensus,
    standalone: context.local.log.open(tokensPart),
    audit,
    now,
    refused: (operation, address, refusal) =>
      deps.ingestion.failedWrites.addDenied({ operation, address }, refusal),
    adminToken: config.access.adminToken,
    agentToken: context.ownAgent?.token,
    isGuarded: isGuarded(config),
  });
  const enrolment = new Enrolment({ cluster, authority, audit, now });
  const scaling =
    cluster && member && new member.Scaling({ config, cluster, provider: scalingProvider, logger });
  return {
    access,
    enrolment,
    scaling,
    services: {
      access: createCallerAccess(context, access, deps.portNames),
      admin: {
        ...createBrokerAdmin(context, deps),
        ...composeCapacity(context, deps.time),
        ...storeNode.migrationService,
        ...storeNode.retentionService,
        ...storeNode.lossService,
        ...createClusterService(cluster),
        ...createTokenService({
          cluster,
          tokenStore: context.log.open(tokensPart),
          lastUseOf: (tokenId) => access.lastUseOf(tokenId),
          enrolment,
          lifetimes: () => inForce.config.access,
          isOpen: () => access.isOpen,
          now,
        }),
        adoptState: (request) => context.unusedFiles.adopt(request),
        listSigners: async () => (context.peerTls === undefined ? {} : await enrolment.listSigners()),
        ...deps.configuration.service,
      },
      adminByGrpc: storeNode.streamingService,
      enroll: createEnrollService(enrolment),
      scaling: createScalingService({ config, cluster, scaling }),
    },
  };
}

/** Creates the service that returns a caller's permissions and this broker's addresses. */
function createCallerAccess(
  { config, tls, peerTls, ownAgent }: Context,
  access: AccessControl,
  portNames: ReadonlyMap<number, string>,
): ReturnType<typeof createAccessService> {
  const portOf = (name: string): number => [...portNames].find(([, each]) => each === name)?.[0] ?? 0;
  return createAccessService({
    access,
    ownAgent,
    listener: () => ({
      address: config.listen.address,
      grpcPort: portOf("grpc"),
      httpPort: portOf("http"),
      machineHosts: [config.cluster.advertisedHost ?? [], externalAddresses(), hostname()].flat(),
      certificate: tls?.cert,
      authorities: [peerTls?.ca ?? [], tls?.clientCa ?? []].flat(),
    }),
  });
}

function externalAddresses(): string[] {
  return Object.values(networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .filter(({ internal, family }) => !internal && family === "IPv4")
    .map(({ address }) => address);
}

/** Creates the calls about this broker itself, such as its status. */
function createBrokerAdmin(context: Context, deps: AdministrationDeps): CallerServices["admin"] {
  const { config, identity, cluster, clock } = context;
  const { lifecycle, availability, collisions } = deps.health;
  const { storeNode, peerBudget } = deps.storage;
  const { intake, budget, telemetry } = deps.ingestion;
  const outlook = new MemoryOutlook({
    servers: async () =>
      (await storeNode.servers()).map(({ name = "", bytes = 0n, bytesMax = 0n, problem = "" }) => ({
        name,
        bytes: Number(bytes),
        bytesMax: Number(bytesMax),
        problem,
      })),
    store: context.store,
    retention: () => storeNode.retention,
    now: () => clock.now(),
    monotonicNow: () => performance.now(),
    draining: lifecycle.draining,
  });
  return createAdminService({
    identity,
    lifecycle,
    availability,
    stored: storeNode,
    backups: () => storeNode.backups.status(),
    intake,
    budget,
    telemetry,
    clock,
    collisions,
    alerts: () => deps.alerts.firing(),
    limitedHosts: () => deps.queries.usage.limitedHosts(),
    rejections: () => deps.hosts.node.watch.rejections.summary(),
    scrapeProblems: async () => [...deps.claims.problems, ...(await deps.hosts.targets.problems())],
    ha: () => deps.ingestion.haPairs.facts(),
    memory: () => outlook.facts(),
    clusterId: () => cluster?.state.clusterId ?? "",
    memoryBoundsBytes: memoryBoundsBytes(config, budget.max + peerBudget.max),
    queryMemoryBoundsBytes: deps.queries.memoryBoundsBytes,
  });
}
