import { readFile } from "node:fs/promises";
import { basename } from "node:path";
import {
  alertUrl,
  chatServices,
  createChat,
  createWebhook,
  type Integration,
  NotificationTemplates,
  notificationText,
  type RateLimit,
  type ReceiversConfig,
  type SendMessage,
  type Transport,
  undefinedTemplates,
} from "@mon/alerts/internal";
import type { Clock } from "@mon/base/internal";
import { InvalidInputError } from "@mon/base/internal";
import type { AlertsConfig } from "@mon/config";
import { textOf } from "@mon/config-file/internal";
import { secretText } from "@mon/http-client/internal";
import type { Logger } from "@mon/runtime";
import { filesOfPattern } from "../rule-files.ts";
import { createEmail } from "./email.ts";
import { sendRequest } from "./http-client.ts";
import { sendMail } from "./smtp-client.ts";

const loggedAlertsMax = 20;

/** Creates the integrations that the keys under `alerts` configure. */
export function settingsIntegrations(
  config: AlertsConfig,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
): Integration[] {
  const { webhook, email, externalUrl = "" } = config;
  const deps = { transport: transportOf(clock), externalUrl };
  const integrations: Integration[] = [];
  const add = (name: string, send: SendMessage, rateLimits: readonly RateLimit[] = []): void =>
    void integrations.push({ name, sendResolved: true, rateLimits, send });
  if (webhook.url !== undefined) add("webhook", createWebhook({ ...webhook, url: webhook.url }, deps));
  for (const service of chatServices) {
    const bot = config[service.name];
    if (bot?.url !== undefined)
      add(service.name, createChat(service, { ...bot, url: bot.url }, deps), service.rateLimits);
  }
  if (email.server !== undefined) add("e-mail", createEmail(email, email.server, deps));
  if (config.log) add("log", createLog(logger, externalUrl));
  return integrations;
}

/**
 * Reads the template files of an alertmanager.yml, and creates the integrations of its receivers.
 *
 * @returns the integrations by receiver, and a warning for each template that a field calls and no file defines
 * @throws {RangeError} if a template file is invalid or unreadable
 */
export async function loadReceivers(
  config: ReceiversConfig,
  { clock, externalUrl }: { readonly clock: Clock; readonly externalUrl: string },
): Promise<{ receivers: Map<string, Integration[]>; warnings: string[] }> {
  const deps = { transport: transportOf(clock), externalUrl };
  const templates = new NotificationTemplates();
  for (const file of (await Promise.all(config.templateFiles.map(filesOfPattern))).flat()) {
    try {
      templates.add(basename(file), await deps.transport.readText(file));
    } catch (cause) {
      const { code, message } = cause as NodeJS.ErrnoException;
      if (code !== "ENOENT" && code !== "EISDIR")
        throw new InvalidInputError(`templates: ${file}: ${message}`);
    }
  }
  const receivers = new Map(
    config.receivers.map(({ name, integrations }) => [
      name,
      integrations.map((each) => each.create(templates, deps)),
    ]),
  );
  return {
    receivers,
    warnings: undefinedTemplates(config, templates).map(({ field, message }) => `${field}: ${message}`),
  };
}

function transportOf(clock: Clock): Transport {
  return {
    request: sendRequest,
    sendMail,
    readSecret: secretText,
    readText: async (file) => textOf(await readFile(file)),
    now: () => clock.now(),
  };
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
