import { type Alert, alertUrl, notificationText } from "@mon/alerts";
import type { AlertsConfig } from "@mon/config";
import type { Logger } from "@mon/runtime";
import { Alertmanager } from "./alertmanager.ts";
import { chatServices, createChat } from "./chat/chat.ts";
import { DeliveryLog, type DeliveryProblem, isComplete, type LabelFilter } from "./delivery-log.ts";
import { createEmail } from "./email.ts";
import { type GroupedKind, GroupedReceiver, type GroupedReceiverDeps } from "./grouped-receiver.ts";
import type { AlertSnapshot, Delivery, Receiver } from "./receiver.ts";
import type { SendMessage } from "./send-message.ts";
import { testAlert } from "./test-alert.ts";
import { createWebhook } from "./webhook.ts";

/** What {@link Receivers} work with. */
export interface ReceiversDeps extends GroupedReceiverDeps {
  readonly nodeId: string;
  readonly logger: Logger;
}

const loggedAlertsMax = 20;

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
  readonly #deps: ReceiversDeps;
  readonly #log = new DeliveryLog();
  #answered: () => void = () => {};
  /** By an Alertmanager's URL, or by the kind of the others. */
  #active = new Map<string, Active>();
  /** Calls that are under way, one for each receiver at most. */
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

  /** Receivers that fail, have failed recently, or hold messages back. */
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

  /** A receiver that stays keeps what it was told, also at another address. One that is added is told of all that fires. */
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

  /** Has each receiver that is free take what is due. One that is slow holds no other up. */
  notify(snapshot: Omit<AlertSnapshot, "signal">): void {
    this.#log.retainFailuresOf(snapshot.alerts);
    for (const active of this.#active.values()) {
      if (!this.#busy.has(active)) this.#busy.set(active, this.#notify(active, snapshot));
    }
  }

  /** Sends a test alert to some of {@link names} at the same time. */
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
    // Requests that were broken off are no failures of the receiver.
    const kept = removed.signal.aborted ? deliveries.filter(isComplete) : deliveries;
    for (const { delivered, partial, receiver: name, answer } of kept) {
      const fields = { receiver: name, reason: answer };
      if (!delivered) this.#deps.logger.warn(fields, "could not notify of alerts: trying again");
      else if (partial) this.#deps.logger.warn(fields, "could not notify some recipients of alerts");
    }
    this.#log.add(kept);
    this.#answered();
  }
}

/** An alert for a receiver that no broker has told of it: it hears of one that fires, and not of one that has ended. */
function asUntold(alert: Alert): Alert {
  return { ...alert, notifiedAtMs: undefined, ...(alert.state === "resolved" && { firedAtMs: undefined }) };
}

/** How to create each receiver of a configuration, by its name. */
function receiversOf(config: AlertsConfig, deps: ReceiversDeps): Map<string, () => Receiver> {
  const receivers = new Map<string, () => Receiver>();
  const addGrouped = (kind: GroupedKind): void =>
    void receivers.set(kind.name, () => new GroupedReceiver(kind, config, deps));
  for (const url of config.alertmanagers) receivers.set(url, () => new Alertmanager(url, config));
  // A receiver is only configured while its address is set.
  if (config.webhook.url !== undefined)
    addGrouped({
      name: "webhook",
      sendOf: ({ webhook, externalUrl = "" }) => createWebhook(webhook.url!, webhook, externalUrl),
    });
  for (const service of chatServices) {
    const { name, rateLimits } = service;
    const sendOf = ({ [name]: bot, externalUrl = "" }: AlertsConfig): SendMessage =>
      createChat(service, { ...bot, url: bot!.url! }, externalUrl, () => deps.clock.now());
    if (config[name]?.url !== undefined) addGrouped({ name, rateLimits, sendOf });
  }
  if (config.email.server !== undefined)
    addGrouped({
      name: "e-mail",
      sendOf: ({ email, externalUrl = "" }) => createEmail(email, email.server!, externalUrl),
    });
  if (config.log)
    addGrouped({ name: "log", sendOf: ({ externalUrl = "" }) => createLog(deps.logger, externalUrl) });
  return receivers;
}

function createLog(logger: Logger, externalUrl: string): SendMessage {
  return async (notification) => {
    const { title, lines } = notificationText(notification);
    const links = notification.alerts.slice(0, loggedAlertsMax).map((alert) => alertUrl(externalUrl, alert));
    const fields = { alerts: lines.slice(0, loggedAlertsMax), ...(externalUrl !== "" && { links }) };
    if (notification.status === "firing") logger.warn(fields, title);
    else logger.info(fields, title);
    return { answer: "logged" };
  };
}
