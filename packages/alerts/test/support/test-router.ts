import { ConfigSection } from "@mon/config-file/internal";
import { Labels } from "@mon/promql";
import type { OutgoingAlert } from "../../src/notify/channel.ts";
import { NotificationLog } from "../../src/notify/notification-log.ts";
import type { GroupNotification } from "../../src/receivers/integration.ts";
import { readAlertmanagerConfig } from "../../src/routing/alertmanager-config.ts";
import { type ClusterAlerts, type DispatchConditions, Dispatcher } from "../../src/routing/dispatcher.ts";
import { Routing } from "../../src/routing/routing.ts";

/** Reads an `alertmanager.yml`, given as text or as its content. */
export function routingOf(config: string | object): Routing {
  const text = typeof config === "string" ? config : JSON.stringify(config);
  return new Routing({ file: readAlertmanagerConfig(ConfigSection.parse(text)) });
}

/** Returns receivers that have one webhook each. */
export function receiversOf(...names: string[]): object[] {
  return names.map((name) => ({ name, webhook_configs: [{ url: "http://127.0.0.1:9/" }] }));
}

/** Parses `Name label=value …`. */
export function labelsOf(text: string): Labels {
  return Labels.from(`alertname=${text}`.split(" ").map((pair) => pair.split("=") as [string, string]));
}

/** A {@link Dispatcher} whose notifications are all delivered at once. */
export class TestRouter {
  readonly log: NotificationLog;
  readonly alerts: Map<string, OutgoingAlert> = new Map();
  nowMs = 0;
  conditions: Partial<DispatchConditions> = {};
  /** Whether the receiver's responses are lost, so that its notifications count as failed. */
  losesResponses = false;
  readonly #routing: Routing;
  readonly #dispatcher: Dispatcher;

  constructor(config: object, log: NotificationLog = new NotificationLog()) {
    this.log = log;
    this.#routing = routingOf(config);
    this.#dispatcher = new Dispatcher(this.#routing, log);
  }

  /** Fires the alert `+Name label=value`, or resolves `-Name label=value`. */
  change(event: string, fields: Partial<OutgoingAlert> = {}): void {
    const name = event.slice(1);
    const alert: OutgoingAlert = event.startsWith("-")
      ? { ...this.alerts.get(name)!, state: "resolved", resolvedAtMs: this.nowMs }
      : {
          labels: labelsOf(name),
          annotations: new Map(),
          state: "firing",
          value: 1,
          activeAtMs: this.nowMs,
          firedAtMs: this.nowMs,
          keepFiringSinceMs: undefined,
          resolvedAtMs: undefined,
          notifiedAtMs: undefined,
        };
    this.alerts.set(name, { ...alert, ...fields });
  }

  /** Delivers what is due now, and then advances the time by a second. */
  step(alerts: ClusterAlerts = { alerts: [...this.alerts.values()] }): GroupNotification[] {
    const conditions = { nowMs: this.nowMs, isSilenced: () => false, ...this.conditions };
    this.#dispatcher.update(alerts, this.nowMs);
    const due = this.#routing.integrations.flatMap(({ integration }) =>
      this.#dispatcher.due(integration.name, conditions),
    );
    for (const dispatch of due) {
      if (this.losesResponses) dispatch.failed(true);
      else dispatch.delivered();
    }
    this.nowMs += 1_000;
    return due.map(({ notification }) => notification);
  }

  /** Runs until a second, and returns the notifications in the form `30 team: +A -B`. */
  runUntil(endSecond: number): string[] {
    const sent: string[] = [];
    for (let second = this.nowMs / 1_000; second < endSecond; second++)
      sent.push(...this.step().map((each) => `${second} ${each.receiver}: ${eventsOf(each).join(" ")}`));
    return sent;
  }
}

/** Returns `+Name` for each firing alert, and `-Name` for each resolved one. */
export function eventsOf({ alerts }: GroupNotification): string[] {
  return alerts.map(({ state, labels }) => `${state === "firing" ? "+" : "-"}${labels.get("alertname")}`);
}
