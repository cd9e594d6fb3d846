import type { ConfigNode } from "@mon/config-node";
import { type CallerServices, createFleetResources, guardedQuery } from "@mon/server";
import type { Hosts } from "./hosts.ts";
import type { Queries } from "./queries.ts";

/** The service that describes all hosts at once. */
export type Fleet = NonNullable<CallerServices["fleet"]>;

export function composeFleet(hosts: Hosts, { deps }: Queries, configuration: ConfigNode): Fleet {
  return {
    ...createFleetResources(deps),
    ...hosts.node.fleetService({
      guardedQuery: (called, run) => guardedQuery(deps, called, run),
      configEvents: () => configuration.history,
    }),
  };
}
