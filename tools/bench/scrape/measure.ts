import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { startChild } from "../../harness/children.mjs";
import { TempDirectory } from "../../harness/temp-directory.ts";
import { until } from "../../harness/until.ts";
import { ensureProgram } from "../../setup.mjs";
import { cpuSeconds, memoryBytes } from "../cpu-time.ts";
import { startMon, startVictoriaMetrics } from "../queries/servers.ts";
import { Exporters, renderPages, type Total, type Workload } from "./exporters.ts";

/** The timing of a measurement. */
export interface Schedule {
  readonly intervalSeconds: number;
  /** The number of intervals before the measurement, and in it. */
  readonly warmUp: number;
  readonly scrapes: number;
}

/** What scraping cost a program. */
export interface Cost {
  readonly cpuSecondsPerSample: number;
  /** The CPU time from the start of the process to the end of the warm-up. */
  readonly warmUpCpuSeconds: number;
  readonly residentBytesMax: number;
}

/** The time for the last samples to arrive. vmagent sends once a second. */
export const deliveryMs = 3_000;
/** A program must make this share of the scheduled scrapes. */
const scrapedShareMin = 0.8;

/**
 * Runs both programs at the same time, each with its own targets and server.
 *
 * @param agent - the arguments of Node that run the agent
 * @throws if a program skips scrapes, or its server does not have exactly the samples that were served
 */
export async function measure(
  agent: readonly string[],
  workload: Workload,
  schedule: Schedule,
): Promise<{ mon: Cost; vmagent: Cost }> {
  const { intervalSeconds, warmUp, scrapes } = schedule;
  const pages = renderPages(workload, warmUp + scrapes);
  const vmagentFile = await ensureProgram("vmagent");
  await using temp = await TempDirectory.create();
  const inTemp = (name: string): string => path.join(temp.path, name);
  await using broker = await startMon(inTemp("broker"), []);
  await using victoria = await startVictoriaMetrics(inTemp("victoria-metrics"), []);
  await using stack = new AsyncDisposableStack();

  const run = async (name: string, command: string, args: readonly string[]) => {
    const exporters = stack.use(new Exporters());
    const targets = await exporters.listen(workload.targets, pages);
    const job = { job_name: "node", scrape_interval: `${intervalSeconds}s`, static_configs: [{ targets }] };
    fs.writeFileSync(inTemp(`${name}.yml`), JSON.stringify({ scrape_configs: [job] }));
    const { child, exited } = startChild(command, args, { env: {}, detached: false });
    const stop = async (): Promise<void> => {
      child.kill("SIGTERM");
      await exited;
    };
    stack.defer(stop);
    const cost = await costOf(name, child.pid!, exporters, workload, schedule);
    exporters.isPaused = true;
    const endMs = Date.now();
    await sleep(deliveryMs);
    await until(
      `an empty disk buffer of ${name}`,
      () => fs.globSync("*.buffer", { cwd: inTemp(name) }).length === 0,
    );
    await stop();
    return { cost, endMs, totals: exporters.totals() };
  };
  const [mon, vmagent] = await Promise.all([
    run("mon-agent", process.execPath, [
      ...agent,
      `--scrape-config=${inTemp("mon-agent.yml")}`,
      `--broker=http://127.0.0.1:${broker.grpcPort}`,
      `--data-dir=${inTemp("mon-agent")}`,
      "--log-level=error",
    ]),
    run("vmagent", vmagentFile, [
      `-promscrape.config=${inTemp("vmagent.yml")}`,
      `-remoteWrite.url=http://127.0.0.1:${victoria.port}/api/v1/write`,
      `-remoteWrite.tmpDataPath=${inTemp("vmagent")}`,
      "-httpListenAddr=127.0.0.1:0",
      "-loggerLevel=ERROR",
    ]),
  ]);
  await fetch(`http://127.0.0.1:${victoria.port}/internal/force_flush`);
  await verify("mon-agent", broker.port, mon);
  await verify("vmagent", victoria.port, vmagent);
  return { mon: mon.cost, vmagent: vmagent.cost };
}

async function costOf(
  name: string,
  pid: number,
  exporters: Exporters,
  { targets, series }: Workload,
  { intervalSeconds, warmUp, scrapes }: Schedule,
): Promise<Cost> {
  await sleep(warmUp * intervalSeconds * 1_000);
  const [warmUpCpuSeconds, scrapesBefore] = [cpuSeconds(pid), exporters.scrapes];
  await sleep(scrapes * intervalSeconds * 1_000);
  const scraped = exporters.scrapes - scrapesBefore;
  if (scraped < scrapedShareMin * scrapes * targets)
    throw new Error(`${name} made ${scraped} of ${scrapes * targets} scrapes`);
  return {
    cpuSecondsPerSample: (cpuSeconds(pid) - warmUpCpuSeconds) / (scraped * series),
    warmUpCpuSeconds,
    residentBytesMax: memoryBytes(pid, "VmHWM"),
  };
}

async function verify(
  name: string,
  port: number,
  { totals, endMs }: { totals: ReadonlyMap<string, Total>; endMs: number },
): Promise<void> {
  const failed = await evaluate(port, "sum(count_over_time(up[2h]) - sum_over_time(up[2h]))", endMs - 1_000);
  if (failed > 0) throw new Error(`${failed} scrapes of ${name} failed: on a busy machine, raise --interval`);
  for (const [metric, total] of totals)
    for (const aggregate of ["count", "sum"] as const) {
      const query = `sum(${aggregate}_over_time(${metric}[2h]))`;
      // VictoriaMetrics hides the last 30 seconds from queries for the present.
      const stored = await evaluate(port, query, Date.now() + 600_000);
      if (!(Math.abs(stored - total[aggregate]) <= 1e-9 * Math.abs(total[aggregate])))
        throw new Error(`${name}: expected ${query} to be ${total[aggregate]}, got ${stored}`);
    }
}

/** Returns the value of an instant query, or NaN if it has none. */
export async function evaluate(port: number, query: string, timeMs: number): Promise<number> {
  const search = new URLSearchParams({ query, time: String(timeMs / 1_000), nocache: "1" });
  const response = await fetch(`http://127.0.0.1:${port}/api/v1/query?${search}`);
  const body = await response.text();
  if (!response.ok) throw new Error(`${query} failed: ${body}`);
  return Number(JSON.parse(body).data.result[0]?.value[1]);
}
