import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { startChild } from "../../harness/children.mjs";
import { TempDirectory } from "../../harness/temp-directory.ts";
import { cpuSeconds, memoryBytes } from "../cpu-time.ts";
import { startMon } from "../queries/servers.ts";
import { Exporters, type Page, renderPages, type Workload } from "./exporters.ts";

/** The timing of a measurement. */
interface Schedule {
  readonly intervalSeconds: number;
  /** The number of intervals before the measurement, and in it. */
  readonly warmUp: number;
  readonly scrapes: number;
}

/** What one agent used during the measurement. */
export interface AgentCost {
  readonly cpuSeconds: number;
  readonly residentBytesMax: number;
}

/** The share by which the number of scrapes may differ from the schedule. */
const tolerance = 0.1;
/** The time for the last samples to arrive. */
const deliveryMs = 3_000;

/**
 * Runs one agent without a group and a group of three at the same time, each side with its own targets and broker.
 *
 * @param agent - the arguments of Node that run the agent
 * @throws if targets are not scraped and stored once in each interval
 */
export async function measureGroup(
  agent: readonly string[],
  workload: Workload,
  schedule: Schedule,
): Promise<{ single: AgentCost; busiest: AgentCost }> {
  const pages = renderPages(workload, schedule.warmUp + schedule.scrapes);
  const run = (size: number): Promise<AgentCost> =>
    busiestOf(size, agent, { ...workload, ...schedule }, pages);
  const [single, busiest] = await Promise.all([run(1), run(3)]);
  return { single, busiest };
}

async function busiestOf(
  size: number,
  agent: readonly string[],
  { targets, intervalSeconds, warmUp, scrapes }: Workload & Schedule,
  pages: readonly Page[],
): Promise<AgentCost> {
  await using temp = await TempDirectory.create();
  const inTemp = (name: string): string => path.join(temp.path, name);
  await using broker = await startMon(inTemp("broker"), []);
  using exporters = new Exporters();
  await using stack = new AsyncDisposableStack();
  const addresses = await exporters.listen(targets, pages);
  const job = {
    job_name: "node",
    scrape_interval: `${intervalSeconds}s`,
    static_configs: addresses.map((address, i) => ({
      targets: [address],
      labels: { instance: `node-${i}:9100` },
    })),
  };
  fs.writeFileSync(inTemp("prometheus.yml"), JSON.stringify({ scrape_configs: [job] }));
  const pids = Array.from({ length: size }, (_, i) => {
    const args = [
      ...agent,
      `--prometheus-config=${inTemp("prometheus.yml")}`,
      `--broker=http://127.0.0.1:${broker.grpcPort}`,
      `--host-id=agent-${i}`,
      `--data-dir=${inTemp(`agent-${i}`)}`,
      "--log-level=error",
      ...(size > 1 ? ["--scrape-group=main"] : []),
    ];
    const { child, exited } = startChild(process.execPath, args, { env: {}, detached: false });
    stack.defer(async () => {
      child.kill("SIGKILL");
      await exited;
    });
    return child.pid!;
  });

  await sleep(warmUp * intervalSeconds * 1_000);
  const before = { cpu: pids.map((pid) => cpuSeconds(pid)), scrapes: exporters.scrapes };
  await sleep(scrapes * intervalSeconds * 1_000);
  const costs = pids.map((pid, i) => ({
    cpuSeconds: cpuSeconds(pid) - before.cpu[i]!,
    residentBytesMax: memoryBytes(pid, "VmHWM"),
  }));
  const [made, endMs] = [exporters.scrapes - before.scrapes, Date.now()];
  await sleep(deliveryMs);
  const stored = await evaluate(broker.port, `sum(sum_over_time(up[${scrapes * intervalSeconds}s]))`, endMs);
  const expected = scrapes * targets;
  if (![made, stored].every((count) => Math.abs(count - expected) <= tolerance * expected))
    throw new Error(
      `expected ${expected} scrapes by ${size} agents, but ${made} were made and ${stored} stored`,
    );
  return costs.reduce((a, b) => (b.cpuSeconds > a.cpuSeconds ? b : a));
}

/** Returns the value of an instant query, or NaN if it has none. */
async function evaluate(port: number, query: string, timeMs: number): Promise<number> {
  const search = new URLSearchParams({ query, time: String(timeMs / 1_000) });
  const response = await fetch(`http://127.0.0.1:${port}/api/v1/query?${search}`);
  const body = await response.text();
  if (!response.ok) throw new Error(`${query} failed: ${body}`);
  return Number(JSON.parse(body).data.result[0]?.value[1]);
}
