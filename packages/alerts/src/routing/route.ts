import type { Labels } from "@mon/promql";
import type { GroupingOptions } from "../notify/grouping.ts";
import type { ParsedTemplate } from "../template/syntax.ts";
import { type LabelMatcher, matchesAll } from "./matchers.ts";
import type { TimeInterval } from "./time-intervals.ts";

/** A node of the routing tree, with the settings that it has inherited. */
export interface Route extends GroupingOptions {
  /** Where it is configured, such as `route.routes[1]`. */
  readonly path: string;
  /** Alertmanager's key: the matchers from the root to here. Siblings may have the same key. */
  readonly key: string;
  readonly receiver: string;
  readonly matchers: readonly LabelMatcher[];
  /** Whether an alert that matches is also tested against the following siblings. */
  readonly continues: boolean;
  readonly muteIntervals: readonly TimeInterval[];
  readonly activeIntervals: readonly TimeInterval[];
  /** Values for the templates of notifications. They have no effect on routing. */
  readonly labels?: ReadonlyMap<string, ParsedTemplate>;
  readonly routes: readonly Route[];
}

/**
 * Returns the routes that notify about an alert: the deepest ones that match.
 *
 * @param tested - called for each route that the alert is tested against, in order
 */
export function matchRoutes(route: Route, labels: Labels, tested?: (route: Route) => void): Route[] {
  tested?.(route);
  if (!matchesAll(route.matchers, labels)) return [];
  const found: Route[] = [];
  for (const child of route.routes) {
    const matches = matchRoutes(child, labels, tested);
    found.push(...matches);
    if (matches.length > 0 && !child.continues) break;
  }
  return found.length > 0 ? found : [route];
}

/** Returns a route and all routes below it, in the order of the file. */
export function allRoutes(route: Route): Route[] {
  return [route, ...route.routes.flatMap(allRoutes)];
}

/** Returns why a route's time intervals mute it at a time, or undefined if they do not. */
export function muteReason({ muteIntervals, activeIntervals }: Route, atMs: number): string | undefined {
  const muting = muteIntervals.find((interval) => interval.contains(atMs));
  if (muting !== undefined) return `muted during ${muting.name}`;
  if (activeIntervals.length === 0 || activeIntervals.some((interval) => interval.contains(atMs)))
    return undefined;
  return `active only during ${activeIntervals.map(({ name }) => name).join(", ")}`;
}

/** Returns the names of the time intervals because of which a route is muted at a time. */
export function mutingIntervals({ muteIntervals, activeIntervals }: Route, atMs: number): string[] {
  const isInactive = activeIntervals.length > 0 && !activeIntervals.some((each) => each.contains(atMs));
  return (isInactive ? activeIntervals : muteIntervals.filter((each) => each.contains(atMs))).map(
    ({ name }) => name,
  );
}
