import type { ConfigNode } from "@mon/config-node";
import { openSeries } from "@mon/query-node";
import {
  type CallerServices,
  callOf,
  createFleetResources,
  readClusterEvents,
  runQuery,
  scalingEvents,
} from "@mon/server";
import { scalingPart } from "@mon/shared-state";
import type { Context } from "./context.ts";
import type { Hosts } from "./hosts.ts";
import type { Queries } from "./queries.ts";

/** The service that describes all hosts at once. */
export type Fleet = NonNullable<CallerServices["fleet"]>;

export function composeFleet(
  { cluster }: Context,
  hosts: Hosts,
  { deps }: Queries,
  configuration: ConfigNode,
): Fleet {
  return {
    ...createFleetResources(deps),
    ...hosts.node.fleetService({
      guardedQuery: (signal, run, context) =>
        runQuery(deps, context ? callOf(context) : { api: "", text: "", signal, runsOnce: true }, run),
      configEvents: () => configuration.history(),
      async clusterEvents(view, range, signal) {
        const { source } = await openSeries({ view: () => view });
        const scaling = cluster?.consensus.part(scalingPart).machine.state;
        return [
          ...(await readClusterEvents(source, range, signal)),
          ...(scaling ? scalingEvents(scaling) : []),
        ];
      },
    }),
  };
}
