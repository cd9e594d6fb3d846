import type { Labels } from "@mon/promql";
import type { Alert } from "../evaluate/alert.ts";
import { groupLabelsOf } from "../notify/grouping.ts";
import { createSilenceFinder, type Silence } from "../notify/silence.ts";
import { Inhibitor, inhibitRolesOf } from "./inhibition.ts";
import { matcherText } from "./matchers.ts";
import { muteReason } from "./route.ts";
import type { Routing } from "./routing.ts";

/** Who is notified about an alert, and why. `mon.v1.ExplainRouteResponse` documents the fields. */
export interface RouteExplanation {
  readonly labels: Record<string, string>;
  readonly steps: { path: string; matchers: string[]; failedMatchers: string[]; continues: boolean }[];
  readonly routes: {
    path: string;
    receiver: string;
    integrations: { name: string; sendResolved: boolean }[];
    groupBy: string[];
    groupLabels: Record<string, string>;
    groupWaitMs: number;
    groupIntervalMs: number;
    repeatIntervalMs: number;
    muteIntervals: string[];
    activeIntervals: string[];
    muteReason: string;
  }[];
  readonly inhibitions: {
    rule: string;
    sourceMatchers: string[];
    equal: string[];
    inhibited: boolean;
    sourceLabels: Record<string, string>;
  }[];
  readonly silenceIds: string[];
}

/** The circumstances under which an alert is routed. */
interface Circumstances {
  readonly atMs: number;
  /** The alerts that are firing. Default: none. */
  readonly firing?: readonly (Pick<Alert, "annotations" | "labels"> & { readonly isPosted?: boolean })[];
  readonly silences?: readonly Silence[];
  /** The annotations of the alert, if it is not firing. Default: none. */
  readonly annotations?: Alert["annotations"] | undefined;
}

/** Explains how an alert with these labels would be routed. */
export function explainRoute(
  routing: Routing,
  given: Labels,
  { atMs, firing = [], silences = [], annotations: expected = new Map() }: Circumstances,
): RouteExplanation {
  const { relabel, inhibitRules } = routing;
  const known = firing.find((alert) => alert.labels.key === given.key);
  const labels = known?.isPosted ? given : relabel(given);
  if (labels === undefined) return { labels: {}, steps: [], routes: [], inhibitions: [], silenceIds: [] };
  const annotations = known?.annotations ?? expected;
  const steps: RouteExplanation["steps"] = [];
  const routes = routing.match({ labels, annotations }, ({ path, matchers, continues }) => {
    const failedMatchers = matchers.filter((matcher) => !matcher.matches(labels)).map(matcherText);
    steps.push({ path, matchers: matchers.map(matcherText), failedMatchers, continues });
  });
  const inhibitor = new Inhibitor();
  for (const alert of firing) {
    const outgoing = alert.isPosted ? alert.labels : relabel(alert.labels);
    if (outgoing !== undefined) inhibitor.add(alert.labels, inhibitRolesOf(inhibitRules, outgoing, alert));
  }
  return {
    labels: Object.fromEntries(labels),
    steps,
    routes: routes.map((route) => ({
      path: route.path,
      receiver: route.receiver,
      integrations: routing.routes.get(route)!.map(({ name, sendResolved }) => ({ name, sendResolved })),
      groupBy: [...route.groupBy],
      groupLabels: Object.fromEntries(groupLabelsOf(labels, new Set(route.groupBy))),
      groupWaitMs: route.groupWaitMs,
      groupIntervalMs: route.groupIntervalMs,
      repeatIntervalMs: route.repeatIntervalMs,
      muteIntervals: route.muteIntervals.map(({ name }) => name),
      activeIntervals: route.activeIntervals.map(({ name }) => name),
      muteReason: muteReason(route, atMs) ?? "",
    })),
    inhibitions: inhibitRolesOf(inhibitRules, labels, { labels: given, annotations })
      .filter(({ isTarget }) => isTarget)
      .map((role) => ({
        rule: role.rule.name,
        sourceMatchers: role.rule.source.map(matcherText),
        equal: [...role.rule.equal],
        inhibited: inhibitor.sourceOf(role) !== undefined,
        sourceLabels: Object.fromEntries(inhibitor.sourceOf(role) ?? []),
      })),
    silenceIds: createSilenceFinder(silences, atMs)(labels),
  };
}
