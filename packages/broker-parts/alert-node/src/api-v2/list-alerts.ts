import type { Silence } from "@mon/alerts/internal";
import {
  alertUrl,
  compareAlerts,
  compileAlertMatchers,
  createSilenceFinder,
  fingerprintOf,
  groupLabelsOf,
  mutingIntervals,
  type Route,
  type RoutedAlert,
} from "@mon/alerts/internal";
import { Labels } from "@mon/promql";
import { validMs } from "../notifiers/alertmanager.ts";
import { filterOf, flagOf } from "./request.ts";

/** What the lists of alerts and of groups are made from. */
export interface AlertListing {
  /** The firing alerts of the whole cluster. */
  readonly alerts: readonly RoutedAlert[];
  readonly silences: readonly Silence[];
  readonly externalUrl: string;
  readonly nowMs: number;
}

interface ListedAlert extends RoutedAlert {
  readonly fingerprint: string;
  readonly silencedBy: readonly string[];
}

/** Answers `GET /api/v2/alerts`. */
export function listAlerts(listing: AlertListing, parameters: URLSearchParams): object[] {
  const isWanted = receiverFilterOf(parameters);
  return selectAlerts(listing, parameters)
    .filter(({ routes }) => isWanted === undefined || routes.some(isWanted))
    .sort((a, b) => compareStrings(a.fingerprint, b.fingerprint))
    .map((alert) => alertJson(alert, [], listing));
}

/** Answers `GET /api/v2/alerts/groups`. */
export function listGroups(listing: AlertListing, parameters: URLSearchParams): object[] {
  const isWanted = receiverFilterOf(parameters) ?? (() => true);
  const members = selectAlerts(listing, parameters)
    .sort(compareAlerts)
    .map((alert) => ({
      ...alert,
      routes: alert.routes.filter(isWanted).sort((a, b) => compareStrings(a.receiver, b.receiver)),
    }))
    .flatMap((alert) => alert.routes.map((route) => ({ alert, route })));
  const groups = [...Map.groupBy(members, ({ route }) => route)].flatMap(([route, ofRoute]) => {
    const mutedBy = mutingIntervals(route, listing.nowMs);
    if (mutedBy.length > 0 && !flagOf(parameters, "muted")) return [];
    const groupBy = new Set(route.groupBy);
    const byKey = Map.groupBy(ofRoute, ({ alert }) => groupLabelsOf(alert.labels, groupBy).key);
    return Array.from(byKey, ([key, ofGroup]) => ({
      labels: Labels.fromKey(key),
      receiver: { name: route.receiver },
      alerts: ofGroup.map(({ alert }) => alertJson(alert, mutedBy, listing)),
    }));
  });
  return groups
    .sort(
      (a, b) => compareGroupLabels(a.labels, b.labels) || compareStrings(a.receiver.name, b.receiver.name),
    )
    .map((group) => ({ ...group, labels: Object.fromEntries(group.labels) }));
}

function selectAlerts({ alerts, silences, nowMs }: AlertListing, parameters: URLSearchParams): ListedAlert[] {
  const matches = compileAlertMatchers(filterOf(parameters));
  const silencesOf = createSilenceFinder(silences, nowMs);
  const [active, silenced, inhibited] = ["active", "silenced", "inhibited"].map((name) =>
    flagOf(parameters, name),
  );
  return alerts.flatMap((alert) => {
    if (!matches(alert.labels)) return [];
    const silencedBy = silencesOf(alert.labels);
    const [isSilenced, isInhibited] = [silencedBy.length > 0, alert.inhibitedBy !== undefined];
    const isShown =
      isSilenced || isInhibited ? (silenced || !isSilenced) && (inhibited || !isInhibited) : active;
    return isShown ? { ...alert, silencedBy, fingerprint: fingerprintOf(alert.labels) } : [];
  });
}

function receiverFilterOf(parameters: URLSearchParams): ((route: Route) => boolean) | undefined {
  const value = parameters.get("receiver");
  if (!value) return undefined;
  const matches = compileAlertMatchers([{ label: "receiver", type: "=~", value }]);
  return ({ receiver }) => matches(Labels.from([["receiver", receiver]]));
}

function alertJson(
  alert: ListedAlert,
  mutedBy: readonly string[],
  { externalUrl, nowMs }: AlertListing,
): object {
  const { labels, annotations, fingerprint, routes, silencedBy } = alert;
  // An alert of a rule is shown as if Prometheus had just posted it.
  const { startsAtMs, endsAtMs, updatedAtMs, generatorUrl } = alert.posted ?? {
    startsAtMs: alert.firedAtMs ?? alert.activeAtMs,
    endsAtMs: nowMs + validMs,
    updatedAtMs: nowMs,
    generatorUrl: alertUrl(externalUrl, alert),
  };
  const inhibitedBy = alert.inhibitedBy === undefined ? [] : [fingerprintOf(alert.inhibitedBy)];
  const isSuppressed = silencedBy.length + inhibitedBy.length + mutedBy.length > 0;
  return {
    labels: Object.fromEntries(labels),
    annotations: Object.fromEntries(annotations),
    fingerprint,
    receivers: routes.map(({ receiver }) => ({ name: receiver })),
    startsAt: new Date(startsAtMs),
    endsAt: new Date(endsAtMs),
    updatedAt: new Date(updatedAtMs),
    generatorURL: generatorUrl || undefined,
    status: { state: isSuppressed ? "suppressed" : "active", silencedBy, inhibitedBy, mutedBy },
  };
}

/** Orders label sets as Alertmanager does: by their size, and then by their values in the order of all names. */
function compareGroupLabels(a: Labels, b: Labels): number {
  const [left, right] = [[...a], [...b]];
  const names = [...left, ...right].map(([name]) => name).sort();
  const differing = names.find((name) => a.get(name) !== b.get(name)) ?? "";
  return left.length - right.length || compareStrings(a.get(differing), b.get(differing));
}

function compareStrings(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
