import { hash } from "node:crypto";
import type { HttpClientConfig, Secret } from "@mon/config-file/internal";
import { alertmanagerMessage, type WebhookMessage } from "../notify/webhook-message.ts";
import { parseNotificationTemplate } from "../template/alertmanager-functions.ts";
import { type JsonRequest, type JsonResponse, postJson } from "./http-post.ts";
import { type GroupNotification, RefusalError } from "./integration.ts";
import type { NotificationTemplates, Render } from "./notification-templates.ts";
import { renderRouteLabels } from "./route-labels.ts";
import type { IntegrationDeps, Transport } from "./transport.ts";

/** The bounds of the wait for a response. The lower one also limits the time to connect, after which another broker should try. */
const timeoutMsMin = 30_000;
const timeoutMsMax = 600_000;

/** What the attempts of one integration share. */
export interface AttemptDeps extends IntegrationDeps {
  readonly templates: NotificationTemplates;
  readonly http: HttpClientConfig;
  /** The path of the integration's entry, for errors. */
  readonly field: string;
}

/** One attempt to send a notification through an integration of alertmanager.yml. Responses are cleared of the secrets that it has read. */
export class Attempt {
  readonly message: WebhookMessage;
  readonly render: Render;
  readonly transport: Transport;
  readonly signal: AbortSignal;
  readonly #notification: GroupNotification;
  readonly #deps: AttemptDeps;
  readonly #secrets: string[] = [];

  constructor(notification: GroupNotification, signal: AbortSignal, deps: AttemptDeps) {
    // Templates append paths to `.ExternalURL`.
    const externalURL = deps.externalUrl.replace(/\/+$/, "");
    const message = { ...alertmanagerMessage(notification, deps.externalUrl), externalURL };
    const { templates } = deps;
    const nowMs = deps.transport.now();
    const routeLabels = renderRouteLabels(notification.routeLabels, message, { templates, nowMs });
    this.message = { ...message, routeLabels };
    this.render = templates.rendererFor(this.message, nowMs);
    this.transport = deps.transport;
    this.signal = signal;
    this.#notification = notification;
    this.#deps = deps;
  }

  get isFiring(): boolean {
    return this.message.status === "firing";
  }

  /** As in Alertmanager, a receiver has until the group's next flush to respond. Giving up earlier would send the message twice. */
  get timeoutMs(): number {
    return Math.min(Math.max(this.#notification.groupIntervalMs ?? 0, timeoutMsMin), timeoutMsMax);
  }

  /** Identifies the group's incident. It is Alertmanager's, so mon can resolve an incident that Alertmanager opened. */
  get incidentKey(): string {
    return hash("sha256", this.message.groupKey);
  }

  /** Returns an attempt with only the first alerts of the group. */
  limitedTo(alertsMax: number): Attempt {
    const alerts = this.#notification.alerts.slice(0, alertsMax);
    return new Attempt({ ...this.#notification, alerts }, this.signal, this.#deps);
  }

  /** Reads a key, a token or a URL. It may be a template, which selects the value by a label. */
  async secret(secret: Secret): Promise<string> {
    const { field } = this.#deps;
    const text = await this.transport.readSecret(secret);
    let value: string;
    try {
      value = (
        text.includes("{{") ? this.render({ field, ...parseNotificationTemplate(text) }) : text
      ).trim();
    } catch {
      // The template's error may quote the secret.
      throw new RefusalError(`${field}: the template in a key or URL is invalid`, { isRetryable: false });
    }
    if (value === "")
      throw new RefusalError(`${field}: ${"file" in secret ? secret.file : "a key or URL"} is empty`);
    this.#secrets.push(value, encodeURIComponent(value.toWellFormed()));
    return value;
  }

  async secretUrl(secret: Secret): Promise<URL> {
    const url = URL.parse(await this.secret(secret));
    if (url !== null && /^https?:$/.test(url.protocol)) return url;
    const source = "file" in secret ? ` in ${secret.file}` : "";
    throw new RefusalError(`${this.#deps.field}: the URL${source} must start with http:// or https://`);
  }

  /** Sends a request with the integration's `http_config`. A `payload` is sent as JSON. */
  request(
    url: URL,
    payload: unknown,
    options: Omit<JsonRequest, "url" | "secrets" | "http"> = {},
  ): Promise<JsonResponse> {
    const { body = JSON.stringify(payload), timeoutMs = this.timeoutMs } = options;
    return postJson(
      this.transport,
      {
        ...options,
        url,
        body,
        timeoutMs,
        sendTimeoutMs: timeoutMsMin,
        acceptsCutBody: true,
        http: this.#deps.http,
        secrets: this.#secrets,
      },
      this.signal,
    );
  }
}
