import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, it } from "vitest";
import { appCommand } from "../../../tools/harness/app-command.ts";
import { runBroker } from "../../../tools/harness/broker-process.ts";
import { Program } from "../../../tools/harness/program.ts";
import { startRecordingServer } from "../../../tools/harness/recording-server.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";

it("a cluster lists the targets of all agents, and forwards alerts to a discovered Alertmanager", {
  timeout: 180_000,
}, async () => {
  await using temp = await TempDirectory.create();
  using server = await startRecordingServer("queue_length 7\n");
  const address = `127.0.0.1:${server.port}`;
  const many = Array.from({ length: 2_000 }, (_, i) => ({ targets: [address], labels: { shard: `${i}` } }));
  const files = {
    "many.json": JSON.stringify(many),
    "alertmanagers.json": JSON.stringify([{ targets: [address] }]),
    "rules.yml": "groups: [{ name: app, rules: [{ alert: Long, expr: max(queue_length) > 1 }] }]",
    "prometheus.yml": `
global: { evaluation_interval: 1s, external_labels: { region: eu } }
rule_files: [rules.yml]
alerting:
  alertmanagers:
    - file_sd_configs: [{ files: [alertmanagers.json] }]
      path_prefix: /am
      authorization: { credentials: s3cret }
      alert_relabel_configs: [{ source_labels: [region], target_label: zone }]
scrape_configs: [{ job_name: many, scrape_interval: 1h, file_sd_configs: [{ files: [many.json] }] }]`,
  };
  for (const [name, text] of Object.entries(files)) await writeFile(join(temp.path, name), text);
  const option = `--prometheus-config=${join(temp.path, "prometheus.yml")}`;
  await using cluster = await BrokerCluster.start(["a", "b"], [option, "--set=alerts.starterRules=false"]);
  await cluster.settled(["a", "b"]);
  const startAgent = async (id: string, scraping: string): Promise<Program> => {
    const args = [
      ...appCommand("agent").args,
      `--broker=${cluster.broker(id).grpcUrl}`,
      `--host-id=agent-${id}`,
      scraping,
    ];
    return (await Program.start(process.execPath, args, { cwd: temp.path, until: /"msg":"started"/ }))
      .program;
  };
  const targetCount = async (id: string): Promise<number> => {
    const response = await fetch(`${cluster.broker(id).httpUrl}/api/v1/targets?state=active`);
    return ((await response.json()) as { data: { activeTargets: unknown[] } }).data.activeTargets.length;
  };
  await using _small = await startAgent("a", `--scrape=http://${address}/metrics`);
  await using _large = await startAgent("b", option);

  for (const id of ["a", "b"]) await expect.poll(() => targetCount(id), waiting).toBe(2_001);
  await expect
    .poll(() => server.posts[0], waiting)
    .toMatchObject({
      path: "/am/api/v2/alerts",
      headers: { authorization: "Bearer s3cret" },
      body: [{ labels: { alertname: "Long", region: "eu", zone: "eu" } }],
    });
});

it.each(["--check-config", "--http-port=0"])(
  "a broker with %s refuses an invalid prometheus.yml",
  async (option) => {
    await using temp = await TempDirectory.create();
    const file = join(temp.path, "prometheus.yml");
    await writeFile(file, "rule_file: [a]");
    const result = await runBroker([
      option,
      "--grpc-port=0",
      "--data-dir",
      temp.path,
      "--prometheus-config",
      file,
    ]);
    expect(result).toMatchObject({ code: 78, stderr: expect.stringContaining("rule_file: unknown field") });
  },
);
