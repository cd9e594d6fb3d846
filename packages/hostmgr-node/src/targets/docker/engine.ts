import type { Clock } from "@mon/base/internal";
import type { Labels } from "@mon/hostmgr/internal";
import type { TargetGroup, TargetSource } from "@mon/hostmgr/targets";
import { apiSource } from "../api-source.ts";
import { boolean, type Decoder, list, string, stringMap, struct } from "../decode.ts";
import { metaLabels } from "../labels.ts";
import type { DockerEngineConfig } from "../source-config.ts";

/** The Docker Engine API during one refresh. */
export interface Engine {
  listAll<T>(path: string, decode: Decoder<T>): Promise<T[]>;
  /** Lists the objects that match the configured filters. */
  listFiltered<T>(path: string, decode: Decoder<T>): Promise<T[]>;
}

const decodeNetwork = struct({
  Id: string,
  Name: string,
  Scope: string,
  Internal: boolean,
  Ingress: boolean,
  Labels: stringMap,
});

/** Creates a source that polls a Docker daemon. Its paths have no API version, because no version suits both old and new daemons. */
export function engineSource(
  config: DockerEngineConfig,
  clock: Clock,
  findGroups: (engine: Engine) => Promise<TargetGroup[]>,
): TargetSource {
  const { host, refreshIntervalMs: intervalMs = 60_000 } = config;
  const url = host.replace(/^tcp:/i, "http:");
  const http = /^http/i.test(host) ? config.http : undefined;
  const filters = Object.keys(config.filters ?? {}).length === 0 ? undefined : JSON.stringify(config.filters);
  return apiSource({ url, http, clock, intervalMs }, async (api, sink, signal) => {
    const groups = await findGroups({
      listAll: (path, decode) => api.get({ path, signal }, list(decode)),
      listFiltered: (path, decode) => api.get({ path, query: { filters }, signal }, list(decode)),
    });
    sink.update(groups);
  });
}

/** Returns the labels of each network, by its id. */
export async function networkLabels(engine: Engine, prefix: string): Promise<Map<string, Labels>> {
  const labels = new Map<string, Labels>();
  for (const network of await engine.listAll("networks", decodeNetwork))
    labels.set(network.Id, {
      ...metaLabels(`${prefix}_network`, {
        id: network.Id,
        name: network.Name,
        scope: network.Scope,
        internal: network.Internal,
        ingress: network.Ingress,
      }),
      ...metaLabels(`${prefix}_network_label`, network.Labels),
    });
  return labels;
}
