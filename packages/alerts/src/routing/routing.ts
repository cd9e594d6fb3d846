import type { Labels } from "@mon/promql";
import type { Alert } from "../evaluate/alert.ts";
import type { GroupingOptions } from "../notify/grouping.ts";
import type { Integration } from "../receivers/integration.ts";
import type { InhibitRule } from "./inhibition.ts";
import { allRoutes, matchRoutes, type Route } from "./route.ts";
import { isForWatchdog, isWatchdog } from "./watchdog.ts";

/** What routing needs to know about an integration. */
export type Destination = Pick<Integration, "name" | "sendResolved">;

/** Returns the labels with which an alert is sent, such as its own and the external ones. Undefined means that it is not sent. */
export type Relabel = (labels: Labels) => Labels | undefined;

/** The parts of a {@link Routing}. */
export interface RoutingOptions<D extends Destination> {
  /** The default route, which gets all alerts whether or not there is a file. */
  readonly defaults?: { readonly grouping: GroupingOptions; readonly integrations: readonly D[] };
  /** The content of an `alertmanager.yml`. */
  readonly file?:
    | {
        readonly route: Route;
        readonly inhibitRules: readonly InhibitRule[];
        readonly receivers: readonly { readonly name: string; readonly integrations: readonly D[] }[];
      }
    | undefined;
  /** Default: alerts keep their labels. */
  readonly relabel?: Relabel;
}

/** The name of the default route's receiver. */
export const defaultReceiver = "mon";

/** All routes and receivers of one configuration. It is immutable. */
export class Routing<D extends Destination = Destination> {
  readonly relabel: Relabel;
  readonly inhibitRules: readonly InhibitRule[];
  /** The integrations of each route. */
  readonly routes: ReadonlyMap<Route, readonly D[]>;
  /** All integrations with their receivers. Those of the file are renamed to be unique, as in `team-db/slack[0]`. */
  readonly integrations: readonly { readonly receiver: string; readonly integration: D }[];
  readonly #tree: Route | undefined;
  readonly #default: Route | undefined;

  constructor({ defaults, file, relabel = (labels) => labels }: RoutingOptions<D>) {
    this.relabel = relabel;
    this.inhibitRules = file?.inhibitRules ?? [];
    this.#tree = file?.route;
    const receivers = new Map(
      file?.receivers.map(({ name, integrations }) => [
        name,
        integrations.map((each) => ({ ...each, name: `${name}/${each.name}` })),
      ]),
    );
    const routes = new Map<Route, readonly D[]>(
      file && allRoutes(file.route).map((route) => [route, receivers.get(route.receiver) ?? []]),
    );
    if (defaults !== undefined && defaults.integrations.length > 0) {
      this.#default = defaultRoute(defaults.grouping);
      routes.set(this.#default, defaults.integrations);
    }
    this.routes = routes;
    this.integrations = [[defaultReceiver, defaults?.integrations ?? []] as const, ...receivers].flatMap(
      ([receiver, all]) => all.map((integration) => ({ receiver, integration })),
    );
  }

  /** Returns the routes that notify about an alert that has been relabeled. `tested` is as in {@link matchRoutes}. */
  match(
    { labels, annotations }: Pick<Alert, "annotations" | "labels">,
    tested?: (route: Route) => void,
  ): Route[] {
    const matched = this.#tree === undefined ? [] : matchRoutes(this.#tree, labels, tested);
    const routes = isWatchdog(labels) ? matched.filter(isForWatchdog) : matched;
    const isForPeople = labels.get("severity") !== "none" && !repeatsHostDown({ labels, annotations });
    return this.#default !== undefined && isForPeople ? [...routes, this.#default] : routes;
  }
}

/** Whether an alert is the starter rules' count of the hosts that are down. The default route's `HostDown` message has that count. */
function repeatsHostDown({ labels, annotations }: Pick<Alert, "annotations" | "labels">): boolean {
  return labels.get("alertname") === "ManyHostsDown" && annotations.get("summarizes") === "HostDown";
}

function defaultRoute({ groupBy, groupWaitMs, groupIntervalMs, repeatIntervalMs }: GroupingOptions): Route {
  return {
    path: "alerts.*",
    key: "{}",
    receiver: defaultReceiver,
    matchers: [],
    continues: false,
    groupBy,
    groupWaitMs,
    groupIntervalMs,
    repeatIntervalMs,
    muteIntervals: [],
    activeIntervals: [],
    routes: [],
  };
}
