import { ConfigSection } from "@mon/config-file/internal";
import { expect, it } from "vitest";
import { readReceivers } from "../src/receivers/read-receivers.ts";

const url = "http://127.0.0.1:9/SECRET";
const fileOf = (receiver: string): ConfigSection =>
  ConfigSection.parse(`receivers: [{name: a, ${receiver}}]`);

it.each([
  ["}, {name: a", "receivers[1].name: another receiver is named a"],
  ["slak_configs: []", "slak_configs: unknown field"],
  ["webhook_configs: [{url: SECRET}]", "url: expected a URL"],
  [`webhook_configs: [{url: ${url}, url_file: a}]`, "cannot be combined with url"],
  [`webhook_configs: [{url: ${url}, http_config: {token: SECRET}}]`, "http_config.token: unknown field"],
  [`webhook_configs: [{url: ${url}, payload: &a [*a]}]`, "nested more than"],
  ["slack_configs: [{}]", "unless api_url_file or global.slack_api_url is set"],
  [
    `slack_configs: [{api_url: ${url}, fields: [{title: a, value: b, long: c}]}]`,
    "fields[0].long: unknown field",
  ],
  [
    `slack_configs: [{api_url: ${url}, actions: [{type: a, text: b}]}]`,
    "actions[0].url: this field is required",
  ],
  ["email_configs: [{to: a, from: b, smarthost: localhost}]", "expected a host and a port"],
  ["pagerduty_configs: [{}]", "routing_key: this field is required"],
  ["telegram_configs: [{bot_token: SECRET, chat_id: 0}]", "chat_id: expected an integer"],
  ["opsgenie_configs: [{api_key: SECRET, responders: [{name: a, type: b}]}]", "type: expected one of"],
])("refuses %s without showing a secret", (receiver, message) => {
  expect(() => readReceivers(fileOf(receiver))).toThrow(message);
  expect(() => readReceivers(fileOf(receiver))).not.toThrow("SECRET");
});

it.each([
  ["victorops_configs: [{api_key: SECRET}]", "unsupported", "victorops_configs"],
  [`slack_configs: [{api_url: ${url}, update_message: true}]`, "differs", "slack_configs[0].update_message"],
  [`slack_configs: [{api_url: ${url}, text: "{{ nosuch }}"}]`, "warning", "slack_configs[0].text"],
  ["webhook_configs: [{url: 'http://<host>/SECRET'}]", "warning", "webhook_configs[0].url"],
  [
    `webhook_configs: [{url: ${url}, http_config: {proxy_url: SECRET}}]`,
    "warning",
    "webhook_configs[0].http_config.proxy_url",
  ],
  [
    "pushover_configs: [{token: SECRET, user_key: SECRET, retry: 1s}]",
    "differs",
    "pushover_configs[0].retry",
  ],
])("accepts %s with a finding", (receiver, kind, field) => {
  const file = fileOf(receiver);
  expect(JSON.stringify([readReceivers(file), file.findings])).not.toContain("SECRET");
  expect(file.findings[0]).toMatchObject({ kind, field: `receivers[0].${field}` });
});

it("lists the integrations of a receiver that work", () => {
  const file = fileOf(`webhook_configs: [{url: ${url}}, {url: ${url}}]`);
  readReceivers(file);
  expect(file.findings).toMatchObject([
    { kind: "works", field: "receivers[0]", message: "a sends to webhook[0], webhook[1]" },
  ]);
});
