import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { Program } from "../../../tools/harness/program.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";

const binaries = resolve(import.meta.dirname, "../../../.mon/vmagent/bin");
const isFull = process.env.MON_TEST === "full" && existsSync(binaries);

/** The values that PromQL gives; numbers only. */
async function valuesOf(broker: BrokerProcess, query: string): Promise<number[]> {
  const response = await fetch(`${broker.httpUrl}/api/v1/query?${new URLSearchParams({ query })}`);
  const { data } = (await response.json()) as { data: { result: { value: [number, string] }[] } };
  return data.result.map(({ value }) => Number(value[1]));
}

it.runIf(isFull)(
  "has every scrape of vmagent though it was killed meanwhile, and vmalert's rules go by it",
  {
    timeout: 300_000,
  },
  async () => {
    await using temp = await TempDirectory.create();
    const cwd = temp.path;
    const dataDir = join(cwd, "broker");
    let broker = await BrokerProcess.start({ dataDir });
    const ports = ["--grpc-port", String(broker.grpcPort), "--http-port", String(broker.httpPort)];
    const exporter = await Program.start(
      join(binaries, "../../node-exporter/bin/prometheus-node-exporter"),
      ["--web.listen-address=127.0.0.1:0"],
      { cwd, until: /msg="Listening on" address=(\S+)/ },
    );
    await using _exporter = exporter.program;
    await writeFile(
      join(cwd, "scrape.yml"),
      `global: { scrape_interval: 1s }
scrape_configs: [{ job_name: node, static_configs: [{ targets: ['${exporter.found}'] }] }]
`,
    );
    const listening = /starting http server at http:\/\/([^/]+)\//;
    const agent = await Program.start(
      join(binaries, "vmagent"),
      [
        ...[
          "-promscrape.config=scrape.yml",
          "-httpListenAddr=127.0.0.1:18429",
          "-remoteWrite.tmpDataPath=queue",
        ],
        ...[`-remoteWrite.url=${broker.httpUrl}/api/v1/write`, "-remoteWrite.flushInterval=200ms"],
      ],
      { cwd, until: listening },
    );
    await writeFile(
      join(cwd, "rules.yml"),
      `groups:
  - name: a
    interval: 1s
    rules:
      - { record: 'job:load:sum', expr: 'sum by (job) (node_load1)' }
      - { alert: Loaded, expr: 'node_load1 >= 0' }
`,
    );
    const alerts = await Program.start(
      join(binaries, "vmalert"),
      [
        ...["-rule=rules.yml", "-httpListenAddr=127.0.0.1:18880"],
        // No receiver handles the alerts; they are only stored as series.
        `-notifier.url=${broker.httpUrl}`,
        ...[`-datasource.url=${broker.httpUrl}`, `-remoteWrite.url=${broker.httpUrl}`],
      ],
      { cwd, until: listening },
    );
    try {
      const scraped = async (count: number): Promise<void> =>
        vi.waitFor(
          async () => expect((await valuesOf(broker, "count_over_time(up[5m])"))[0]).toBeGreaterThan(count),
          waiting,
        );
      await scraped(3);
      await broker.kill();
      broker = await BrokerProcess.start({ dataDir, args: ports });
      await scraped(8);
      const metrics = await (await fetch(`http://${agent.found}/metrics`)).text();
      const scrapes = Number(/^vm_promscrape_scrapes_total\{status_code="200"\} (\d+)$/m.exec(metrics)?.[1]);
      await vi.waitFor(async () => {
        const [stored] = await valuesOf(broker, "sum(sum_over_time(up[5m]))");
        expect(stored).toBeGreaterThanOrEqual(scrapes);
        expect(await valuesOf(broker, "last_over_time(job:load:sum[5m])")).toHaveLength(1);
        expect(await valuesOf(broker, 'last_over_time(ALERTS{alertname="Loaded"}[5m])')).toEqual([1]);
      }, waiting);
    } finally {
      await agent.program[Symbol.asyncDispose]();
      await alerts.program[Symbol.asyncDispose]();
      await broker[Symbol.asyncDispose]();
    }
  },
);
