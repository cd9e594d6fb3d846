import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, it } from "vitest";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import type { Finished } from "./support/monctl.ts";
import { runToEnd } from "./support/run.ts";

const prometheus = `
rule_files: [app.rules]
alerting: { alertmanagers: [{ static_configs: [{ targets: ['localhost:9093'] }] }] }
scrape_configs: [{ job_name: node, bearer_token_file: token, static_configs: [{ targets: ['localhost:9100'] }] }]
`;
const alertmanager = `
templates: ['*.tmpl']
route: { receiver: ops }
receivers: [{ name: ops, webhook_configs: [{ url: 'http://localhost/hunter2' }] }]
`;

function manifest(kind: string, spec = "{}"): string {
  return `---\napiVersion: monitoring.coreos.com/v1\nkind: ${kind}\nspec: ${spec}\n`;
}

function ruleFile(expr: string): string {
  return JSON.stringify({ groups: [{ name: "meta", rules: [{ alert: "Meta", expr }] }] });
}

/** Writes the files, and checks those that end with `.yml`. */
async function check(files: Readonly<Record<string, string>>, ...options: string[]): Promise<Finished> {
  await using temp = await TempDirectory.create();
  for (const [name, text] of Object.entries(files)) await writeFile(join(temp.path, name), text);
  const paths = Object.keys(files).flatMap((name) => (name.endsWith(".yml") ? join(temp.path, name) : []));
  return await runToEnd(["check", ...paths, ...options]);
}

it("recognises both kinds of file, and only warns about the files that they miss", async () => {
  const { code, stdout } = await check({ "a.yml": prometheus, "b.yml": alertmanager }, "--json");
  expect(JSON.parse(stdout).files).toMatchObject([
    {
      kind: "prometheus",
      differs: [{ field: "alerting.alertmanagers" }, { message: expect.stringContaining("HostDown") }],
      warnings: [{ field: "rule_files[0]" }, { field: "scrape_configs[0].bearer_token_file" }],
    },
    { kind: "alertmanager", warnings: [{ field: "templates[0]" }] },
  ]);
  expect(stdout).not.toContain("hunter2");
  expect(code).toBe(0);
});

it("accepts a PrometheusRule as a rule file, alone and in rule_files", async () => {
  const rules = manifest(
    "PrometheusRule",
    "{ groups: [{ name: g, rules: [{ record: r, expr: vector(1) }] }] }",
  );
  const { code, stdout } = await check({ "a.yml": prometheus, "app.rules": rules, "b.yml": rules });
  expect(stdout).toContain("b.yml: ok");
  expect(code).toBe(0);
});

it.each([
  ["a lost feature", { "a.yml": `${prometheus}remote_write: [{ url: x }]` }, /unsupported +remote_write: /],
  ["an unknown field", { "a.yml": "globl: {}" }, /error +globl: unknown field/],
  [
    "an invalid rule",
    { "a.yml": prometheus, "app.rules": "groups: [{ name: g, rules: [{ alert: A, expr: '(' }] }]" },
    /error .*app\.rules:1:/,
  ],
  [
    "an invalid PrometheusRule",
    { "a.yml": manifest("PrometheusRule", "{ group: [] }") },
    /a\.yml:4:9: field group not found/,
  ],
  [
    "several objects",
    { "a.yml": manifest("Service") + manifest("ServiceMonitor") },
    /ServiceMonitor .* kubernetes_sd_configs/,
  ],
  [
    "a rule file in UTF-16",
    { "a.yml": prometheus, "app.rules": "g\0r\0" },
    /error .*app\.rules: expected UTF-8/,
  ],
  ["an empty List", { "a.yml": "apiVersion: v1\nkind: List\nitems: []" }, /Kubernetes List without rules/],
  ["an invalid template", { "a.yml": alertmanager, "a.tmpl": "{{ if }" }, /error .*a\.tmpl/],
  ["an unknown receiver", { "a.yml": "route: { receiver: ops }" }, /error +route/],
])("exits with 1 for %s, and still checks the next file", async (_, files, message) => {
  const { code, stdout } = await check({ ...files, "next.yml": "scrape_configs: []" });
  expect(stdout).toMatch(message);
  expect(stdout).toContain("next.yml: ok");
  expect(code).toBe(1);
});

it.each([
  ["rate(prometheus_rule_evaluation_failures_total[5m]) > 0", "MonRuleFailing"],
  ['{__name__=~"alertmanager_notifications_.*"} > 0', "alert_delivery"],
  ['absent(up{job="prometheus-k8s"})', "MonBrokerDown"],
  ['up{job=~"alertmanager.*"} == 0', "MonBrokerDown"],
  ["prometheus_remote_storage_shards > 9", "no equivalent"],
])("names mon's equivalent of a rule on %s", async (expr, equivalent) => {
  const { code, stdout } = await check({
    "a.yml": prometheus,
    "b.yml": alertmanager,
    "app.rules": ruleFile(expr),
  });
  expect(stdout).toContain("a.yml: ok, but");
  expect(stdout).toMatch(new RegExp(`warning .*app.rules: Meta reads .*${equivalent}`));
  expect(code).toBe(0);
});

it.each([
  'up{job=~".+"}',
  'up{job!="prometheus"}',
  'up{job="prometheus-node-exporter"}',
  "alertmanager_alerts",
])("accepts a rule on %s if only Prometheus is replaced", async (expr) => {
  const { stdout } = await check({ "a.yml": prometheus, "app.rules": ruleFile(expr) });
  expect(stdout).toContain("no feature is lost");
});

it("recognises the job of Prometheus by its address", async () => {
  const { stdout } = await check({
    "a.yml": prometheus.replace("9100", "9090"),
    "app.rules": ruleFile('up{job="node"}'),
  });
  expect(stdout).toMatch(/the job node appears to scrape Prometheus.*Meta reads up/s);
});

it("follows recording rules, also in other files and in cycles", async () => {
  const rules = [
    { record: "b:sum", expr: "sum(a:rate) or b:sum" },
    { record: "a:rate", expr: "rate(prometheus_rule_evaluation_failures_total[5m])" },
  ];
  const { stdout } = await check({
    "a.yml": "rule_files: ['*.rules']",
    "app.rules": ruleFile("b:sum > 0"),
    "recorded.rules": JSON.stringify({ groups: [{ name: "g", rules }] }),
  });
  expect(stdout).toMatch(/Meta reads prometheus_rule_.* through b:sum, .*MonRuleFailing/);
});

it.each([
  ["", true],
  ["0\x82\x01\0", true],
  ["-----BEGIN CERTIFICATE-----", false],
])("warns if a ca_file is not PEM: %j", async (ca, warns) => {
  const { stdout } = await check({
    "a.yml": "scrape_configs: [{ job_name: j, tls_config: { ca_file: ca } }]",
    ca,
  });
  expect(/warning .*ca_file: .* no certificate in PEM/.test(stdout)).toBe(warns);
});
