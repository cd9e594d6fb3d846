import { hash } from "node:crypto";
import { SequentialMap } from "@mon/base/internal";
import type { Labels } from "@mon/promql";
import type { Alert } from "../evaluate/alert.ts";
import { Channel, keyOf, type OutgoingAlert } from "../notify/channel.ts";
import type { NotificationLog } from "../notify/notification-log.ts";
import type { GroupNotification } from "../receivers/integration.ts";
import { isStarterAlert } from "../starter-rules/identity.ts";
import { Inhibitor, type InhibitRole, inhibitRolesOf } from "./inhibition.ts";
import { muteReason, type Route } from "./route.ts";
import type { Routing } from "./routing.ts";

/** A notification that is due at one integration. The caller sends it, and reports the result. */
export interface Dispatch {
  /** Identifies the route, the integration and the group, at all brokers. */
  readonly id: string;
  readonly notification: GroupNotification;
  /** @param alerts - those that need not be sent again. Default: all. */
  delivered(alerts?: readonly Alert[]): void;
  failed(isRetryable: boolean): void;
}

/** The alerts of all brokers, as one of them sees them. */
export interface ClusterAlerts {
  /** Each alert once, including recently resolved ones. */
  readonly alerts: readonly OutgoingAlert[];
  /** How long a new alert that could be inhibited waits for a source that has fired at another broker. Default: 0. */
  readonly sourceDelayMs?: number;
  /** Whether some broker does not respond. Default: false. */
  readonly isPartial?: boolean;
}

/** What holds notifications back, apart from the configuration. */
export interface DispatchConditions {
  readonly nowMs: number;
  /** It gets the labels that include the external ones. */
  readonly isSilenced: (labels: Labels) => boolean;
  readonly isAcknowledged?: (alert: Alert) => boolean;
  /** Returns how long a due notification is left to other brokers. Default: 0. */
  readonly standbyMs?: (message: DueMessage) => number;
  /** The ids of the messages in flight. Their groups are not due. Default: none. */
  readonly sending?: ReadonlySet<string>;
}

/** What the choice of a message's sender depends on. */
export interface DueMessage {
  /** As {@link Dispatch.id}. */
  readonly id: string;
  readonly groupKey: string;
  readonly integration: string;
}

/** A firing alert with the labels with which it is sent, and how the configuration applies to it. */
export interface RoutedAlert extends Alert {
  readonly routes: readonly Route[];
  /** The labels of an alert that inhibits it. */
  readonly inhibitedBy: Labels | undefined;
}

interface RouteChannel {
  readonly id: string;
  readonly route: Route;
  readonly integration: string;
  readonly channel: Channel;
}

/** How a configuration applies to an alert. It is cached, because matching regular expressions is slow. */
interface Placement {
  readonly routing: Routing;
  readonly isPosted: boolean;
  readonly labels: Labels;
  readonly routes: readonly Route[];
  readonly roles: readonly InhibitRole[];
  /** The alert at the last update, and its copy for the channels. */
  source?: OutgoingAlert | undefined;
  outgoing?: OutgoingAlert | undefined;
}

/** Routes, inhibits and groups alerts, and decides which notifications are due. It has no clock and does no I/O. */
export class Dispatcher {
  readonly #log: NotificationLog;
  #routing: Routing;
  #byRoute = new Map<Route, RouteChannel[]>();
  #byIntegration = new Map<string, RouteChannel[]>();
  readonly #placements = new SequentialMap<Placement>();
  /** The last placement that was computed. Similar alerts share its arrays. */
  #lastPlacement: Placement | undefined;
  #inhibitor = new Inhibitor();
  /** The routes that their time intervals muted at the last {@link update}. */
  #mutedRoutes = new Set<Route>();
  #updatedAtMs = Number.NEGATIVE_INFINITY;

  constructor(routing: Routing, log: NotificationLog) {
    this.#log = log;
    this.#routing = routing;
    this.configure(routing);
  }

  /** Applies a configuration. A route with the same matchers and integration repeats nothing, and a new one gets all firing alerts. */
  configure(routing: Routing): void {
    const before = new Map([...this.#byRoute.values()].flat().map(({ id, channel }) => [id, channel]));
    const channels = new Map<string, RouteChannel>();
    for (const [route, integrations] of routing.routes) {
      for (const { name, sendResolved } of integrations) {
        let id = shortHash(`${route.key} ${name}`);
        // Siblings may have the same matchers and the same receiver.
        while (channels.has(id)) id = shortHash(id);
        const options = { ...route, sendResolved, hasSharedLog: true };
        before.get(id)?.configure(options);
        channels.set(id, {
          id,
          route,
          integration: name,
          channel: before.get(id) ?? new Channel(id, options, this.#log),
        });
      }
    }
    this.#routing = routing;
    this.#byRoute = Map.groupBy(channels.values(), ({ route }) => route);
    this.#byIntegration = Map.groupBy(channels.values(), ({ integration }) => integration);
  }

  /** Replaces the alerts. Call it before {@link due}, and after {@link configure}. */
  update({ alerts, sourceDelayMs = 0, isPartial = false }: ClusterAlerts, nowMs: number): void {
    if (nowMs < this.#updatedAtMs) this.#rewind(nowMs);
    this.#updatedAtMs = nowMs;
    const placements = this.#placements;
    const isPresent: boolean[] = [];
    this.#inhibitor = new Inhibitor();
    this.#mutedRoutes = new Set(
      [...this.#byRoute.keys()].filter((route) => muteReason(route, nowMs) !== undefined),
    );
    const routed = new Map<Route, OutgoingAlert[]>([...this.#byRoute.keys()].map((route) => [route, []]));
    for (const alert of alerts) {
      if (alert.state === "pending") continue;
      const known = placements.get(alert.labels.key);
      const placement = this.#place(alert, known);
      const { labels, roles, routes } = placement;
      isPresent[placements.set(alert.labels.key, placement)] = true;
      if (alert.state === "firing") this.#inhibitor.add(labels, roles);
      const awaitsSource =
        Math.abs(nowMs - (alert.firedAtMs ?? 0)) < sourceDelayMs && roles.some(({ isTarget }) => isTarget);
      const isLogged = known !== undefined || this.#isLogged(alert);
      const isUnready = alert.isUnready || awaitsSource;
      // An alert that has not changed keeps its copy.
      if (
        placement.source !== alert ||
        !placement.outgoing?.isLogged ||
        placement.outgoing.isUnready !== isUnready
      )
        placement.outgoing = outgoingOf(alert, labels, isLogged, isUnready);
      placement.source = alert;
      for (const route of routes) routed.get(route)?.push(placement.outgoing);
    }
    placements.forEach((_, key, index) => {
      if (isPresent[index] !== true) placements.delete(key);
    });
    for (const [route, channels] of this.#byRoute)
      for (const { channel } of channels) channel.update(routed.get(route)!, nowMs, isPartial);
    this.#log.prune((key) => this.#placements.has(key), nowMs);
  }

  /** Returns the notifications that are due at an integration. */
  due(integration: string, conditions: DispatchConditions): Dispatch[] {
    const { nowMs, isSilenced, isAcknowledged = () => false, standbyMs = () => 0, sending } = conditions;
    return (this.#byIntegration.get(integration) ?? []).flatMap(({ id: channelId, route, channel }) => {
      const isRouteMuted = this.#mutedRoutes.has(route);
      const messageOf = (groupLabels: Labels): DueMessage => ({
        id: shortHash(channelId + groupLabels.key),
        groupKey: `${route.key}:${groupLabels}`,
        integration,
      });
      const isMuted = (alert: Alert): boolean =>
        isRouteMuted || this.isInhibited(alert) || isSilenced(alert.labels);
      const isSending = (labels: Labels): boolean =>
        sending !== undefined && sending.size > 0 && sending.has(messageOf(labels).id);
      const due = channel.due(
        {
          isMuted,
          isAcknowledged,
          isSending,
          standbyMs: (labels) => standbyMs(messageOf(labels)),
        },
        nowMs,
      );
      return due.map((notification): Dispatch => {
        const { id, groupKey } = messageOf(notification.groupLabels);
        return {
          id,
          notification: {
            ...notification,
            groupKey,
            receiver: route.receiver,
            reason: channel.reasonOf(notification),
            routeLabels: route.labels,
            groupIntervalMs: route.groupIntervalMs,
          },
          delivered: (alerts = notification.alerts) => channel.delivered({ ...notification, alerts }, nowMs),
          failed: (isRetryable) => channel.failed(notification, nowMs, isRetryable),
        };
      });
    });
  }

  /** Routes and inhibits the firing ones of these alerts, without any effect on notifications. */
  describe(alerts: readonly Alert[]): RoutedAlert[] {
    const placed = alerts
      .filter(({ state, posted, labels }) => state === "firing" && (posted || this.#routing.relabel(labels)))
      .map((alert) => ({ alert, ...this.#place(alert, this.#placements.get(alert.labels.key)) }));
    const inhibitor = new Inhibitor();
    for (const { labels, roles } of placed) inhibitor.add(labels, roles);
    return placed.map(({ alert, labels, routes, roles }) => ({
      ...alert,
      labels,
      ruleLabels: alert.labels,
      routes,
      inhibitedBy: roles.map((role) => inhibitor.sourceOf(role)).find(Boolean),
    }));
  }

  /** Returns whether an alert that was firing at the last {@link update} inhibits this one. */
  isInhibited(alert: Alert): boolean {
    const roles =
      this.#placements.get(keyOf(alert))?.roles ??
      inhibitRolesOf(this.#routing.inhibitRules, alert.labels, alert);
    return roles.some((role) => this.#inhibitor.sourceOf(role) !== undefined);
  }

  /** Returns, for each integration that an alert is routed to, whether it knows the alert's state. Undefined for an unknown alert. */
  notifiedOf(alert: Alert): boolean[] | undefined {
    const placement = this.#placements.get(keyOf(alert));
    if (placement?.routing !== this.#routing) return undefined;
    const all: RouteChannel[] = [];
    for (const route of placement.routes) all.push(...(this.#byRoute.get(route) ?? []));
    const active = all.filter(({ route }) => !this.#mutedRoutes.has(route));
    // If a file has routes for the day and for the night, only one of them can be notified.
    const isCovered = alert.state === "firing" && active.some(({ route }) => route.isPeriodic);
    return (isCovered ? active : all).map(({ channel }) => channel.hasNotified(alert));
  }

  /** Returns whether any broker has delivered a message with an alert to an integration after a time. */
  hasDeliveredSince(integration: string, ruleLabels: Labels, sinceMs: number): boolean {
    return (this.#byIntegration.get(integration) ?? []).some(({ channel }) =>
      channel.hasDeliveredSince(ruleLabels.key, sinceMs),
    );
  }

  /** Restarts the timers after the clock was set back. Otherwise the groups would send nothing until it has caught up. */
  #rewind(nowMs: number): void {
    this.#log.rewind(nowMs);
    for (const { channel } of [...this.#byRoute.values()].flat()) channel.regroup(nowMs);
  }

  #place(alert: Alert, known: Placement | undefined): Placement {
    const { labels: own, annotations, posted } = alert;
    const routing = this.#routing;
    const isPosted = posted !== undefined;
    // A user's alert may have replaced a starter alert or a posted one with the same labels.
    const isCurrent =
      known?.routing === routing &&
      known.isPosted === isPosted &&
      known.roles.every(({ isStarter }) => isStarter === isStarterAlert(alert));
    if (isCurrent) return known;
    const labels = isPosted ? own : routing.relabel(own);
    if (labels === undefined) return { routing, isPosted, labels: own, routes: [], roles: [] };
    const routes = routing.match({ labels, annotations });
    const roles = inhibitRolesOf(routing.inhibitRules, labels, alert);
    const last = this.#lastPlacement;
    const hasSameRoutes =
      last?.routes.length === routes.length && routes.every((route, i) => route === last.routes[i]);
    this.#lastPlacement = {
      routing,
      isPosted,
      labels,
      routes: hasSameRoutes ? last.routes : routes,
      roles: roles.length === 0 && last?.roles.length === 0 ? last.roles : roles,
      source: undefined,
      outgoing: undefined,
    };
    return this.#lastPlacement;
  }

  #isLogged({ labels, activeAtMs }: Alert): boolean {
    return this.#log.entriesOf(labels.key).some(({ writtenAtMs }) => writtenAtMs >= activeAtMs);
  }
}

/**
 * Returns an alert as the channels get it. It lists the fields, because a spread takes ten times as long and twice the memory.
 *
 * @param isLogged - drops the alert's own state of notification, which says only that all receivers of that time were notified. It replaces
 *   a missing log, such as after an upgrade, and must not apply to receivers that are added later
 */
function outgoingOf(
  alert: OutgoingAlert,
  labels: Labels,
  isLogged: boolean,
  isUnready: boolean,
): OutgoingAlert {
  const outgoing = {
    labels,
    ruleLabels: alert.labels,
    annotations: alert.annotations,
    state: alert.state,
    value: alert.value,
    activeAtMs: alert.activeAtMs,
    firedAtMs: alert.firedAtMs,
    keepFiringSinceMs: alert.keepFiringSinceMs,
    resolvedAtMs: alert.resolvedAtMs,
    notifiedAtMs: isLogged ? undefined : alert.notifiedAtMs,
    unconfirmed: alert.unconfirmed,
    isUnready,
    isLogged: isLogged || alert.isLogged === true,
  } satisfies Record<Exclude<keyof OutgoingAlert, "posted">, unknown>;
  return alert.posted === undefined ? outgoing : { ...outgoing, posted: alert.posted };
}

function shortHash(text: string): string {
  return hash("sha256", text).slice(0, 16);
}
