import { createHmac } from "node:crypto";
import { type WebhookMessage, webhookMessage } from "../../notify/webhook-message.ts";
import { WebhookTemplate } from "../../notify/webhook-template.ts";
import { TemplateError } from "../../template/template-error.ts";
import type { IntegrationKind } from "../config-entry.ts";
import { type JsonResponse, postJson, refusesContent, resultCodeOf, resultOf } from "../http-post.ts";
import { RefusalError, type SendMessage } from "../integration.ts";
import { readPayload } from "../payload.ts";
import type { HttpCredentials, IntegrationDeps } from "../transport.ts";

/** Alertmanager's webhooks: https://prometheus.io/docs/alerting/latest/configuration/#webhook_config */
export const webhook: IntegrationKind = {
  sendResolved: true,
  concurrency: 16,
  read(entry) {
    const { section } = entry;
    const url = section.string("url").includes("{{") ? entry.secret("url") : entry.secretUrl("url");
    const alertsMax = section.count("max_alerts");
    const timeoutMs = section.durationMs("timeout");
    const payload = readPayload(entry, "payload", true);
    return async (whole) => {
      const truncatedAlerts = alertsMax === 0 ? 0 : Math.max(0, whole.message.alerts.length - alertsMax);
      const attempt = truncatedAlerts === 0 ? whole : whole.limitedTo(alertsMax);
      const body = payload(attempt.render) ?? { ...attempt.message, truncatedAlerts };
      // As in Alertmanager, only the status counts: an adapter may use any result code for success.
      return resultOf(await attempt.request(await attempt.secretUrl(url), body, { timeoutMs }));
    };
  },
};

/** The keys under `alerts.webhook`. */
export interface WebhookSettings extends HttpCredentials {
  readonly url: string;
  readonly secret?: string | undefined;
  readonly bodyFile?: string | undefined;
}

/** Creates the webhook of mon's own configuration, which can sign its requests and take its body from a template file. */
export function createWebhook(
  settings: WebhookSettings,
  { transport, externalUrl }: IntegrationDeps,
): SendMessage {
  const { secret, bodyFile } = settings;
  const url = new URL(settings.url);
  return async (notification, signal) => {
    const message = webhookMessage(notification, externalUrl);
    // The file is read for each message, so that edits to the template take effect at once.
    const body =
      bodyFile === undefined
        ? JSON.stringify(message)
        : rendered(new WebhookTemplate(await transport.readText(bodyFile)), message, transport.now());
    const headers = secret === undefined ? {} : signed(secret, body, transport.now());
    const secrets = [secret, headers["x-mon-signature"]];
    const response = await postJson(
      transport,
      { url, body, headers, credentials: settings, secrets },
      signal,
    );
    const { ok, status, answer } = response;
    if (status === 401) throw new RefusalError(`${answer}; check the credentials in alerts.webhook`);
    if (!ok || hasErrorCode(response, url))
      throw new RefusalError(answer, { isAboutContent: refusesContent(status) });
    return { answer };
  };
}

function rendered(template: WebhookTemplate, message: WebhookMessage, nowMs: number): string {
  try {
    return template.render(message, nowMs);
  } catch (error) {
    throw error instanceof TemplateError ? new RefusalError(error.message, { isAboutContent: true }) : error;
  }
}

/** DingTalk and WeCom refuse with HTTP 200 and `errcode`. Feishu does so with `code`, which other receivers use for success. */
function hasErrorCode({ json }: JsonResponse, { pathname }: URL): boolean {
  return (resultCodeOf(pathname.startsWith("/open-apis/bot/v2/hook/") ? json.code : json.errcode) ?? 0) !== 0;
}

function signed(secret: string, body: string, nowMs: number): Record<string, string> {
  const signature = createHmac("sha256", secret).update(`${nowMs}.${body}`).digest("hex");
  return { "x-mon-timestamp": String(nowMs), "x-mon-signature": signature };
}
