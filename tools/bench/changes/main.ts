/** `npm run bench -- changes`: "What changed?" over a fleet, beside a plain read of the same samples. */
import fs from "node:fs";
import { request } from "node:http";
import path from "node:path";
import process from "node:process";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { parseArgs } from "node:util";
import { createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { LevelStore } from "@mon/level-store";
import { ChangeService } from "@mon/proto";
import { newestChunkVersion, selectSamples, type TimeRange } from "@mon/store";
import { TempDirectory } from "../../harness/temp-directory.ts";
import { root } from "../../setup.mjs";
import { cpuSeconds, memoryBytes } from "../cpu-time.ts";
import { jsonLinesOf } from "../import/json-lines.ts";
import { describeMachine, machineDoubts, machineLine } from "../machine.ts";
import { UsageError } from "../options.ts";
import { percentile } from "../percentile.ts";
import { seriesPerHost } from "../queries/fleet/workload.ts";
import { startMon } from "../queries/servers.ts";
import { startBroker } from "../server.ts";

const help = `Asks a broker what changed in the last hour of a fleet of node_exporters, and reads the same samples from its store. It fails
when the question takes more than twice as long as the read, or when the broker examines only a sample of the series.

usage: npm run bench -- changes [options]

  --series <n>    series, rounded up to whole hosts (default 100000)
  --runs <n>      timed runs, after one that warms up (default 5)
  --dir <path>    keeps the data in this directory, and uses it if it exists; --series must be the same then
  --fill          only fills that directory
  --write         also writes docs/benchmarks/changes.md
  --help          shows this`;

const options = {
  series: { type: "string", default: "100000" },
  runs: { type: "string", default: "5" },
  dir: { type: "string" },
  fill: { type: "boolean", default: false },
  write: { type: "boolean", default: false },
  help: { type: "boolean", default: false },
} as const;

const hourMs = 3_600_000;
const intervalMs = 15_000;
const timeRatioMax = 2;
const settings = ["alerts.starterRules=false"];

/** The medians of some runs. */
interface Cost {
  readonly seconds: number;
  readonly cpuSeconds: number;
}

const { values } = parseArgs({ options });
if (values.help) console.log(help);
else await run();

async function run(): Promise<void> {
  const [hosts, runs] = [Math.ceil(Number(values.series) / seriesPerHost), Number(values.runs)];
  if (!(hosts >= 1 && runs >= 1)) throw new UsageError("changes: expected at least 1 series and 1 run");
  const machine = describeMachine();
  const doubts = machineDoubts(machine).map((doubt) => ` Note that ${doubt}.`);
  await using temp = await TempDirectory.create();
  const folder = values.dir ?? path.join(temp.path, "mon");
  if (!fs.existsSync(folder)) await fill(folder, hosts);
  if (values.fill) return;

  const read = await timeReads(folder, runs);
  const asked = await timeQuestions(folder, read.window, runs);
  const { response } = asked;
  const row = (title: string, { seconds, cpuSeconds: cpu }: Cost): string =>
    `| ${title} | ${seconds.toFixed(2)} | ${cpu.toFixed(2)} | ${(seconds / read.both.seconds).toFixed(2)} |`;
  const page = `${machineLine(machine)}${doubts.join("")}

${hosts} hosts have the ${seriesPerHost} series of a node_exporter, scraped every 15 s, as in the [fleet](fleet.md). The window is their last hour, and
the baseline is the hour before: ${digits(read.samples)} samples of ${digits(read.series)} series together. The read calls the store on disk directly, in
one process, and only counts the samples. The question goes to a broker with the default limits and without alert rules, over gRPC.
Each figure is the median of ${runs} runs after one that warms up. The goal is at most ${timeRatioMax} × the time of reading the baseline and the window.

| | seconds | CPU seconds | ratio to the read |
| --- | --: | --: | --: |
${row("read the baseline and the window", read.both)}
${row("What changed?", asked.cost)}
${row("read the window only", read.windowOnly)}

The broker examined ${response.sampled ? "a sample of" : "all"} ${digits(response.seriesExamined)} series, and found changes in ${digits(response.seriesChanged)}. Most of those appeared or stopped, because the
workload replaces hosts and network devices. The broker's longest turn of the event loop took ${digits(asked.turnMsMax)} ms of CPU time, and its peak resident memory was ${digits(asked.residentBytesMax / 2 ** 20)} MiB.`;
  console.log(page);
  if (response.sampled || asked.cost.seconds > timeRatioMax * read.both.seconds) process.exitCode = 1;
  const command = `npm run bench -- changes --series ${values.series} --runs ${runs} --write`;
  if (values.write)
    fs.writeFileSync(
      path.join(root, "docs/benchmarks/changes.md"),
      `# What changed?\n\nWritten by \`${command}\`.\n\n${page}\n`,
    );
}

/** Imports two hours of the fleet, and packs them as the broker would in time. */
async function fill(folder: string, hosts: number): Promise<void> {
  const fleet = { hosts, scrapes: (2 * hourMs) / intervalMs, intervalMs, endMs: Date.now(), prefix: "" };
  {
    await using server = await startMon(folder, settings);
    const sending = request(`http://127.0.0.1:${server.port}/api/v1/import`, { method: "POST" });
    const problem = new Promise<string>((resolve) =>
      sending.on("response", (response) => resolve(text(response))),
    );
    await pipeline(jsonLinesOf(fleet, "host"), sending);
    if ((await problem) !== "") throw new Error(`the import failed: ${await problem}`);
  }
  await using store = await openStore(folder);
  await store.pack(fleet.endMs + 4 * hourMs);
}

async function openStore(folder: string): Promise<LevelStore> {
  const store = new LevelStore({
    directory: path.join(folder, "store"),
    now: Date.now,
    chunkVersion: () => newestChunkVersion,
  });
  await store.open();
  return store;
}

async function timeReads(folder: string, runs: number) {
  await using store = await openStore(folder);
  const endMs = (await store.hosts({ limit: 1 }))[0]!.lastSeenMs;
  const window = { startMs: endMs - hourMs, endMs };
  let [series, samples] = [0, 0];
  const read = async (range: TimeRange): Promise<void> => {
    [series, samples] = [0, 0];
    for await (const host of selectSamples(store, { range })) {
      series += host.runs.length;
      for (const { values } of host.runs) samples += values.length;
    }
  };
  const windowOnly = await costOf(process.pid, runs, () => read(window));
  const both = await costOf(process.pid, runs, () => read({ startMs: endMs - 2 * hourMs, endMs }));
  return { window, windowOnly, both, series, samples };
}

async function timeQuestions(dataDir: string, { startMs, endMs }: TimeRange, runs: number) {
  const args = settings.flatMap((setting) => ["--set", setting]);
  await using broker = await startBroker({ dataDir, args, hasLoopDelay: true });
  const client = createClient(
    ChangeService,
    createGrpcTransport({ baseUrl: `http://127.0.0.1:${broker.port}` }),
  );
  const ask = () => client.findChanges({ startMs: BigInt(startMs), endMs: BigInt(endMs) });
  const response = await ask();
  await broker.loopDelay!.next({ isWithoutCauses: true });
  const cost = await costOf(broker.pid, runs, ask);
  const { cpuMaxMs } = await broker.loopDelay!.next({ isWithoutCauses: true });
  return { response, cost, turnMsMax: cpuMaxMs, residentBytesMax: memoryBytes(broker.pid, "VmHWM") };
}

async function costOf(pid: number, runs: number, work: () => Promise<unknown>): Promise<Cost> {
  await work();
  const costs: Cost[] = [];
  while (costs.length < runs) {
    const [startMs, cpuBefore] = [performance.now(), cpuSeconds(pid)];
    await work();
    costs.push({ seconds: (performance.now() - startMs) / 1_000, cpuSeconds: cpuSeconds(pid) - cpuBefore });
  }
  const median = (key: keyof Cost): number =>
    percentile(
      costs.map((cost) => cost[key]).sort((a, b) => a - b),
      0.5,
    );
  return { seconds: median("seconds"), cpuSeconds: median("cpuSeconds") };
}

function digits(number: number): string {
  return Math.round(number).toLocaleString("en-US");
}
