import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { createClient } from "@connectrpc/connect";
import { HostService, HostState } from "@mon/proto";
import { expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { Program } from "../../../tools/harness/program.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { ask } from "./support/prometheus.ts";

const programs = resolve(import.meta.dirname, "../../../.mon");
const isFull = process.env.MON_TEST === "full" && existsSync(join(programs, "node-exporter"));
const patient = { ...waiting, timeout: 400_000, interval: 1_000 };

/** Rules as node_exporter's users have them. All of them write series about the host, also after it has died. */
const rules = `groups:
  - name: node
    rules:
      - { alert: InstanceDown, expr: up == 0, for: 10s }
      - { record: "job:up:sum", expr: sum by (job) (up) }
      - { record: "instance:node_cpu:rate5m", expr: 'sum without (cpu) (rate(node_cpu_seconds_total{mode="idle"}[5m]))' }
      - { record: node_availability, expr: "avg_over_time(up[5m])" }
`;

/** Runs a process with the OpenTelemetry SDK to its end. */
async function runJob(broker: BrokerProcess, resource: Readonly<Record<string, string>>): Promise<void> {
  const script = join(import.meta.dirname, "support/sdk-job.ts");
  await promisify(execFile)(process.execPath, [
    script,
    `${broker.httpUrl}/v1/metrics`,
    JSON.stringify(resource),
  ]);
}

it.runIf(isFull)(
  "no alert fires for a healthy machine and finished jobs, and exactly one when node_exporter dies",
  { timeout: 900_000 },
  async () => {
    await using temp = await TempDirectory.create();
    await using broker = await BrokerProcess.start({ args: ["--set", "alerts.everyMs=1s"] });
    const options = { cwd: temp.path, until: /msg="Listening on" address=(\S+)/ };
    const listen = "--web.listen-address=127.0.0.1:0";
    const { program, found: target } = await Program.start(
      join(programs, "node-exporter/bin/prometheus-node-exporter"),
      [listen],
      options,
    );
    await using exporter = program;
    await writeFile(join(temp.path, "rules.yml"), rules);
    await writeFile(
      join(temp.path, "prometheus.yml"),
      `global: { scrape_interval: 5s, evaluation_interval: 5s, external_labels: { region: eu } }
rule_files: [rules.yml]
scrape_configs: [{ job_name: node, static_configs: [{ targets: ['${target}'] }] }]
remote_write: [{ url: '${broker.httpUrl}/api/v1/write' }]
`,
    );
    const args = [listen, "--config.file=prometheus.yml", "--storage.tsdb.path=data"];
    await using _prometheus = (await Program.start(join(programs, "promtool/bin/prometheus"), args, options))
      .program;

    const hosts = async () => (await createClient(HostService, broker.transport).findHosts({})).hosts;
    const select = async (query: string) =>
      (await ask(broker.httpUrl, query, Date.now() / 1_000)).data.result;
    /** All alerts that mon has fired so far. Those of Prometheus have its external label. */
    const fired = async (): Promise<object[]> => {
      const all = 'ALERTS{alertstate="firing",alertname!="MonWatchdog",region=""}';
      return (await select(`count by (alertname, instance) (count_over_time(${all}[1h]))`)).map(
        ({ metric }) => metric,
      );
    };
    const machine = { key: "127.0.0.1", state: HostState.HEALTHY, labels: { region: "eu" } };
    await vi.waitFor(async () => expect(await hosts()).toMatchObject([machine]), patient);

    await Promise.all([
      runJob(broker, { "service.name": "import", "service.instance.id": randomUUID() }),
      runJob(broker, {
        "service.name": "import",
        "host.name": "cart-7d9f-x2k4p",
        "k8s.pod.name": "cart-7d9f-x2k4p",
      }),
      runJob(broker, { "service.name": "report", "host.name": "laptop" }),
      runJob(broker, { "service.name": "cleanup" }),
    ]);
    expect(await select("items_processed_total")).toHaveLength(4);
    await vi.waitFor(async () => expect(await hosts()).toMatchObject([machine]), patient);
    const { hosts: resources } = await broker.query.queryHostResources({ hosts: [machine.key] });
    const number = expect.any(Number);
    expect(resources).toMatchObject([{ cpu: number, memory: number, disk: number, load: number }]);
    expect(await fired()).toEqual([]);

    await exporter[Symbol.asyncDispose]();
    // TargetDown would fire after two minutes.
    await vi.waitFor(
      async () => expect(await select("max_over_time(up[140s]) == 0")).toHaveLength(1),
      patient,
    );
    expect(await select('ALERTS{alertname="InstanceDown",alertstate="firing"}')).toHaveLength(1);
    expect(await fired()).toEqual([{ alertname: "HostDown", instance: machine.key }]);
    expect(await hosts()).toMatchObject([{ ...machine, state: HostState.DOWN }]);
  },
);
