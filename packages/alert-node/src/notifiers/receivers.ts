import { type Alert, notificationText } from "@mon/alerts";
import type { AlertsConfig } from "@mon/config";
import type { Logger } from "@mon/runtime";
import { Alertmanager } from "./alertmanager.ts";
import { createEmail } from "./email.ts";
import { GroupedReceiver, type SendMessage } from "./grouped-receiver.ts";
import type { AlertSnapshot, Delivery, Receiver } from "./receiver.ts";
import { createWebhook } from "./webhook.ts";

const deliveriesMax = 1_000;

/** A receiver that is configured. */
interface Active {
  readonly receiver: Receiver;
  /** Aborted when it is removed. */
  readonly removed: AbortController;
  /** Whether it was added while the broker ran, and has not seen the alerts yet. */
  isNew: boolean;
}

/** All who get notifications, as the configuration has them, and the log of what they answered. */
export class Receivers {
  readonly #logger: Logger;
  readonly #answered: () => void;
  /** By an Alertmanager's URL, or by the kind of the others. */
  #active = new Map<string, Active>();
  /** Calls that are under way, one for each receiver at most. */
  readonly #busy = new Map<Active, Promise<void>>();
  #deliveries: readonly Delivery[] = [];

  /** @param answered - called after a receiver was sent anything */
  constructor(config: AlertsConfig, logger: Logger, answered: () => void) {
    this.#logger = logger;
    this.#answered = answered;
    this.configure(config);
    for (const active of this.#active.values()) active.isNew = false;
  }

  /** The last ones, the newest first. */
  get deliveries(): readonly Delivery[] {
    return this.#deliveries;
  }

  /** A receiver that stays keeps what it was told, also at another address. One that is added is told of all that fires. */
  configure(config: AlertsConfig): void {
    const before = this.#active;
    this.#active = new Map();
    for (const [name, create] of receiversOf(config, this.#logger)) {
      const known = before.get(name);
      known?.receiver.configure(config);
      this.#active.set(name, known ?? { receiver: create(), removed: new AbortController(), isNew: true });
      before.delete(name);
    }
    for (const { removed } of before.values()) removed.abort();
  }

  /** Has each receiver that is free take what is due. One that is slow holds no other up. */
  notify(snapshot: Omit<AlertSnapshot, "signal">): void {
    for (const active of this.#active.values()) {
      if (!this.#busy.has(active)) this.#busy.set(active, this.#notify(active, snapshot));
    }
  }

  /** Whether all have accepted that an alert fires, or that it has ended. */
  haveTold(alert: Alert): boolean {
    return [...this.#active.values()].every(({ receiver }) => receiver.hasTold(alert));
  }

  /** Resolves when the calls have ended that are under way. */
  async idle(): Promise<void> {
    await Promise.all(this.#busy.values());
  }

  /** Breaks off what is under way. */
  async stop(): Promise<void> {
    for (const { removed } of this.#active.values()) removed.abort();
    await this.idle();
  }

  async #notify(active: Active, snapshot: Omit<AlertSnapshot, "signal">): Promise<void> {
    const { receiver, removed, isNew } = active;
    active.isNew = false;
    const alerts = isNew ? snapshot.alerts.map(asUntold) : snapshot.alerts;
    const deliveries = await receiver.notify({ ...snapshot, alerts, signal: removed.signal });
    this.#busy.delete(active);
    if (deliveries.length === 0) return;
    for (const { delivered, receiver: name, answer } of deliveries) {
      if (!delivered && !removed.signal.aborted)
        this.#logger.warn({ receiver: name, reason: answer }, "could not notify of alerts: trying again");
    }
    this.#deliveries = [...deliveries.toReversed(), ...this.#deliveries].slice(0, deliveriesMax);
    this.#answered();
  }
}

/** An alert for a receiver that no broker has told of it: it hears of one that fires, and not of one that has ended. */
function asUntold(alert: Alert): Alert {
  return { ...alert, notifiedAtMs: undefined, ...(alert.state === "resolved" && { firedAtMs: undefined }) };
}

/** How to create each receiver of a configuration, by its name. */
function receiversOf(config: AlertsConfig, logger: Logger): Map<string, () => Receiver> {
  const receivers = new Map<string, () => Receiver>();
  const addGrouped = (name: string, sendOf: (config: AlertsConfig) => SendMessage): void =>
    void receivers.set(name, () => new GroupedReceiver(name, config, sendOf));
  for (const url of config.alertmanagers) receivers.set(url, () => new Alertmanager(url, config));
  // A receiver is only configured while its address is set.
  if (config.webhook.url !== undefined)
    addGrouped("webhook", ({ webhook, externalUrl = "" }) =>
      createWebhook(webhook.url!, webhook, externalUrl),
    );
  if (config.email.server !== undefined)
    addGrouped("e-mail", ({ email, externalUrl = "" }) => createEmail(email, email.server!, externalUrl));
  if (config.log) addGrouped("log", () => createLog(logger));
  return receivers;
}

function createLog(logger: Logger): SendMessage {
  return async (notification) => {
    const { title, lines } = notificationText(notification);
    const alerts = lines.slice(0, 20);
    if (notification.status === "firing") logger.warn({ alerts }, title);
    else logger.info({ alerts }, title);
    return "logged";
  };
}
