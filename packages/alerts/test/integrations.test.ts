import { Labels } from "@mon/promql";
import { describe, expect, it } from "vitest";
import { applyPost } from "../src/posted/posted-alert.ts";
import { notificationOf, origin, TestIntegration } from "./support/test-integration.ts";
import { receiversOf, routingOf } from "./support/test-router.ts";

const entries = {
  webhook: { url: origin },
  slack: { api_url: origin },
  pagerduty: { routing_key: "key" },
  opsgenie: { api_key: "key" },
  telegram: { bot_token: "1:key", chat_id: -1 },
  discord: { webhook_url: origin },
  pushover: { api_url: origin, token: "app", user_key: "user" },
  wechat: { corp_id: "corp", api_secret: "key" },
  msteams: { webhook_url: origin },
  msteamsv2: { webhook_url: origin },
};
type Kind = keyof typeof entries;
const create = (kind: Kind, fields: object = {}): TestIntegration =>
  new TestIntegration(kind, { ...entries[kind], ...fields });
const label = "{{ .CommonLabels.v }}";

describe.each(Object.keys(entries) as Kind[])("%s", (kind) => {
  it("names the alert with the default templates", async () => {
    const test = create(kind);
    await test.send();
    expect(test.body).toContain("db-7");
  });

  it.each([
    [400, kind === "telegram" || kind === "wechat"],
    [429, true],
    [503, true],
  ])("reports whether HTTP %d is retryable", async (status, isRetryable) => {
    const test = create(kind);
    await test.send();
    test.responses.push([status, {}]);
    await expect(test.send()).rejects.toMatchObject({ isRetryable });
  });
});

it.each<Kind>(["slack", "telegram", "discord", "wechat", "msteams", "msteamsv2"])(
  "%s escapes a mention in a label",
  async (kind) => {
    const test = create(kind);
    await test.send(["<@U1>"]);
    expect(test.body).toContain("U1");
    expect(test.body).not.toContain("<@");
  },
);

it.each<Kind>(["slack", "telegram", "discord", "msteams", "msteamsv2"])(
  "%s escapes the mentions in all that the sender of a posted alert chooses",
  async (kind) => {
    const text = "!channel|a>) <!channel> <@U1> @everyone http://h/<!here>,@here *.gz";
    const content = {
      labels: Labels.from([
        ["alertname", text],
        [text, text],
      ]),
      annotations: new Map([[text, text]]),
    };
    const post = {
      ...content,
      generatorUrl: text,
      startsAtMs: 0,
      endsAtMs: 1,
      isTimeout: false,
      isForwarded: false,
    };
    const alert = { ...notificationOf(["a"]).alerts[0]!, ...content, posted: applyPost(undefined, post, 0) };
    const links = '{{ range .Alerts }}<{{ .GeneratorURL }}|source>{{ end }} {{ template "mon.body" . }}';
    const test = create(kind, kind === "slack" ? { text: links } : {});
    await test.send([], undefined, { alerts: [alert] });
    expect(test.body).toContain("*.gz");
    expect(test.body).not.toMatch(/<[!@]|@(?:everyone|here)/);
  },
);

it.each<[Kind, number, unknown, object]>([
  ["slack", 200, { ok: false, error: "invalid_auth" }, { isRetryable: false }],
  ["slack", 200, "<html>", { isRetryable: false }],
  ["slack", 200, "", { isRetryable: false }],
  ["slack", 200, {}, { isRetryable: false }],
  ["telegram", 200, "a proxy's page", { isRetryable: true }],
  ["telegram", 429, { parameters: { retry_after: 7 } }, { pauseMs: 7_000 }],
  ["discord", 429, { retry_after: 1.5 }, { pauseMs: 1_500 }],
  ["pushover", 200, { status: 0 }, { isRetryable: false }],
  ["pushover", 200, "a proxy's page", { isRetryable: false }],
  ["pushover", 429, { status: 0 }, { pauseMs: 600_000 }],
  ["pushover", 500, {}, { pauseMs: 5_000 }],
  ["pagerduty", 429, {}, { pauseMs: 30_000 }],
  ["wechat", 200, { errcode: 45_009 }, { pauseMs: 60_000 }],
  ["wechat", 200, { errcode: 81_013 }, { isRetryable: false }],
  ["msteams", 200, "Microsoft Teams endpoint returned HTTP error 429", { isRetryable: true }],
])("%s reads the error in HTTP %d %j", async (kind, status, body, error) => {
  const test = create(kind);
  await test.send();
  test.responses.push([status, body]);
  await expect(test.send()).rejects.toMatchObject(error);
});

it.each<[Kind, string, number]>([
  ["slack", "title", 1_023],
  ["pagerduty", "description", 1_023],
  ["opsgenie", "message", 129],
  ["telegram", "message", 4_095],
  ["discord", "title", 255],
  ["discord", "message", 4_095],
  ["discord", "content", 1_999],
  ["wechat", "message", 511],
  ["msteamsv2", "text", 4_999],
])("%s cuts a long %s between characters", async (kind, field, count) => {
  const test = create(kind, { [field]: "🔥".repeat(6_000) });
  await test.send();
  expect(test.body).toContain(`"${"🔥".repeat(count)}…"`);
});

describe("PagerDuty", () => {
  it("triggers and resolves the same incident with a service key", async () => {
    const test = new TestIntegration("pagerduty", {
      service_key: `key-${label}`,
      url: `${origin}/v2/enqueue`,
    });
    await test.send();
    const trigger = JSON.parse(test.body);
    expect(test.requests[0]!.url.pathname).toBe("/generic/2010-04-15/create_event.json");
    expect(trigger).toMatchObject({
      service_key: "key-db-7",
      event_type: "trigger",
      description: "[FIRING:1] Down (db-7)",
    });
    test.responses.push([403, {}]);
    await expect(test.send(["db-7"], "resolved")).rejects.toMatchObject({ isRetryable: true });
    expect(JSON.parse(test.body)).toMatchObject({
      event_type: "resolve",
      incident_key: trigger.incident_key,
    });
  });

  it.each([
    ["page", "error"],
    ["Critical", "critical"],
  ])("sends a valid event for the severity %s and empty required fields", async (given, severity) => {
    const empty = "{{ .CommonAnnotations.missing }}";
    const test = create("pagerduty", { severity: label, description: `${empty}\n`, client: empty });
    await test.send([given]);
    expect(JSON.parse(test.body).payload).toMatchObject({
      severity,
      source: "mon",
      summary: `[FIRING:1] Down (${given})`,
    });
  });

  it("counts all alerts of a large group, and lists the first", async () => {
    const test = create("pagerduty");
    await test.send(Array.from({ length: 5_000 }, (_, i) => `db-${i}`));
    expect(JSON.parse(test.body).payload.custom_details).toMatchObject({
      num_firing: "5000",
      firing: expect.stringContaining("and 4900 more"),
    });
  });

  it("drops the details of an event that is too large", async () => {
    const test = create("pagerduty");
    await test.send(["a".repeat(300_000)]);
    expect(Object.keys(JSON.parse(test.body).payload.custom_details)).toEqual(["error"]);
  });
});

it("Telegram gets plain text after it refuses the markup", async () => {
  const test = create("telegram", { message: `<p>${label}` });
  test.responses.push([400, { ok: false, description: "Bad Request: can't parse entities" }]);
  await test.send(["a<b"]);
  expect(JSON.parse(test.body)).toEqual({ chat_id: "-1", text: "a<b", disable_web_page_preview: "true" });
});

it("Pushover gets a form, with HTML only if it fits", async () => {
  const test = create("pushover", { html: true, message: `<b>${label}</b>`, ttl: "1.5h" });
  const form = (): object => Object.fromEntries(new URLSearchParams(test.body));
  await test.send(["<"]);
  expect(form()).toMatchObject({
    token: "app",
    user: "user",
    html: "1",
    message: "<b>&lt;</b>",
    priority: "2",
    retry: "60",
    expire: "3600",
    ttl: "5400",
  });
  await test.send(["<".repeat(2_000)], "resolved");
  expect(form()).toMatchObject({ message: `${"<".repeat(1_023)}…`, priority: "0" });
  expect(form()).not.toHaveProperty("html");
});

it("Pushover gets a retry and an expiry within its limits", async () => {
  const test = create("pushover", { retry: "10s", expire: "24h" });
  await test.send();
  expect(test.body).toContain("retry=30&expire=10800");
});

it("Telegram gets the subject instead of an empty message", async () => {
  const test = create("telegram", { message: "<b>{{ .CommonAnnotations.missing }}</b>" });
  await test.send();
  expect(JSON.parse(test.body).text).toBe("[FIRING:1] Down (db-7)");
});

it("Discord is asked to confirm that it has saved the message", async () => {
  const test = create("discord", { webhook_url: `${origin}/?thread_id=7` });
  await test.send();
  expect(test.requests[0]!.url.search).toBe("?thread_id=7&wait=true");
});

it("two adjacent values cannot form a mention", async () => {
  const test = create("discord", { content: "{{ range .Alerts }}{{ .Labels.v }}{{ end }}" });
  await test.send(["a@", "everyone"]);
  expect(JSON.parse(test.body).content).toBe("a@\u200beveryone");
});

it.each([
  [40_001, { isRetryable: false }],
  [45_009, { pauseMs: 60_000 }],
  [-1, { isRetryable: true }],
])("WeChat's code %d for a token decides the next attempt", async (errcode, error) => {
  const test = create("wechat");
  test.responses.push([200, { errcode }]);
  await expect(test.send()).rejects.toMatchObject(error);
});

it("WeChat's token is reused until it is refused or expires", async () => {
  const test = create("wechat");
  await test.send();
  test.responses.push([200, { errcode: 42_001 }]);
  await test.send();
  test.nowMs += 7_200_000;
  await test.send();
  expect(test.requests.flatMap(({ url }) => url.searchParams.get("access_token") ?? [])).toEqual([
    "token-1",
    "token-1",
    "token-4",
    "token-6",
  ]);
});

it("Slack's global app token is sent only to the app's URL", async () => {
  const tests = [{}, entries.slack].map(
    (entry) => new TestIntegration("slack", entry, { slack_app_token: "xoxb" }),
  );
  for (const test of tests) await test.send();
  expect(tests.map(({ requests }) => requests[0]!.headers)).toEqual([{ authorization: "Bearer xoxb" }, {}]);
});

it("a webhook's payload has the structure of its templates, and not that of a label", async () => {
  const test = create("webhook", {
    payload: { text: label, count: "{{ len .Alerts }}", list: ["{{ toJson .GroupLabels }}"] },
  });
  await test.send(["a: b"]);
  expect(JSON.parse(test.body)).toEqual({ text: "a: b", count: 1, list: [{ alertname: "Down" }] });
});

it.each(["{{ .Nosuch }}", "{{ if }}"])("the error of %s names its field", async (text) => {
  await expect(create("slack", { text }).send()).rejects.toMatchObject({
    isRetryable: false,
    message: expect.stringContaining("slack_configs[0].text: "),
  });
});

it.each([
  [{}, "required"],
  [{ require_tls: false }, "off"],
  [{ smarthost: "127.0.0.1:465" }, "implicit"],
])("e-mail combines %j with the global settings", async (fields, encryption) => {
  const global = {
    smtp_smarthost: "127.0.0.1:9",
    smtp_from: "mon@example.org",
    smtp_auth_username: "ann",
    smtp_auth_password_file: "/password",
  };
  const test = new TestIntegration("email", { to: "db@example.org", ...fields }, global);
  await test.send(["<i>\r\nBcc: a"]);
  expect(test.mails).toMatchObject([
    {
      server: { encryption, login: { username: "ann", password: "content of /password" } },
      mail: { subject: "[FIRING:1] Down (<i> Bcc: a)", html: expect.stringContaining("<b>&lt;i&gt;") },
    },
  ]);
});

it.each([
  ["daily", 2],
  ["none", 1],
])(
  "with thread_by_date: %s, a group's e-mails of two days form %d threads",
  async (thread_by_date, count) => {
    const test = new TestIntegration("email", {
      to: "db@example.org",
      from: "mon@example.org",
      smarthost: "127.0.0.1:9",
      threading: { enabled: true, thread_by_date },
    });
    for (const hours of [0, 23, 24]) {
      test.nowMs = hours * 3_600_000;
      await test.send([`db-${hours}`]);
    }
    expect(new Set(test.mails.map(({ mail }) => mail.headers?.references)).size).toBe(count);
  },
);

it.each(["ok", { ok: true }, { success: true }])(
  "Slack's message is delivered with the response %j",
  async (body) => {
    const test = create("slack");
    test.responses.push([200, body]);
    await expect(test.send()).resolves.toEqual({ answer: "HTTP 200" });
  },
);

it("Slack's update_message changes the message of an incident, and posts a new one for the next", async () => {
  const test = create("slack", { api_url: `${origin}/chat.postMessage`, update_message: true });
  for (const values of [["a"], ["a", "b"], ["c"]]) {
    test.responses.push([200, { ok: true, channel: "C1", ts: values[0] }]);
    await test.send(values);
  }
  await test.send(["c"], "resolved");
  expect(test.requests.map(({ url, body }) => [url.pathname, JSON.parse(body!).ts])).toEqual([
    ["/chat.postMessage", undefined],
    ["/chat.update", "a"],
    ["/chat.postMessage", undefined],
    ["/chat.update", "c"],
  ]);
});

it.each([
  [{}, 1_000, 30_000],
  [{}, 300_000, 300_000],
  [{}, 86_400_000, 600_000],
  [{ timeout: "2s" }, 300_000, 2_000],
])(
  "a webhook with %j and a group interval of %d ms waits %d ms",
  async (fields, groupIntervalMs, timeoutMs) => {
    const test = create("webhook", fields);
    await test.send(["a"], undefined, { groupIntervalMs });
    expect(test.requests).toMatchObject([{ timeoutMs }]);
  },
);

it("a message has its reason and the labels of its route, which are inherited and may refer to each other", async () => {
  const labels = {
    title: 'on {{ routeLabels "host" }}',
    host: "any",
    loop: '{{ routeLabels "loop" }}',
    bad: "{{ .Nosuch }}",
  };
  const route = { receiver: "a", labels, routes: [{ labels: { host: label } }] };
  const [, child] = routingOf({ route, receivers: receiversOf("a") }).routes.keys();
  const [webhook, slack] = [
    create("webhook"),
    create("slack", { text: '{{ routeLabels "title" }} {{ .RouteLabels.host }}: {{ .NotificationReason }}' }),
  ];
  for (const test of [webhook, slack])
    await test.send(["<a"], undefined, { routeLabels: child!.labels, reason: "new alerts added" });
  expect(JSON.parse(webhook.body).notification_reason).toBe("new alerts added");
  expect(JSON.parse(webhook.body).routeLabels).toEqual({ title: "on <a", host: "<a", loop: "" });
  expect(slack.body).toContain("on &lt;a &lt;a: new alerts added");
});

it.each([
  ["msteamsv2", true],
  ["msteams", false],
] as const)("%s with its own http_config uses the global proxy: %s", async (kind, inherits) => {
  const entry = { ...entries[kind], http_config: { follow_redirects: false } };
  const test = new TestIntegration(kind, entry, { http_config: { proxy_url: origin } });
  await test.send();
  expect(test.requests[0]!.http?.proxy?.url !== undefined).toBe(inherits);
});
