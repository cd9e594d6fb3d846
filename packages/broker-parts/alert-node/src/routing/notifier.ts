import { hash } from "node:crypto";
import {
  type DueMessage,
  MergedAlerts,
  type OutgoingAlert,
  type RoutedAlert,
  standbyMsOf,
} from "@mon/alerts/internal";
import type { Clock } from "@mon/base/internal";
import { defaultFailureDetectorOptions } from "@mon/cluster";
import type { Logger } from "@mon/runtime";
import type { AlertCluster } from "../alert-cluster.ts";
import type { AlertSnapshot } from "../notifiers/receiver.ts";
import { Receivers } from "../notifiers/receivers.ts";
import { externalLabelsOf } from "../outgoing-labels.ts";
import { PostedAlerts } from "../posted/posted-alerts.ts";
import type { AlertSettings } from "../prometheus-settings.ts";
import { AlertExchange, type AlertExchangeDeps } from "./alert-exchange.ts";
import { HandOver } from "./hand-over.ts";
import { withholdOutdated } from "./held-alerts.ts";
import { type LoadedRouting, RoutingFile } from "./routing-file.ts";
import { createNotificationFile, createPostedFile, type TableFile } from "./table-file.ts";

/** The dependencies of a {@link Notifier}. */
export interface NotifierDeps {
  readonly nodeId: string;
  readonly cluster: AlertCluster | undefined;
  readonly coordinator: AlertExchangeDeps["coordinator"];
  readonly notificationsFile: string | undefined;
  readonly postedFile?: string | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** How long an alert normally takes from its evaluation to the other brokers. */
const exchangeDelayMs = 3_000;
/** The limit on how long an alert that no broker reports still inhibits others. */
const holdMsMax = 300_000;
const queuedMax = 10_000;

/** Connects a broker's receivers with their configuration file, and with the alerts and notifications of the other brokers. */
export class Notifier {
  readonly receivers: Receivers;
  readonly exchange: AlertExchange;
  readonly posted: PostedAlerts;
  readonly handOver: HandOver;
  readonly #deps: NotifierDeps;
  readonly #routingFile: RoutingFile;
  readonly #files: TableFile[] = [];
  readonly #merged = new MergedAlerts();
  /** The alerts of all brokers' rules at the last {@link notify}. */
  #ofRules: readonly OutgoingAlert[] = [];
  #sendingSinceMs: number | undefined;
  #config: AlertSettings;
  #opening: Promise<void> | undefined;
  #state: "opening" | "open" | "sending" | "stopped" = "opening";
  #changed: () => void = () => {};

  constructor(config: AlertSettings, deps: NotifierDeps) {
    const { cluster, notificationsFile, postedFile, clock, logger } = deps;
    this.#deps = deps;
    this.#config = config;
    this.posted = new PostedAlerts(deps);
    this.handOver = new HandOver(clock);
    const senders = (): number =>
      [...(cluster?.state.members.values() ?? [])].filter(({ state }) => state === "active").length;
    this.receivers = new Receivers(config, { ...deps, senders });
    const log = this.receivers.notifications;
    if (notificationsFile !== undefined)
      this.#files.push(createNotificationFile(notificationsFile, log, logger));
    if (postedFile !== undefined) this.#files.push(createPostedFile(postedFile, this.posted.table, logger));
    this.#routingFile = new RoutingFile({
      clock,
      logger,
      config: () => this.#config,
      changed: () => this.#apply(),
    });
    this.exchange = new AlertExchange({
      ...deps,
      log,
      posted: this.posted.table,
      status: () => ({
        integrations: this.#isSending
          ? this.receivers.routing.integrations.map(({ integration }) => integration.name)
          : [],
        queued: this.receivers.queued.slice(0, queuedMax),
        configDigest: this.#state === "opening" ? "" : this.#digest,
      }),
      changed: () => this.#changed(),
      now: () => clock.now(),
    });
  }

  /** Human-readable problems with `alertmanager.yml`. */
  get problems(): readonly string[] {
    const { errors, loaded } = this.#routingFile;
    const ids = this.exchange.peers
      .filter(({ configDigest }) => configDigest !== "" && configDigest !== this.#digest)
      .map(({ nodeId }) => nodeId)
      .sort();
    const difference =
      `the Alertmanager file, its templates or the external labels on ${ids.join(", ")} differ from those on ${this.#deps.nodeId}, ` +
      "so notifications may be late or duplicated";
    return [...errors, ...(ids.length > 0 ? [difference] : []), ...(loaded?.warnings ?? [])];
  }

  /** Returns the alerts with a name that the rules of any broker have recently had. */
  reportedAlerts(name: string): readonly OutgoingAlert[] {
    return this.#merged.named(name);
  }

  /** Whether this broker will send no more notifications. */
  get hasEnded(): boolean {
    return this.#state === "stopped" || this.#deps.cluster?.hasDeparted === true;
  }

  /** The `alertmanager.yml` that is in force. */
  get file(): LoadedRouting | undefined {
    return this.#routingFile.loaded;
  }

  /** Returns the firing and recently resolved alerts of the whole cluster, posted and of rules. */
  alerts(nowMs: number): readonly OutgoingAlert[] {
    return this.posted.beside(this.#ofRules, this.receivers.routing.relabel, this.exchange.peers, nowMs);
  }

  /** Returns the firing alerts of the whole cluster with their routes. */
  firing(): RoutedAlert[] {
    return this.receivers.describe(this.alerts(this.#deps.clock.now()));
  }

  /** Sets the function that is called when notifications may have become due. */
  onChanged(listener: () => void): void {
    this.#changed = listener;
  }

  /** Reads the files, once however often it is called. It never rejects. */
  open(): Promise<void> {
    this.#opening ??= this.#open();
    return this.#opening;
  }

  /** Begins to take a share of the cluster's notifications. Call it after {@link open}. */
  start(): void {
    if (this.#state === "sending") return;
    this.#state = "sending";
    this.exchange.start();
  }

  configure(config: AlertSettings): void {
    this.#config = config;
    this.#apply();
    this.#routingFile.poll();
  }

  /** Reads `alertmanager.yml` now, and returns why it was rejected, if it was. */
  async reload(): Promise<string[]> {
    await this.#routingFile.read();
    return this.#routingFile.errors;
  }

  /** Offers this broker's alerts to the others, and starts to send the notifications that are due here. */
  notify(own: Omit<AlertSnapshot, "signal" | "standbyMs">): void {
    const { cluster } = this.#deps;
    const { nowMs } = own;
    this.exchange.publish(own.alerts);
    const log = this.receivers.notifications;
    const evaluated = withholdOutdated(own.alerts, log);
    this.#ofRules = cluster === undefined ? evaluated : withholdOutdated(this.#merge(own.alerts, nowMs), log);
    if (!this.#isSending) return;
    this.#sendingSinceMs = Math.min(this.#sendingSinceMs ?? nowMs, nowMs);
    const alerts = this.alerts(nowMs);
    this.receivers.notify(
      {
        ...own,
        alerts: alertsToForward(evaluated, alerts),
        standbyMs: (message) => this.#standbyMsOf(message, nowMs),
      },
      {
        alerts,
        ...(cluster && {
          sourceDelayMs: exchangeDelayMs,
          isPartial: this.exchange.peers.length < cluster.state.members.size - 1,
        }),
      },
    );
  }

  /** Hands over to the other brokers, aborts the notifications that are still in flight, and saves the log. */
  async stop(): Promise<void> {
    const successors = this.#isSending ? this.exchange.peers.map(({ nodeId }) => nodeId) : [];
    this.#state = "stopped";
    await this.handOver.run(successors, this.receivers.idle());
    await Promise.all([this.#opening, this.#routingFile.stop(), this.exchange.stop(), this.receivers.stop()]);
    await Promise.all(this.#files.map((file) => file.close()));
  }

  get #isSending(): boolean {
    return this.#state === "sending" && this.exchange.isSettled && this.#deps.cluster?.hasDeparted !== true;
  }

  get #digest(): string {
    return hash("sha256", `${this.#routingFile.loaded?.digest ?? ""}${externalLabelsOf(this.#config).key}`);
  }

  #merge(own: readonly OutgoingAlert[], nowMs: number): OutgoingAlert[] {
    // The hold covers a failover: the dead broker is detected, and another one restores its groups at its next evaluation.
    const holdMs = Math.min(
      2 * (defaultFailureDetectorOptions.downAfterMs + this.#config.everyMs),
      holdMsMax,
    );
    return this.#merged.merge(
      [...own, ...this.exchange.peers.flatMap(({ alerts }) => alerts)],
      nowMs,
      holdMs,
    );
  }

  #standbyMsOf(message: DueMessage, nowMs: number): number {
    const { nodeId, cluster } = this.#deps;
    const { peers } = this.exchange;
    if (cluster === undefined) return 0;
    // The other brokers still send this one's share until they learn that it has started.
    if (nowMs - this.#sendingSinceMs! < exchangeDelayMs) return Number.POSITIVE_INFINITY;
    return standbyMsOf(nodeId, peers, message);
  }

  async #open(): Promise<void> {
    await Promise.all([
      this.#routingFile.read(),
      ...this.#files.map((file) => file.open(this.#deps.clock.now())),
    ]);
    if (this.#state === "opening") this.#state = "open";
    this.#routingFile.poll();
  }

  #apply(): void {
    if (this.#state === "stopped") return;
    this.receivers.configure(this.#config, this.#routingFile.loaded);
    this.#changed();
  }
}

/** Returns the alerts for Alertmanagers. Posted alerts belong to no broker, so each one forwards them. */
function alertsToForward(
  evaluated: readonly OutgoingAlert[],
  all: readonly OutgoingAlert[],
): OutgoingAlert[] {
  const posted = all.filter((alert) => alert.posted?.isForwarded === false);
  if (posted.length === 0) return [...evaluated];
  const keys = new Set(posted.map(({ labels }) => labels.key));
  return [...evaluated.filter(({ labels }) => !keys.has(labels.key)), ...posted];
}
