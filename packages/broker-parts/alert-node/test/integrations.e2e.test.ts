import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Alert } from "@mon/alerts";
import { expect, it } from "vitest";
import { hasAlertmanager, startAlertmanager } from "../../../../tools/harness/alertmanager.ts";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { loadIntegrations, sendGroup } from "./support/file-integrations.ts";
import { type MailServer, startMailServer } from "./support/mail-server.ts";
import { firing, type MockService, resolved, startMockService } from "./support/test-receivers.ts";

/** The default templates have another wording in each program, so both get these. */
const templates = Object.entries({
  __alertmanager: "monitor",
  __alertmanagerURL: "http://127.0.0.1/{{ .Receiver | urlquery }}",
  __subject: "{{ .Status }} {{ .GroupLabels.alertname }}",
  __text_alert_list:
    "{{ range . }}*{{ .Labels.instance }}* {{ .Annotations.summary }} {{ .StartsAt }}; {{ end }}",
  "slack.default.fallback": "{{ len .Alerts }}",
}).map(([name, body]) => `{{ define "${name}" }}${body}{{ end }}`);
const list = '{{ template "__text_alert_list" .Alerts }}';
const team = "{{ .CommonLabels.team }}";
/** Every service takes this response as a success. */
const success = {
  headers: { "content-type": "application/json" },
  body: JSON.stringify({
    ok: true,
    errcode: 0,
    access_token: "token",
    result: { message_id: 1, chat: { id: 1 } },
  }),
};

/** Pushover and PagerDuty's `service_key` are left out, because Alertmanager has fixed URLs for them. Version 0.25 lacks Teams. */
function fileFor({ origin }: MockService, { port }: MailServer, templateFile: string): object {
  const global = {
    http_config: { basic_auth: { username: "ann", password: "password" } },
    smtp_smarthost: `127.0.0.1:${port}`,
    smtp_from: "Monitor <mon@example.org>",
    smtp_auth_username: "ann",
    smtp_auth_password: "password",
    smtp_require_tls: false,
    slack_api_url: `${origin}/slack`,
    pagerduty_url: `${origin}/pagerduty`,
    opsgenie_api_url: `${origin}/opsgenie`,
    telegram_api_url: `${origin}/telegram`,
    wechat_api_url: `${origin}/wechat`,
    victorops_api_url: origin,
    webex_api_url: origin,
  };
  const receiver = {
    name: "team.db",
    webhook_configs: [
      { url: `${origin}/all` },
      { url: `${origin}/first`, max_alerts: 1, http_config: { bearer_token: "token" } },
    ],
    email_configs: [
      {
        to: `${team}@example.org, Bob <bob@example.org>`,
        html: `<p>${list}</p>`,
        text: list,
        headers: { "x-team": team, Cc: "cc@example.org" },
      },
    ],
    slack_configs: [
      {},
      {
        api_url: `${origin}/slack-full`,
        send_resolved: true,
        channel: `#${team}`,
        text: `<!here> ${list}`,
        pretext: team,
        footer: team,
        icon_emoji: ":fire:",
        image_url: "http://127.0.0.1/a.png",
        link_names: true,
        short_fields: true,
        mrkdwn_in: ["text"],
        fields: [
          { title: "a", value: team },
          { title: "b", value: "{{ .CommonLabels.nosuch }}", short: false },
        ],
        actions: [
          { type: "button", text: "a", url: "http://127.0.0.1/", name: "unused" },
          { type: "button", text: "b", name: team, value: "c", confirm: { text: team } },
        ],
      },
    ],
    pagerduty_configs: [
      {
        routing_key: `key-${team}`,
        description: "ü".repeat(2_000),
        class: team,
        details: { team },
        links: [{ href: "http://127.0.0.1/" }, { text: "unused" }],
        images: [{ src: team }],
      },
    ],
    opsgenie_configs: [
      {
        api_key: "key",
        description: list,
        tags: `a,,${team}`,
        priority: "P1",
        details: { a: team },
        update_alerts: true,
        responders: [
          { type: "teams", name: `a,${team}` },
          { type: "user", username: "ann" },
        ],
      },
    ],
    telegram_configs: [
      { bot_token: "1:key", chat_id: -100, message: `<b>${list}</b>`, disable_notifications: true },
    ],
    discord_configs: [{ webhook_url: `${origin}/discord?wait=true`, message: list }],
    wechat_configs: [{ corp_id: "corp", api_secret: "key", agent_id: "1", to_party: team, message: list }],
  };
  const route = { receiver: receiver.name, group_by: ["alertname"], group_wait: "1s", group_interval: "1s" };
  return { global, route, templates: [templateFile], receivers: [receiver] };
}

/** Alertmanager has added these fields since version 0.25. */
const newerFields = ["notification_reason", "routeLabels"];

function requestsOf({ requests }: MockService): object[] {
  // The programs have different addresses, and Alertmanager sends WeChat an empty message of the unused type.
  const ignored = ["externalURL", "markdown", ...newerFields];
  const comparable = (key: string, value: unknown): unknown => (ignored.includes(key) ? undefined : value);
  return requests
    .map(({ url, headers, body }) => ({
      path: url.pathname + url.search,
      authorization: headers.authorization,
      type: headers["content-type"],
      body: body && JSON.parse(body, comparable),
    }))
    .sort((a, b) => a.path.localeCompare(b.path));
}

function mailOf({ messages, recipients, logins }: MailServer): object {
  const contents = messages.map((message) => ({
    headers: message.match(/^(?:From|To|Cc|Subject|X-Team): .*/gm)?.sort(),
    parts: Array.from(
      message.replaceAll("=\n", "").matchAll(/Content-Type: (text\/\w+).*?\n\n(.*?)\n--/gs),
      ([, type, body]) => [type, body!.replaceAll("=20", " ")],
    ),
  }));
  return { contents, recipients, logins };
}

async function post(url: string, alerts: readonly Alert[]): Promise<void> {
  const body = alerts.map(({ labels, annotations, activeAtMs, resolvedAtMs }) => ({
    labels: Object.fromEntries(labels),
    annotations: Object.fromEntries(annotations),
    startsAt: new Date(activeAtMs),
    endsAt: resolvedAtMs && new Date(resolvedAtMs),
  }));
  const response = await fetch(`${url}/api/v2/alerts`, {
    method: "POST",
    headers: success.headers,
    body: JSON.stringify(body),
  });
  expect(response.status).toBe(200);
}

it.runIf(hasAlertmanager)(
  "the integrations send what Alertmanager sends when a group fires and resolves",
  async () => {
    await using temp = await TempDirectory.create();
    const templateFile = join(temp.path, "own.tmpl");
    await writeFile(templateFile, templates.join("\n"));
    using ours = Object.assign(await startMockService(""), { response: success });
    using theirs = Object.assign(await startMockService(""), { response: success });
    using ourMail = await startMailServer();
    using theirMail = await startMailServer();
    await using alertmanager = await startAlertmanager(fileFor(theirs, theirMail, templateFile));
    const { integrations } = await loadIntegrations(fileFor(ours, ourMail, templateFile));
    // Alertmanager would send an old alert at once, before it has the second one.
    const activeAtMs = Date.now();
    const fired = ["db-7", "db-8"].map((instance) => ({
      ...firing({ instance, team: "db" }, `it's "down"`),
      activeAtMs,
      firedAtMs: activeAtMs,
    }));
    for (const alerts of [
      fired,
      fired.map((alert) => ({ ...resolved(alert), resolvedAtMs: activeAtMs + 1 })),
    ]) {
      await post(alertmanager.url, alerts);
      for (const integration of integrations)
        if (alerts === fired || integration.sendResolved) await sendGroup(integration, alerts);
      await expect
        .poll(() => theirs.requests.length + theirMail.messages.length, { timeout: 20_000 })
        .toBeGreaterThan(ours.requests.length);
    }
    expect(requestsOf(ours)).toEqual(requestsOf(theirs));
    expect(mailOf(ourMail)).toEqual(mailOf(theirMail));
    expect(ours.requests).toHaveLength(19);
    expect(mailOf(ourMail)).toHaveProperty("contents.0.parts.1.1", expect.stringContaining("it&#39;s"));
  },
);
