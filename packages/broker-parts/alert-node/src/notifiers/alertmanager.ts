import type { Alert } from "@mon/alerts";
import { AlertFeed, alertUrl, isWatchdog, type Relabel } from "@mon/alerts/internal";
import { Backoff } from "@mon/base/internal";
import { followedBy, relabeled } from "../outgoing-labels.ts";
import type { AlertmanagerEndpoint, AlertSettings } from "../prometheus-settings.ts";
import { callAlertmanager } from "./alertmanager-api.ts";
import { type AlertSnapshot, type Delivery, deliveredAlert, type Receiver, reasonOf } from "./receiver.ts";
import { outcomeOf, RefusedAlerts, type SendOutcome } from "./refused-alerts.ts";

/** As in Prometheus, firing alerts are resent every minute, and expire at the Alertmanager after four minutes. */
const repeatMs = 60_000;
export const validMs: number = 4 * repeatMs;
const alertsPerRequest = 1_000;
const timeoutMs = 10_000;
/** The bounds of the exponential backoff for retries. */
const retryMsMin = 1_000;
const retryMsMax = 60_000;
/** The pause between two searches for refused alerts. It limits the requests to a server that refuses everything. */
const searchPauseMs = 3_000;
const refusedKey = "refused";

interface Attempt {
  readonly delivery: Delivery;
  readonly outcome: SendOutcome;
}

/** Sends alerts to an Alertmanager with version 2 of its API. The Alertmanager does its own silencing, grouping and routing. */
export class Alertmanager implements Receiver {
  readonly waiting = 0;
  readonly #url: string;
  #externalUrl = "";
  #relabel: Relabel = (labels) => labels;
  #auth: AlertSettings["alertmanagerAuth"];
  #endpoint: AlertmanagerEndpoint | undefined;
  readonly #feed = new AlertFeed(repeatMs);
  readonly #refused = new RefusedAlerts();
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
    // Refused alerts are tried again in requests of their own, and as often as the others are repeated.
    const others = due.filter((alert) => this.#refused.refusedAtMs(alert) === undefined);
    const retried = due.filter(
      (alert) => Math.abs(nowMs - (this.#refused.refusedAtMs(alert) ?? nowMs)) >= repeatMs,
    );
    const attempts: Attempt[] = [];
    const send = async (part: readonly Alert[]): Promise<SendOutcome> => {
      const outgoing = part.flatMap((alert) => relabeled(alert, this.#relabel) ?? []);
      if (outgoing.length === 0) return "accepted";
      attempts.push(await this.#attempt(outgoing, nowMs, signal));
      return attempts.at(-1)!.outcome;
    };
    for (const part of [...requestsOf(others), ...requestsOf(retried)]) {
      const outcome = await send(part);
      const { accepted, refused } =
        outcome === "refused"
          ? await this.#refused.separate(part, send, nowMs)
          : { accepted: outcome === "accepted" ? part : [], refused: [] };
      this.#feed.sent(accepted, nowMs);
      this.#refused.accepted(accepted);
      if (attempts.at(-1)?.outcome === "failed") {
        this.#retryAtMs = nowMs + this.#backoff.next();
        break;
      }
      this.#backoff.reset();
      if (accepted.length + refused.length < part.length) this.#retryAtMs = nowMs + searchPauseMs;
    }
    return attempts.map(({ delivery }) => delivery);
  }

  /** The alert is not repeated, so the Alertmanager resolves it after {@link validMs}. */
  async sendTest(alert: Alert, signal: AbortSignal): Promise<Delivery> {
    return (await this.#attempt([alert], alert.activeAtMs, signal)).delivery;
  }

  async #attempt(alerts: readonly Alert[], nowMs: number, signal: AbortSignal): Promise<Attempt> {
    const { outcome, answer } = await this.#post(alerts, nowMs, signal).then(
      (answer) => ({ outcome: "accepted" as const, answer }),
      (error: unknown) => ({ outcome: outcomeOf(error), answer: reasonOf(error) }),
    );
    const isSingle = alerts.length === 1;
    const concernsRefused =
      (isSingle && outcome === "refused") || this.#refused.refusedAtMs(alerts[0]!) !== undefined;
    const delivery = {
      delivered: outcome === "accepted",
      answer,
      atMs: nowMs,
      receiver: this.#url,
      summary: isSingle ? "1 alert" : `${alerts.length} alerts`,
      partial: false,
      alerts: alerts.map(deliveredAlert),
      // The status shows a refusal until that alert is accepted or gone, whatever becomes of the others.
      groupKey: concernsRefused ? refusedKey : "",
      test: false,
    };
    return { delivery, outcome };
  }

  async #post(alerts: readonly Alert[], nowMs: number, signal: AbortSignal): Promise<string> {
    const body = alerts.map(
      ({ labels, ruleLabels = labels, annotations, activeAtMs, resolvedAtMs, posted }) => ({
        labels: Object.fromEntries(labels),
        annotations: Object.fromEntries(annotations),
        startsAt: new Date(activeAtMs).toISOString(),
        endsAt: new Date(resolvedAtMs ?? nowMs + validMs).toISOString(),
        generatorURL: posted
          ? validLink(posted.generatorUrl)
          : alertUrl(this.#externalUrl, { labels: ruleLabels, activeAtMs }),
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

function requestsOf(alerts: readonly Alert[]): Alert[][] {
  return Array.from({ length: Math.ceil(alerts.length / alertsPerRequest) }, (_, i) =>
    alerts.slice(i * alertsPerRequest, (i + 1) * alertsPerRequest),
  );
}

/** Alertmanager refuses a whole request if one link is neither an absolute URL nor a path, so such a link is left out. */
function validLink(link: string): string {
  return link.startsWith("/") || URL.canParse(link) ? link : "";
}
