import { type Alert, AlertFeed, alertUrl } from "@mon/alerts";
import { isWatchdog, type Relabel } from "@mon/alerts/internal/routing";
import { Backoff } from "@mon/base";
import { followedBy, relabeled } from "../outgoing-labels.ts";
import type { AlertmanagerEndpoint, AlertSettings } from "../prometheus-settings.ts";
import { callAlertmanager } from "./alertmanager-api.ts";
import { type AlertSnapshot, type Delivery, deliveredAlert, type Receiver, reasonOf } from "./receiver.ts";

/** As in Prometheus, firing alerts are resent every minute, and expire at the Alertmanager after four minutes. */
const repeatMs = 60_000;
export const validMs: number = 4 * repeatMs;
const alertsPerRequest = 1_000;
const timeoutMs = 10_000;
/** The bounds of the exponential backoff for retries. */
const retryMsMin = 1_000;
const retryMsMax = 60_000;

/** Sends alerts to an Alertmanager with version 2 of its API. The Alertmanager does its own silencing, grouping and routing. */
export class Alertmanager implements Receiver {
  readonly waiting = 0;
  readonly #url: string;
  #externalUrl = "";
  #relabel: Relabel = (labels) => labels;
  #auth: AlertSettings["alertmanagerAuth"];
  #endpoint: AlertmanagerEndpoint | undefined;
  readonly #feed = new AlertFeed(repeatMs);
  #retryAtMs = 0;
  readonly #backoff = new Backoff({ msMin: retryMsMin, msMax: retryMsMax });

  /** @param url - the base URL, without `/api/v2` */
  constructor(url: string) {
    this.#url = url;
  }

  configure({ externalUrl = "", alertmanagerAuth, prometheus }: AlertSettings, relabel: Relabel): void {
    this.#endpoint = prometheus?.alertmanagers.get(this.#url);
    // The routes behind a prometheus.yml were not written for mon's watchdog, so their catch-all receiver would get it forever.
    const withoutWatchdog: Relabel = (labels) => (isWatchdog(labels) ? undefined : relabel(labels));
    this.#relabel = this.#endpoint ? followedBy(withoutWatchdog, this.#endpoint.relabel) : relabel;
    this.#auth = alertmanagerAuth;
    this.#externalUrl = externalUrl;
  }

  /** Returns whether the Alertmanager has accepted the alert in its current state. */
  hasTold(alert: Alert): boolean {
    return this.#feed.hasTold(alert);
  }

  async notify({ alerts, nowMs, signal }: AlertSnapshot): Promise<readonly Delivery[]> {
    if (nowMs < this.#retryAtMs) return [];
    const due = this.#feed.due(
      alerts.filter(({ isUnready }) => !isUnready),
      nowMs,
    );
    const deliveries: Delivery[] = [];
    for (let start = 0; start < due.length; start += alertsPerRequest) {
      const part = due.slice(start, start + alertsPerRequest);
      const outgoing = part.flatMap((alert) => relabeled(alert, this.#relabel) ?? []);
      if (outgoing.length > 0) deliveries.push(await this.#attempt(outgoing, nowMs, signal));
      if (deliveries.at(-1)?.delivered === false) {
        this.#retryAtMs = nowMs + this.#backoff.next();
        break;
      }
      this.#feed.sent(part, nowMs);
      this.#backoff.reset();
    }
    return deliveries;
  }

  /** The alert is not repeated, so the Alertmanager resolves it after {@link validMs}. */
  sendTest(alert: Alert, signal: AbortSignal): Promise<Delivery> {
    return this.#attempt([alert], alert.activeAtMs, signal);
  }

  async #attempt(alerts: readonly Alert[], nowMs: number, signal: AbortSignal): Promise<Delivery> {
    const result = await this.#post(alerts, nowMs, signal).then(
      (answer) => ({ delivered: true, answer }),
      (error: unknown) => ({ delivered: false, answer: reasonOf(error) }),
    );
    return {
      ...result,
      atMs: nowMs,
      receiver: this.#url,
      summary: alerts.length === 1 ? "1 alert" : `${alerts.length} alerts`,
      partial: false,
      alerts: alerts.map(deliveredAlert),
      groupKey: "",
      test: false,
    };
  }

  async #post(alerts: readonly Alert[], nowMs: number, signal: AbortSignal): Promise<string> {
    const body = alerts.map(
      ({ labels, ruleLabels = labels, annotations, activeAtMs, resolvedAtMs, posted }) => ({
        labels: Object.fromEntries(labels),
        annotations: Object.fromEntries(annotations),
        startsAt: new Date(activeAtMs).toISOString(),
        endsAt: new Date(resolvedAtMs ?? nowMs + validMs).toISOString(),
        generatorURL: posted?.generatorUrl ?? alertUrl(this.#externalUrl, { labels: ruleLabels, activeAtMs }),
      }),
    );
    const { status } = await callAlertmanager(this.#url, {
      method: "POST",
      path: "alerts",
      body,
      auth: this.#auth,
      http: this.#endpoint?.http,
      timeoutMs: this.#endpoint?.timeoutMs ?? timeoutMs,
      signal,
    });
    return `HTTP ${status}`;
  }
}
