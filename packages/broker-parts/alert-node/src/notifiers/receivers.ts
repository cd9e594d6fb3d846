import type { Alert } from "@mon/alerts";
import type { Integration } from "@mon/alerts/internal";
import {
  type ClusterAlerts,
  Dispatcher,
  NotificationLog,
  type RoutedAlert,
  Routing,
  type RoutingOptions,
} from "@mon/alerts/internal";
import type { Logger } from "@mon/runtime";
import { outgoingLabels, relabeled } from "../outgoing-labels.ts";
import type { AlertSettings } from "../prometheus-settings.ts";
import { Alertmanager } from "./alertmanager.ts";
import { DeliveryLog, type DeliveryProblem, isComplete, type LabelFilter } from "./delivery-log.ts";
import { IntegrationSender, type IntegrationSenderDeps } from "./integration-sender.ts";
import { settingsIntegrations } from "./integrations.ts";
import type { AlertSnapshot, Delivery, Receiver } from "./receiver.ts";
import { testAlert } from "./test-alert.ts";

/** The dependencies of {@link Receivers}. */
export interface ReceiversDeps extends Omit<IntegrationSenderDeps, "dispatcher"> {
  readonly nodeId: string;
  readonly logger: Logger;
}

/** A receiver that is configured. */
interface Active {
  readonly receiver: Receiver;
  /** Aborted when it is removed. */
  readonly removed: AbortController;
}

/** Manages all configured receivers and the log of deliveries to them. */
export class Receivers {
  /** What the receivers of routes have been told, by any broker. */
  readonly notifications: NotificationLog = new NotificationLog();
  readonly #deps: ReceiversDeps;
  #routing = new Routing<Integration>({});
  readonly #dispatcher = new Dispatcher(this.#routing, this.notifications);
  #alertmanagers = new Map<string, Alertmanager>();
  #senders = new Map<string, IntegrationSender>();
  readonly #log = new DeliveryLog();
  #answered: () => void = () => {};
  /** The Alertmanagers by URL, and the integrations by name. */
  #active = new Map<string, Active>();
  /** The `notify` calls in progress, at most one per receiver. */
  readonly #busy = new Map<Active, Promise<void>>();

  constructor(config: AlertSettings, deps: ReceiversDeps) {
    this.#deps = deps;
    this.configure(config);
  }

  get routing(): Routing {
    return this.#routing;
  }

  /** The ids of the messages that other brokers should leave to this one. */
  get queued(): readonly string[] {
    return [...this.#senders.values()].flatMap(({ queued }) => queued);
  }

  /** The names of all receivers. */
  get names(): readonly string[] {
    return [...this.#active.keys()];
  }

  /** The problems of receivers that are failing, failed recently, or have messages delayed by a rate limit. */
  get problems(): readonly DeliveryProblem[] {
    return [...this.#active].flatMap(
      ([
        name,
        {
          receiver: { waiting },
        },
      ]) => {
        const failure = this.#log.problemOf(name, this.#deps.clock.now());
        const messages = waiting === 1 ? "1 notification waits" : `${waiting} notifications wait`;
        const delay = { summary: `${messages} for the rate limit of ${name}`, answer: "", ongoing: false };
        return [...(failure === undefined ? [] : [failure]), ...(waiting === 0 ? [] : [delay])];
      },
    );
  }

  /** Returns the latest deliveries that had an alert with all of these labels, the newest first. */
  deliveries(labels: LabelFilter = {}): readonly Delivery[] {
    return this.#log.list(labels);
  }

  /** Sets the function that is called after a receiver was sent alerts. */
  onAnswered(listener: () => void): void {
    this.#answered = listener;
  }

  /**
   * Applies new settings. An existing receiver is not notified again, even at a new address. A new one gets all firing
   * alerts.
   */
  configure(config: AlertSettings, file?: RoutingOptions<Integration>["file"]): void {
    const relabel = outgoingLabels(config);
    const defaults = { grouping: config, integrations: settingsIntegrations(config, this.#deps) };
    this.#routing = new Routing({ defaults, file, relabel });
    this.#dispatcher.configure(this.#routing);
    this.#alertmanagers = new Map(
      config.alertmanagers.map((url) => [url, this.#alertmanagers.get(url) ?? new Alertmanager(url)]),
    );
    for (const alertmanager of this.#alertmanagers.values()) alertmanager.configure(config, relabel);
    const senderDeps = { ...this.#deps, dispatcher: this.#dispatcher };
    this.#senders = new Map(
      this.#routing.integrations.map(({ receiver, integration }) => {
        const known = this.#senders.get(integration.name);
        known?.configure(integration);
        return [integration.name, known ?? new IntegrationSender(receiver, integration, senderDeps)];
      }),
    );
    const before = this.#active;
    this.#active = new Map();
    for (const [name, receiver] of [...this.#alertmanagers, ...this.#senders]) {
      this.#active.set(name, before.get(name) ?? { receiver, removed: new AbortController() });
      before.delete(name);
    }
    for (const [name, { removed }] of before) {
      removed.abort();
      this.#log.removeReceiver(name);
    }
  }

  /**
   * Starts sending due notifications to each idle receiver. A slow receiver does not delay the others.
   *
   * @param all - the alerts for routes. Alertmanagers get only this broker's, which the snapshot has.
   */
  notify(snapshot: Omit<AlertSnapshot, "signal">, all: ClusterAlerts = snapshot): void {
    this.#dispatcher.update(all, snapshot.nowMs);
    const isSuperseded = ({ receiver, alerts, atMs }: Delivery): boolean =>
      alerts.every(({ labels }) => this.#dispatcher.hasDeliveredSince(receiver, labels, atMs));
    for (const url of this.#alertmanagers.keys()) this.#log.retainFailuresOf(url, snapshot.alerts);
    for (const name of this.#senders.keys()) this.#log.retainFailuresOf(name, all.alerts, isSuperseded);
    for (const active of this.#active.values()) {
      if (!this.#busy.has(active)) this.#busy.set(active, this.#notify(active, snapshot));
    }
  }

  /** Sends a test alert to the named receivers concurrently. */
  async sendTest(names: readonly string[], signal: AbortSignal): Promise<Delivery[]> {
    const test = testAlert(this.#deps.nodeId, this.#deps.clock.now());
    const alert = relabeled(test, this.#routing.relabel) ?? test;
    return await Promise.all(
      names.map(async (name) => {
        const { receiver, removed } = this.#active.get(name)!;
        const delivery = {
          ...(await receiver.sendTest(alert, AbortSignal.any([signal, removed.signal]))),
          test: true,
        };
        if (!removed.signal.aborted) this.#log.add([delivery]);
        return delivery;
      }),
    );
  }

  /** Returns whether all receivers have accepted a notification of the alert's current state. */
  haveTold(alert: Alert): boolean {
    const routed = this.#dispatcher.notifiedOf(alert);
    if (routed === undefined) return false;
    for (const alertmanager of this.#alertmanagers.values()) routed.push(alertmanager.hasTold(alert));
    // A firing alert without receivers has not been notified, so that a receiver that is added later still gets it.
    return routed.every(Boolean) && (routed.length > 0 || alert.state === "resolved");
  }

  /** Routes and inhibits the firing ones of these alerts, without sending anything. */
  describe(alerts: readonly Alert[]): RoutedAlert[] {
    return this.#dispatcher.describe(alerts);
  }

  isInhibited(alert: Alert): boolean {
    return alert.state === "firing" && this.#dispatcher.isInhibited(alert);
  }

  /** Resolves when all calls in progress have finished. */
  async idle(): Promise<void> {
    await Promise.all(this.#busy.values());
  }

  /** Aborts the requests in flight and waits for them to end. */
  async stop(): Promise<void> {
    for (const { removed } of this.#active.values()) removed.abort();
    await this.idle();
  }

  async #notify(active: Active, snapshot: Omit<AlertSnapshot, "signal">): Promise<void> {
    const { receiver, removed } = active;
    const deliveries = await receiver.notify({ ...snapshot, signal: removed.signal });
    this.#busy.delete(active);
    if (deliveries.length === 0) return;
    // Requests that were aborted here do not count as failures of the receiver.
    const kept = removed.signal.aborted ? deliveries.filter(isComplete) : deliveries;
    for (const { delivered, partial, receiver: name, answer } of kept) {
      const fields = { receiver: name, reason: answer };
      if (!delivered) this.#deps.logger.warn(fields, "could not deliver a notification: it will be retried");
      else if (partial) this.#deps.logger.warn(fields, "could not deliver a notification to some recipients");
    }
    this.#log.add(kept);
    this.#answered();
  }
}
