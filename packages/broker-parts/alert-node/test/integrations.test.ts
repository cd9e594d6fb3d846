import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { inspect } from "node:util";
import { expect, it } from "vitest";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { loadIntegrations, sendGroup } from "./support/file-integrations.ts";
import { startMailServer } from "./support/mail-server.ts";
import { firing, startMockService } from "./support/test-receivers.ts";

const alerts = [firing({})];

it("loads the template files that match, warns of undefined templates, and refuses an invalid file", async () => {
  await using temp = await TempDirectory.create();
  using mock = await startMockService("ok");
  const file = {
    templates: ["*.tmpl", "missing.txt"],
    receivers: [{ name: "db", slack_configs: [{ api_url: mock.origin, text: '{{ template "a" . }}' }] }],
  };
  await writeFile(join(temp.path, "a.tmpl"), '{{ define "a" }}{{ template "b" . }}{{ end }}');
  expect((await loadIntegrations(file, temp.path)).warnings).toEqual([
    expect.stringContaining('text: the template "b" is not defined'),
  ]);
  await writeFile(join(temp.path, "b.tmpl"), '{{ define "b" }}it is {{ .Status }}{{ end }}');
  await sendGroup((await loadIntegrations(file, temp.path)).integrations[0]!, alerts);
  expect(mock.requests[0]!.body).toContain("it is firing");
  await writeFile(join(temp.path, "c.tmpl"), "{{ end }}");
  await expect(loadIntegrations(file, temp.path)).rejects.toThrow("c.tmpl: unexpected {{end}}");
});

it("reads a secret's file for each message, and sends through the configured proxy", async () => {
  await using temp = await TempDirectory.create();
  using proxy = await startMockService("ok");
  using target = await startMockService("ok");
  const file = {
    global: { http_config: { proxy_url: proxy.origin } },
    receivers: [{ name: "db", webhook_configs: [{ url_file: "url" }] }],
  };
  const [webhook] = (await loadIntegrations(file, temp.path)).integrations;
  await expect(sendGroup(webhook!, alerts)).rejects.toThrow(join(temp.path, "url"));
  const urls = [`${target.origin}/old`, `${target.origin}/new`];
  for (const url of urls) {
    await writeFile(join(temp.path, "url"), `${url}\n`);
    await sendGroup(webhook!, alerts);
  }
  expect(proxy.requests.map(({ url }) => url.href)).toEqual(urls);
});

it("removes the secret of each integration from a response that repeats it", async () => {
  const secret = "123:SECRET-TOKEN";
  using mock = await startMockService("");
  mock.response = { status: 400, body: `invalid: ${secret}` };
  const [api_url, hook] = [mock.origin, `${mock.origin}/${secret}`];
  const receiver = {
    name: "db",
    webhook_configs: [
      { url: hook },
      { url: api_url, http_config: { authorization: { credentials: secret } } },
    ],
    slack_configs: [{ api_url: hook }, { app_url: api_url, app_token: secret }],
    pagerduty_configs: [{ url: api_url, routing_key: secret }],
    opsgenie_configs: [{ api_url, api_key: secret }],
    telegram_configs: [{ api_url, bot_token: secret, chat_id: 1 }],
    discord_configs: [{ webhook_url: hook }],
    pushover_configs: [{ api_url, token: "app", user_key: secret }],
    wechat_configs: [{ api_url, corp_id: "corp", api_secret: secret }],
    msteamsv2_configs: [{ webhook_url: `${api_url}/?sig=${secret}` }],
  };
  for (const integration of (await loadIntegrations({ receivers: [receiver] })).integrations) {
    const error = await sendGroup(integration, alerts).catch(inspect);
    expect(error, integration.name).toContain("invalid: <redacted>");
    expect(error, integration.name).not.toContain("SECRET");
  }
  expect(mock.requests).toHaveLength(11);
});

async function loadEmail(port: number, fields: object) {
  const entry = {
    to: "db@example.org",
    from: "mon@example.org",
    smarthost: `127.0.0.1:${port}`,
    require_tls: false,
    ...fields,
  };
  return (await loadIntegrations({ receivers: [{ name: "db", email_configs: [entry] }] })).integrations[0]!;
}

it("logs in to a mail server by CRAM-MD5, as in the example of RFC 2195", async () => {
  using server = await startMailServer();
  await sendGroup(
    await loadEmail(server.port, { auth_username: "tim", auth_secret: "tanstaaftanstaaf" }),
    alerts,
  );
  expect(server.logins).toEqual(["tim b913a602c7eda7a495b4e6e7334d3890"]);
  expect(server.messages).toHaveLength(1);
});

it("gives the e-mails of each group their own thread", async () => {
  using server = await startMailServer();
  const email = await loadEmail(server.port, { threading: { enabled: true } });
  for (const alertname of ["A", "A", "B"]) await sendGroup(email, [firing({ alertname })]);
  const idsIn = (header: string) =>
    server.messages.map((text) => new RegExp(`^${header}: (<.+>)$`, "m").exec(text)![1]);
  const threads = idsIn("References");
  expect(threads.map((id) => threads.indexOf(id))).toEqual([0, 0, 2]);
  expect(idsIn("In-Reply-To")).toEqual(threads);
  expect(new Set(idsIn("Message-ID")).size).toBe(3);
});
