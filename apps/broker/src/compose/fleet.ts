import type { ConfigNode } from "@mon/config-node";
import { type CallerServices, callOf, createFleetResources, runQuery } from "@mon/server";
import type { Hosts } from "./hosts.ts";
import type { Queries } from "./queries.ts";

/** The service that describes all hosts at once. */
export type Fleet = NonNullable<CallerServices["fleet"]>;

export function composeFleet(hosts: Hosts, { deps }: Queries, configuration: ConfigNode): Fleet {
  return {
    ...createFleetResources(deps),
    ...hosts.node.fleetService({
      guardedQuery: (signal, run, context) =>
        runQuery(deps, context ? callOf(context) : { api: "", text: "", signal, runsOnce: true }, run),
      configEvents: () => configuration.history,
    }),
  };
}
