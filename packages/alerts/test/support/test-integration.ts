import { ConfigSection } from "@mon/config-file/internal";
import { Labels } from "@mon/promql";
import type { Alert } from "../../src/index.ts";
import { alertmanagerMessage } from "../../src/notify/webhook-message.ts";
import type { GroupNotification, Integration, SendResult } from "../../src/receivers/integration.ts";
import type { Markup } from "../../src/receivers/markup.ts";
import { NotificationTemplates } from "../../src/receivers/notification-templates.ts";
import { readReceivers } from "../../src/receivers/read-receivers.ts";
import type { HttpRequest, Mail, SmtpServer, Transport } from "../../src/receivers/transport.ts";
import { parseNotificationTemplate } from "../../src/template/alertmanager-functions.ts";

/** The address of every service in these tests. Nothing connects to it. */
export const origin = "http://127.0.0.1:9";

/** Returns a notification with one alert for each value of the label `v`. */
export function notificationOf(
  values: readonly string[],
  status: "firing" | "resolved" = "firing",
): GroupNotification {
  const alerts = values.map(
    (v): Alert => ({
      labels: Labels.from(Object.entries({ alertname: "Down", v })),
      annotations: new Map([["summary", `${v} is down`]]),
      state: status,
      value: 0,
      activeAtMs: 0,
      firedAtMs: 60_000,
      keepFiringSinceMs: undefined,
      resolvedAtMs: status === "resolved" ? 120_000 : undefined,
      notifiedAtMs: undefined,
    }),
  );
  return {
    receiver: "db",
    groupKey: '{}:{alertname="Down"}',
    groupLabels: Labels.from([["alertname", "Down"]]),
    status,
    alerts,
  };
}

/** Renders a template in which `$v` is the value of a label. */
export function renderWith(
  text: string,
  v: string,
  markup?: Markup,
  templates: NotificationTemplates = new NotificationTemplates(),
): string {
  const render = templates.rendererFor(alertmanagerMessage(notificationOf([v]), origin), 0);
  return render(
    { field: "text", ...parseNotificationTemplate(`{{ $v := .CommonLabels.v }}${text}`) },
    markup,
  );
}

/** An integration whose transport only records what it sends. */
export class TestIntegration {
  readonly requests: HttpRequest[] = [];
  readonly mails: { server: SmtpServer; mail: Mail }[] = [];
  /** The next responses. After them, every request succeeds. */
  readonly responses: [status: number, body: unknown][] = [];
  nowMs = 0;
  readonly #integration: Integration;

  constructor(kind: string, entry: object, defaults: object = {}) {
    const urls = ["opsgenie_api_url", "pagerduty_url", "slack_app_url", "telegram_api_url", "wechat_api_url"];
    const global = { ...Object.fromEntries(urls.map((name) => [name, origin])), ...defaults };
    const file = JSON.stringify({ global, receivers: [{ name: "db", [`${kind}_configs`]: [entry] }] });
    const transport: Transport = {
      request: async (request) => {
        this.requests.push(request);
        const [status, body] = this.responses.shift() ?? [
          200,
          { ok: true, status: 1, errcode: 0, access_token: `token-${this.requests.length}` },
        ];
        return {
          status,
          ok: status < 300,
          headers: {},
          text: typeof body === "string" ? body : JSON.stringify(body),
          answer: `HTTP ${status}`,
        };
      },
      sendMail: async (server, mail) => {
        this.mails.push({ server, mail });
        return { response: "250 ok", rejected: [] };
      },
      readSecret: async (secret) => ("text" in secret ? secret.text : await transport.readText(secret.file)),
      readText: async (name) => `content of ${name}`,
      now: () => this.nowMs,
    };
    const [config] = readReceivers(ConfigSection.parse(file)).receivers[0]!.integrations;
    this.#integration = config!.create(new NotificationTemplates(), { transport, externalUrl: origin });
  }

  /** The body of the last request. */
  get body(): string {
    return this.requests.at(-1)!.body!;
  }

  send(
    values: readonly string[] = ["db-7"],
    status?: "resolved",
    fields: Partial<GroupNotification> = {},
  ): Promise<SendResult> {
    return this.#integration.send(
      { ...notificationOf(values, status), ...fields },
      new AbortController().signal,
    );
  }
}
