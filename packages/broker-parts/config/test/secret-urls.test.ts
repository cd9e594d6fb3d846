import { describe, expect, it } from "vitest";
import { assignmentsOf } from "../src/assignments.ts";
import { brokerSchema } from "../src/broker/schema.ts";
import { printConfig } from "../src/print.ts";
import { homeOf, shownValueOf } from "../src/versions.ts";
import { configErrorOf, load, loadYaml } from "./broker-config.ts";

const url = "https://127.0.0.1:1/services/SECRET?token=SECRET";
const webhookKeys = [
  "scaling.webhook.url",
  ...["webhook", "dingtalk", "wecom", "feishu", "slack"].map((name) => `alerts.${name}.url`),
];

describe.each(webhookKeys)("%s", (key) => {
  it("is not printed, whichever source has it", () => {
    for (const loaded of [loadYaml(`${key}: ${url}`), load({ set: [`${key}=${url}`] })]) {
      expect(printConfig(loaded)).not.toContain("SECRET");
      expect(printConfig(loaded, { origins: true, secretReferences: true })).not.toContain("SECRET");
      expect(shownValueOf(loaded, key)).toBe("https://127.0.0.1:1/<redacted>");
    }
  });

  it("stays out of the cluster's history and of the arguments of new brokers", () => {
    expect([homeOf(key), homeOf(`${key}File`)]).toEqual(["node", "node"]);
    const { set, env } = assignmentsOf(brokerSchema, loadYaml(`${key}: ${url}`).config, () => true);
    expect(set.join()).not.toContain("SECRET");
    expect(Object.values(env)).toEqual([url]);
  });
});

it.each([
  "alerts.webhook.url=htps://127.0.0.1/SECRET",
  "alerts.slack.url=127.0.0.1/SECRET",
  "alerts.email.server=smtp://mon:SECRET@127.0.0.1",
  "alerts.email.server=smtp://mon:a/SECRET@x@127.0.0.1",
  'alerts.alertmanagers=["http://mon:SECRET@127.0.0.1"]',
  "alerts.alertmanagers=http://127.0.0.1/?token=SECRET",
  "alerts.externalUrl=http://mon:SECRET@127.0.0.1",
  "alerts.slack.url https://127.0.0.1/SECRET",
  "alerts.slack.url:https://127.0.0.1/SECRET?a=b",
])("the error for --set %s does not repeat the secret", (assignment) => {
  expect(configErrorOf(() => load({ set: [assignment] })).message).not.toContain("SECRET");
});

it("drops the query of an Alertmanager's URL", () => {
  const { config } = loadYaml('alerts.alertmanagers: ["http://127.0.0.1:9093/am?token=SECRET"]');
  expect(config.alerts.alertmanagers).toEqual(["http://127.0.0.1:9093/am"]);
});

it("refuses a mail password without STARTTLS unless that is allowed", () => {
  const email = "server: smtp://127.0.0.1, from: a@b, to: c@d, username: u, password: p, tls.startTls: off";
  expect(() => loadYaml(`alerts.email: {${email}}`)).toThrow("would send the password unencrypted");
  expect(() => loadYaml(`alerts.email: {${email}, allowCleartextPassword: true}`)).not.toThrow();
});

it("does not show the user and password in a webhook's URL", () => {
  const loaded = loadYaml("alerts.webhook.url: https://mon:SECRET@127.0.0.1:1/hook");
  expect(shownValueOf(loaded, "alerts.webhook.url")).toBe("https://127.0.0.1:1/<redacted>");
});

it.each([
  ["webhook: {password: SECRET}", "alerts.webhook.username and alerts.webhook.password together"],
  ["webhook: {username: u, password: SECRET, bearerToken: SECRET}", "either alerts.webhook.username or"],
  ["webhook: {bearerToken: Bearer SECRET}", "token without spaces"],
  ["alertmanagerAuth: {bearerToken: SECRET}", "list their URLs in alerts.alertmanagerAuth.servers"],
])("refuses alerts.%s without repeating the secret", (settings, remedy) => {
  const { message } = configErrorOf(() => loadYaml(`alerts.${settings}`));
  expect(message).toContain(remedy);
  expect(message).not.toContain("SECRET");
});

it("keeps the Alertmanagers' credentials, and the servers that get them, out of the cluster's settings", () => {
  for (const name of ["servers", "password", "bearerTokenFile"])
    expect(homeOf(`alerts.alertmanagerAuth.${name}`)).toBe("node");
});
