import type { Clock } from "@mon/base/internal";
import type { Secret } from "@mon/config-file/internal";
import type { Labels } from "@mon/hostmgr/internal";
import type { TargetSource } from "@mon/hostmgr/targets";
import { apiSource } from "./api-source.ts";
import { list, map, number, string, stringMap, struct } from "./decode.ts";
import { addressLabel, metaLabels } from "./labels.ts";
import type { ConsulSourceConfig } from "./source-config.ts";
import { SourceParts } from "./source-parts.ts";

const decodeAgent = struct({ Config: struct({ Datacenter: string }) });
const decodeInstance = struct({
  Node: struct({ Node: string, Address: string, Meta: stringMap, TaggedAddresses: stringMap }),
  Service: struct({
    ID: string,
    Address: string,
    Port: number,
    Tags: list(string),
    Meta: stringMap,
    Namespace: string,
    Partition: string,
  }),
  Checks: list(struct({ CheckID: string, Status: string })),
});
type Instance = ReturnType<typeof decodeInstance>;

/**
 * Creates the source of `consul_sd_configs`. It polls over a few connections. Prometheus holds a blocking query for each service
 * instead, which exceeds Consul's default limit of 200 connections per client in a large catalog.
 */
export function consulSource(config: ConsulSourceConfig, clock: Clock, env: NodeJS.ProcessEnv): TargetSource {
  const {
    services = [],
    tags = [],
    filter,
    tagSeparator = ",",
    refreshIntervalMs: intervalMs = 30_000,
  } = config;
  const token = tokenOf(config, env);
  const http = {
    ...config.http,
    headers: { ...(token && { "x-consul-token": [token] }), ...config.http?.headers },
  };
  const query = {
    dc: config.datacenter,
    ns: config.namespace || env.CONSUL_NAMESPACE,
    partition: config.partition || env.CONSUL_PARTITION,
    stale: config.allowsStale === false ? undefined : "true",
    "node-meta": Object.entries(config.nodeMeta ?? {}).map(([name, value]) => `${name}:${value}`),
  };
  const parts = new SourceParts();
  let dc = config.datacenter;
  return apiSource({ url: config.server, http, clock, intervalMs }, async (api, sink, signal) => {
    dc ||= (await api.get({ path: "v1/agent/self", signal }, decodeAgent)).Config.Datacenter;
    let names = services;
    if (services.length === 0 || filter) {
      const catalog = await api.get(
        { path: "v1/catalog/services", query: { ...query, filter }, signal },
        map(list(string)),
      );
      names = Object.keys(catalog).filter(
        (name) =>
          (services.length === 0 || services.includes(name)) &&
          tags.every((tag) => catalog[name]!.includes(tag)),
      );
    }
    await parts.refresh(names, sink, async (service) => {
      const path = `v1/health/service/${encodeURIComponent(service)}`;
      const instances = await api.get(
        { path, query: { ...query, tag: tags, filter: config.healthFilter }, signal },
        list(decodeInstance),
      );
      const targets = instances.map((instance) => targetOf(instance, tagSeparator));
      return [{ id: service, labels: metaLabels("consul", { service, dc }), targets }];
    });
  });
}

function tokenOf({ token }: ConsulSourceConfig, env: NodeJS.ProcessEnv): Secret | undefined {
  if (token) return { text: token };
  if (env.CONSUL_HTTP_TOKEN_FILE) return { file: env.CONSUL_HTTP_TOKEN_FILE };
  return env.CONSUL_HTTP_TOKEN ? { text: env.CONSUL_HTTP_TOKEN } : undefined;
}

function targetOf({ Node: node, Service: service, Checks: checks }: Instance, separator: string): Labels {
  return {
    ...addressLabel(service.Address || node.Address, service.Port),
    ...metaLabels("consul", {
      address: node.Address,
      node: node.Node,
      namespace: service.Namespace,
      partition: service.Partition,
      tags: separator + service.Tags.join(separator) + separator,
      service_address: service.Address,
      service_port: service.Port,
      service_id: service.ID,
      health: healthOf(checks),
    }),
    ...metaLabels("consul_metadata", node.Meta),
    ...metaLabels("consul_service_metadata", service.Meta),
    ...metaLabels("consul_tagged_address", node.TaggedAddresses),
  };
}

/** Returns the worst status of an instance's checks. */
function healthOf(checks: Instance["Checks"]): string {
  if (checks.some(({ CheckID }) => /^_(node_maintenance$|service_maintenance:)/.test(CheckID)))
    return "maintenance";
  return (
    ["critical", "warning"].find((status) => checks.some(({ Status }) => Status === status)) ?? "passing"
  );
}
