import { createHmac } from "node:crypto";
import { readFile } from "node:fs/promises";
import { WebhookTemplate, webhookMessage } from "@mon/alerts";
import { RefusalError, type SendMessage } from "@mon/alerts/internal/receivers";
import type { AlertsConfig } from "@mon/config";
import { textOf } from "@mon/config-file/text";
import { postJson, resultCodeOf } from "./http-post.ts";

/** Posts messages to a URL, with Alertmanager's body or that of a template. */
export function createWebhook(
  url: string,
  { secret, bodyFile, username, password, bearerToken }: AlertsConfig["webhook"],
  externalUrl: string,
): SendMessage {
  const target = new URL(url);
  const credentials = { username, password, bearerToken };
  // DingTalk and WeCom refuse with HTTP 200 and `errcode`. Feishu does so with `code`, which other receivers use for success.
  const codeField = target.pathname.startsWith("/open-apis/bot/v2/hook/") ? "code" : "errcode";
  return async (notification, signal) => {
    const message = webhookMessage(notification, externalUrl);
    // The file is read for each message, so that edits to the template take effect at once.
    const body =
      bodyFile === undefined
        ? JSON.stringify(message)
        : new WebhookTemplate(textOf(await readFile(bodyFile))).render(message, Date.now());
    const headers = secret === undefined ? {} : signed(secret, body);
    const secrets = [secret, headers["x-mon-signature"]];
    const { ok, status, json, answer } = await postJson(
      { url: target, body, headers, credentials, secrets },
      signal,
    );
    if (status === 401) throw new RefusalError(`${answer}; check the credentials in alerts.webhook`);
    if (!ok || (resultCodeOf(json[codeField]) ?? 0) !== 0) throw new RefusalError(answer);
    return { answer };
  };
}

function signed(secret: string, body: string): Record<string, string> {
  const timestamp = String(Date.now());
  const signature = createHmac("sha256", secret).update(`${timestamp}.${body}`).digest("hex");
  return { "x-mon-timestamp": timestamp, "x-mon-signature": signature };
}
