import { alertUrl, notificationText } from "@mon/alerts";
import type { Integration, RateLimit, SendMessage } from "@mon/alerts/internal/receivers";
import type { Clock } from "@mon/base";
import type { AlertsConfig } from "@mon/config";
import type { Logger } from "@mon/runtime";
import { chatServices, createChat } from "./chat/chat.ts";
import { createEmail } from "./email.ts";
import { createWebhook } from "./webhook.ts";

const loggedAlertsMax = 20;

/** Creates the integrations that the keys under `alerts` configure. */
export function settingsIntegrations(
  config: AlertsConfig,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
): Integration[] {
  const { webhook, email, externalUrl = "" } = config;
  const integrations: Integration[] = [];
  const add = (name: string, send: SendMessage, rateLimits: readonly RateLimit[] = []): void =>
    void integrations.push({ name, sendResolved: true, rateLimits, send });
  if (webhook.url !== undefined) add("webhook", createWebhook(webhook.url, webhook, externalUrl));
  for (const service of chatServices) {
    const bot = config[service.name];
    if (bot?.url !== undefined)
      add(
        service.name,
        createChat(service, { ...bot, url: bot.url }, externalUrl, () => clock.now()),
        service.rateLimits,
      );
  }
  if (email.server !== undefined) add("e-mail", createEmail(email, email.server, externalUrl));
  if (config.log) add("log", createLog(logger, externalUrl));
  return integrations;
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
