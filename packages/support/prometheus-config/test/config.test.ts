import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ConfigSection } from "@mon/config-file/internal";
import { expect, it } from "vitest";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { alertmanagerUrl } from "../src/alerting-config.ts";
import {
  loadPrometheusConfig,
  type PrometheusConfig,
  type ReadOptions,
  readPrometheusConfig,
} from "../src/config.ts";
import { staticTargets } from "../src/job.ts";

function read(text: string, options: ReadOptions = {}): PrometheusConfig {
  return readPrometheusConfig(ConfigSection.parse(text, { directory: "/absent" }), {
    ownHostId: "web-1",
    ...options,
  });
}

function remarksOf({ findings }: PrometheusConfig): string[] {
  return findings.flatMap(({ kind, field }) => (kind === "works" ? [] : `${kind} ${field}`));
}

it("gives targets Prometheus's instance and interval, and the host that the instance names", () => {
  const { jobs } = read(`
global: { external_labels: { region: eu } }
scrape_configs:
  - job_name: a
    static_configs:
      - targets: ['localhost:9100', '127.0.0.2']
      - { targets: ['localhost:6443'], labels: { instance: node-7, job: '' } }`);
  expect(
    jobs.flatMap(staticTargets).map(({ hostId, labels, intervalMs }) => [hostId, labels, intervalMs]),
  ).toEqual([
    ["web-1", { job: "a", instance: "localhost:9100" }, 60_000],
    ["127.0.0.2", { job: "a", instance: "127.0.0.2" }, 60_000],
    ["node-7", { job: "a", instance: "node-7" }, 60_000],
  ]);
});

it("names each field that is not applied, unless it is empty", () => {
  const config = read(`
remote_write: [{ url: 'http://localhost/write' }]
remote_read: []
storage: { tsdb: { out_of_order_time_window: 1h } }
rule_files: [rules/*.yml]
scrape_configs:
  - { job_name: a, extra_scrape_metrics: false, ec2_sd_configs: [{ port: 1 }], static_configs: [{ targets: ['a b'] }] }`);
  expect(remarksOf(config)).toEqual([
    "unsupported remote_write",
    "differs storage",
    "unsupported scrape_configs[0].ec2_sd_configs",
    "warning scrape_configs[0].static_configs[0].targets[0]",
    "warning rule_files[0]",
  ]);
});

it("expands environment variables in external labels", () => {
  const config = read(`global: { external_labels: { a: '$X-\${X}$$', b: $UNSET } }`, { env: { X: "x" } });
  expect([...config.externalLabels]).toEqual([["a", "x-x$"]]);
  expect(remarksOf(config)).toEqual(["warning global.external_labels.b"]);
});

it("reads Alertmanagers, unless mon routes alerts itself", () => {
  const text = `alerting:
  alert_relabel_configs: [{ action: labeldrop, regex: replica }]
  alertmanagers: [{ scheme: https, path_prefix: am/, static_configs: [{ targets: ['localhost:9093'] }] }]`;
  const set = read(text).alertmanagers[0]!;
  expect(alertmanagerUrl(new Map(set.defaultLabels).set("__address__", "localhost:9093"), set)).toBe(
    "https://localhost:9093/am",
  );
  const replaced = read(text, { routesAlerts: true });
  expect(replaced).toMatchObject({ alertmanagers: [], alertRules: [{ action: "labeldrop" }] });
  expect(remarksOf(replaced)).toEqual(["differs alerting.alertmanagers"]);
});

it("includes the jobs of scrape_config_files, and names the file that has an error", async () => {
  await using temp = await TempDirectory.create();
  const file = join(temp.path, "prometheus.yml");
  const jobs = "scrape_configs: [{ job_name: a, static_configs: [{ targets: ['localhost:1'] }] }]";
  await writeFile(file, "global: { scrape_interval: 7s }\nscrape_config_files: [jobs-*.yml]");
  await writeFile(join(temp.path, "jobs-1.yml"), jobs);
  expect(loadPrometheusConfig(file).jobs.flatMap(staticTargets)).toMatchObject([{ intervalMs: 7_000 }]);
  await writeFile(join(temp.path, "jobs-2.yml"), jobs);
  expect(() => loadPrometheusConfig(file)).toThrow("jobs-2.yml: scrape_configs[0].job_name: another job");
});

it.each([
  ["global: { scrape_timeout: 2m }", "global.scrape_timeout: "],
  ["rule_files: ['*/rules.yml']", "rule_files: "],
  ["alerting: { alertmanager: [] }", "alerting.alertmanager: unknown field"],
  ["alerting: { alertmanagers: [{ static_configs: [{ targets: ['http://localhost'] }] }] }", "targets[0]: "],
])("refuses what Prometheus refuses: %s", (text, message) => {
  expect(() => read(text)).toThrow(message);
});
