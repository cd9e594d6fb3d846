import type { Alert } from "@mon/alerts";
import type { AlertsConfig } from "@mon/config";
import type { Logger } from "@mon/runtime";
import { Alertmanager } from "./alertmanager.ts";
import { DeliveryLog, type DeliveryProblem, isComplete, type LabelFilter } from "./delivery-log.ts";
import { type GroupedKind, GroupedReceiver, type GroupedReceiverDeps } from "./grouped-receiver.ts";
import { settingsIntegrations } from "./integrations.ts";
import type { AlertSnapshot, Delivery, Receiver } from "./receiver.ts";
import { testAlert } from "./test-alert.ts";

/** The dependencies of {@link Receivers}. */
export interface ReceiversDeps extends GroupedReceiverDeps {
  readonly nodeId: string;
  readonly logger: Logger;
}

/** A receiver that is configured. */
interface Active {
  readonly receiver: Receiver;
  /** Aborted when it is removed. */
  readonly removed: AbortController;
  /** Whether it was added while the broker ran, and has not seen the alerts yet. */
  isNew: boolean;
}

/** Manages all configured receivers and the log of deliveries to them. */
export class Receivers {
  readonly #deps: ReceiversDeps;
  readonly #log = new DeliveryLog();
  #answered: () => void = () => {};
  /** The receivers by name, which is the URL for an Alertmanager and the kind for all others. */
  #active = new Map<string, Active>();
  /** The `notify` calls in progress, at most one per receiver. */
  readonly #busy = new Map<Active, Promise<void>>();

  constructor(config: AlertsConfig, deps: ReceiversDeps) {
    this.#deps = deps;
    this.configure(config);
    for (const active of this.#active.values()) active.isNew = false;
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
  configure(config: AlertsConfig): void {
    const before = this.#active;
    this.#active = new Map();
    for (const [name, create] of receiversOf(config, this.#deps)) {
      const known = before.get(name);
      known?.receiver.configure(config);
      this.#active.set(name, known ?? { receiver: create(), removed: new AbortController(), isNew: true });
      before.delete(name);
    }
    for (const [name, { removed }] of before) {
      removed.abort();
      this.#log.removeReceiver(name);
    }
  }

  /** Starts sending due notifications to each idle receiver. A slow receiver does not delay the others. */
  notify(snapshot: Omit<AlertSnapshot, "signal">): void {
    this.#log.retainFailuresOf(snapshot.alerts);
    for (const active of this.#active.values()) {
      if (!this.#busy.has(active)) this.#busy.set(active, this.#notify(active, snapshot));
    }
  }

  /** Sends a test alert to the named receivers concurrently. */
  async sendTest(names: readonly string[], signal: AbortSignal): Promise<Delivery[]> {
    const alert = testAlert(this.#deps.nodeId, this.#deps.clock.now());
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
    return [...this.#active.values()].every(({ receiver }) => receiver.hasTold(alert));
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
    const { receiver, removed, isNew } = active;
    active.isNew = false;
    const alerts = isNew ? snapshot.alerts.map(withoutNotificationState) : snapshot.alerts;
    const deliveries = await receiver.notify({ ...snapshot, alerts, signal: removed.signal });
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

/** Clears an alert's notification state for a new receiver, which then gets firing alerts but not already resolved ones. */
function withoutNotificationState(alert: Alert): Alert {
  return { ...alert, notifiedAtMs: undefined, ...(alert.state === "resolved" && { firedAtMs: undefined }) };
}

/** Returns a factory for each configured receiver, by name. */
function receiversOf(config: AlertsConfig, deps: ReceiversDeps): Map<string, () => Receiver> {
  const receivers = new Map<string, () => Receiver>();
  const addGrouped = (kind: GroupedKind): void =>
    void receivers.set(kind.name, () => new GroupedReceiver(kind, config, deps));
  for (const url of config.alertmanagers) receivers.set(url, () => new Alertmanager(url, config));
  for (const { name, rateLimits } of settingsIntegrations(config, deps))
    addGrouped({
      name,
      rateLimits,
      sendOf: (next) => settingsIntegrations(next, deps).find((each) => each.name === name)!.send,
    });
  return receivers;
}
