import fs from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePorts } from "../../harness/free-port.ts";
import { TempDirectory } from "../../harness/temp-directory.ts";
import { cpuSeconds, memoryBytes } from "../cpu-time.ts";
import { Program } from "../install/program.ts";
import { seriesPerHost } from "../queries/fleet/workload.ts";
import { startPrometheus } from "../queries/servers.ts";
import { Exporters, type Page } from "../scrape/exporters.ts";
import type { RuleGroup } from "./rules.ts";

export interface Site {
  readonly targets: number;
  readonly pages: readonly Page[];
  readonly groups: readonly RuleGroup[];
  /** The time between scrapes, and between evaluations. */
  readonly intervalSeconds: number;
  readonly warmSeconds: number;
  readonly seconds: number;
  /** The folder of the installed package. */
  readonly installed: string;
  /** A folder for CPU profiles of mon's processes. */
  readonly profile: string | undefined;
}

/** Prometheus, or an agent with this number of brokers. */
export type Servers = "prometheus" | number;

/** What one process has used. Memory is the mean of a sample in each second. */
export interface ProcessCost {
  readonly name: string;
  readonly cpuSeconds: number;
  readonly residentBytes: number;
  readonly privateBytes: number;
}

interface Running {
  readonly url: string;
  readonly pids: ReadonlyMap<string, number>;
}

/** Runs the site on some servers. @throws if they have not scraped all targets, or evaluated all rules */
export async function measureSite(servers: Servers, site: Site): Promise<ProcessCost[]> {
  await using temp = await TempDirectory.create();
  using exporters = new Exporters();
  await using stack = new AsyncDisposableStack();
  const config = writeConfig(temp.path, site, await exporters.listen(site.targets, site.pages));
  const { url, pids } = await (servers === "prometheus"
    ? runPrometheus(stack, temp.path, config)
    : runMon(stack, temp.path, config, servers, site));
  await sleep(site.warmSeconds * 1_000);
  const costs = await Promise.all([...pids].map(([name, pid]) => costOf(name, pid, site.seconds)));
  // On a busy machine, a group may be moving between brokers.
  await assertComplete(url, site).catch(async () => {
    await sleep(2 * site.intervalSeconds * 1_000);
    await assertComplete(url, site);
  });
  return costs;
}

function writeConfig(
  folder: string,
  { groups, intervalSeconds }: Site,
  addresses: readonly string[],
): string {
  const interval = `${intervalSeconds}s`;
  const [rules, config] = [path.join(folder, "rules.yml"), path.join(folder, "site.yml")];
  fs.writeFileSync(rules, JSON.stringify({ groups }));
  // kube-prometheus's rules select this name of the job.
  const job = { job_name: "node-exporter", static_configs: [{ targets: addresses }] };
  const global = { scrape_interval: interval, evaluation_interval: interval };
  fs.writeFileSync(config, JSON.stringify({ global, rule_files: [rules], scrape_configs: [job] }));
  return config;
}

async function runPrometheus(stack: AsyncDisposableStack, folder: string, config: string): Promise<Running> {
  const { pid, port } = stack.use(await startPrometheus(folder, [], config));
  return { url: `http://127.0.0.1:${port}`, pids: new Map([["Prometheus", pid]]) };
}

async function runMon(
  stack: AsyncDisposableStack,
  folder: string,
  config: string,
  brokers: number,
  { installed, profile }: Site,
): Promise<Running> {
  const pids = new Map<string, number>();
  const start = (name: string, command: string, args: readonly string[]): Program => {
    const profiling = profile && {
      NODE_OPTIONS: `--cpu-prof --cpu-prof-dir="${profile}/${brokers} ${name}"`,
    };
    const all = [`--prometheus-config=${config}`, `--data-dir=${path.join(folder, name)}`, ...args];
    const program = stack.use(new Program(installed, command, all, { env: { HOME: folder, ...profiling } }));
    pids.set(name, program.pid);
    return program;
  };
  const peers = (await freePorts(brokers)).map((port) => ({ port, address: `127.0.0.1:${port}` }));
  const joining = ["--bootstrap", `--join=${peers.map(({ address }) => address)}`];
  const urls = await Promise.all(
    peers.map(({ port }, i) => {
      const member = brokers === 1 ? [] : [`--node-id=broker-${i}`, `--peer-port=${port}`, ...joining];
      const name = brokers === 1 ? "broker" : `broker ${i + 1}`;
      return start(name, "mon-broker", ["--grpc-port=0", "--http-port=0", ...member]).listening();
    }),
  );
  start("agent", "mon-agent", [`--broker=${urls[0]!.grpc}`, "--host-id=agent", "--log-level=error"]);
  return { url: urls[0]!.http, pids };
}

async function costOf(name: string, pid: number, seconds: number): Promise<ProcessCost> {
  const before = cpuSeconds(pid);
  const beganMs = performance.now();
  const cost = { residentBytes: 0, privateBytes: 0 };
  for (let second = 1; second <= seconds; second++) {
    await sleep(beganMs + 1_000 * second - performance.now());
    cost.residentBytes += memoryBytes(pid, "VmRSS") / seconds;
    cost.privateBytes += memoryBytes(pid, "RssAnon") / seconds;
  }
  return { name, cpuSeconds: cpuSeconds(pid) - before, ...cost };
}

async function assertComplete(url: string, { targets, groups }: Site): Promise<void> {
  const get = async (route: string) => JSON.parse(await (await fetch(`${url}/api/v1/${route}`)).text()).data;
  const query = 'sum(scrape_samples_scraped{job="node-exporter"})';
  const samples = Number((await get(`query?${new URLSearchParams({ query })}`)).result[0]?.value[1]);
  if (samples !== targets * seriesPerHost)
    throw new Error(`expected ${targets * seriesPerHost} scraped samples at ${url}, got ${samples}`);
  const names = new Set(groups.map(({ name }) => name));
  const shown: { name: string; rules: { name: string; health: string }[] }[] = (await get("rules")).groups;
  const rules = shown.filter(({ name }) => names.has(name)).flatMap((group) => group.rules);
  const [healthy, expected] = [
    rules.filter(({ health }) => health === "ok"),
    groups.flatMap((one) => one.rules),
  ];
  if (healthy.length !== expected.length)
    throw new Error(`expected ${expected.length} healthy rules at ${url}, got ${healthy.length}`);
}
