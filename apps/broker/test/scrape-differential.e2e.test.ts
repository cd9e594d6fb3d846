import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { Reason } from "@mon/proto";
import { expect, it, vi } from "vitest";
import { appCommand } from "../../../tools/harness/app-command.ts";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { Program } from "../../../tools/harness/program.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { ask } from "./support/prometheus.ts";
import { fullScripts, quickScripts, serveScripts } from "./support/scripted-exporters.ts";

const prometheusFile = resolve(import.meta.dirname, "../../../.mon/promtool/bin/prometheus");
const isFull = process.env.MON_TEST === "full";
const scripts = isFull ? { ...quickScripts, ...fullScripts } : quickScripts;
const scrapes = isFull ? 5 : 3;

/** Returns the times of a job's first scrapes, in seconds. @throws until there were enough */
async function scrapeTimes(url: string, job: string): Promise<number[]> {
  const { data } = await ask(url, `up{job="${job}"}[5m]`, Date.now() / 1_000);
  const times = data.result[0]?.values.map(([seconds]) => seconds) ?? [];
  expect(times.length).toBeGreaterThanOrEqual(scrapes);
  return times.slice(0, scrapes);
}

/** Returns the series and values that a query finds for a job at each of its first scrapes. */
async function historyOf(url: string, job: string): Promise<string[][]> {
  const times = await vi.waitFor(() => scrapeTimes(url, job), { timeout: 90_000, interval: 500 });
  return Promise.all(
    times.map(async (seconds) => {
      const { data } = await ask(url, `{job="${job}"}`, seconds + 0.01);
      // The result of an instant query has one value for each series.
      const result = data.result as unknown as { metric: Record<string, string>; value: [number, string] }[];
      return result
        .map(({ metric, value }) => {
          const shown = metric.__name__ === "scrape_duration_seconds" ? "" : Number(value[1]);
          return `${Object.entries(metric).sort().join(" ")}: ${shown}`;
        })
        .sort();
    }),
  );
}

/**
 * Prometheus means to end all series when a scrape fails, but it misses those that it parsed before the error: they keep their
 * previous values. The agent ends them too, so they are removed from what is expected.
 */
function withoutLeftovers(series: string[]): string[] {
  const isDown = series.some((line) => /^__name__,up .*: 0$/.test(line));
  return isDown ? series.filter((line) => /^__name__,(up |scrape_)/.test(line)) : series;
}

it.runIf(existsSync(prometheusFile))(
  "mon-agent and Prometheus store the same series from the same exporters",
  async () => {
    await using temp = await TempDirectory.create();
    const cwd = temp.path;
    using exporters = await serveScripts(scripts);
    const jobs = Object.entries(scripts).map(
      ([name, { job = "", labels = "" }]) =>
        `  - { job_name: ${name}, metrics_path: /${name}, static_configs: [{ targets: ['${exporters.address}'], labels: { ${labels} } }], ${job} }\n`,
    );
    const global = `global: { scrape_interval: ${isFull ? 5 : 2}s }`;
    await writeFile(join(cwd, "scrape.yml"), `${global}\nscrape_configs:\n${jobs.join("")}`);
    const prometheus = await Program.start(
      prometheusFile,
      ["--config.file=scrape.yml", "--storage.tsdb.path=data", "--web.listen-address=127.0.0.1:0"],
      { cwd, until: /msg="Listening on" address=(\S+)/ },
    );
    await using _prometheus = prometheus.program;
    await using broker = await BrokerProcess.start();
    const agent = await Program.start(
      process.execPath,
      [
        ...appCommand("agent").args,
        `--broker=http://127.0.0.1:${broker.grpcPort}`,
        // With this id, `<host id>:<port>` is the `instance` that Prometheus gives.
        "--host-id=127.0.0.1",
        "--include=uptime",
        "--scrape-config=scrape.yml",
      ],
      { cwd, until: /"msg":"started"/ },
    );
    await using _agent = agent.program;

    for (const job of Object.keys(scripts)) {
      const expected = await historyOf(`http://${prometheus.found}`, job);
      expect.soft(await historyOf(broker.httpUrl, job), job).toEqual(expected.map(withoutLeftovers));
    }

    const metadata = await fetch(`${broker.httpUrl}/api/v1/metadata?metric=jobs_total`);
    expect(await metadata.json()).toMatchObject({
      data: { jobs_total: [{ type: "counter", help: "Jobs done." }] },
    });

    // The broker that stored the scraped NaN still rejects it in a native report.
    const samples = [{ name: "a", value: Number.NaN }];
    const { outcome } = await broker.monitor.push({
      reports: [{ hostId: "127.0.0.1", timestampMs: BigInt(Date.now()), samples }],
    });
    expect(outcome?.rejections).toMatchObject([{ reason: Reason.VALUE_NAN }]);
  },
);
