/** `npm run bench -- scrape`: the CPU time of mon-agent and of vmagent for the same targets. */
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import { parseArgs } from "node:util";
import { root } from "../../setup.mjs";
import { describeMachine, machineDoubts, machineLine } from "../machine.ts";
import { UsageError } from "../options.ts";
import { seriesPerHost } from "../queries/fleet/workload.ts";
import { spread } from "../results.ts";
import { describeVictoriaMetrics } from "../victoria-metrics.ts";
import { type AgentCost, measureGroup } from "./group.ts";
import { type Cost, measure } from "./measure.ts";

const ratioMax = 2.5;
const groupRatioMax = 0.5;
const warmUp = 4;

const help = `Lets mon-agent and vmagent scrape the same simulated node_exporters, and checks that all samples are stored. It fails when
mon-agent takes more than ${ratioMax} times the CPU time of vmagent. One run of all cases takes about five minutes.

usage: npm run bench -- scrape [options]

  --only <cases>      with commas: 100 and 1000 targets, and one large target (default 100,1000,large)
  --group             compares one agent with the busiest of a scrape group of three instead, in about two minutes.
                      It fails above a ratio of ${groupRatioMax}, and the default case is 1000
  --interval <s>      the scrape interval in seconds (default 5, and 10 for 1000 targets)
  --scrapes <n>       measured scrapes of each target, after ${warmUp} to warm up (default 6)
  --runs <n>          runs of each case, of which the median counts (default 1)
  --profile <folder>  writes CPU profiles of the agent there, which slows it down
  --write             also writes docs/benchmarks/scrape.md, or scrape-group.md
  --help              shows this`;

const options = {
  only: { type: "string" },
  group: { type: "boolean", default: false },
  interval: { type: "string" },
  scrapes: { type: "string", default: "6" },
  runs: { type: "string", default: "1" },
  profile: { type: "string" },
  write: { type: "boolean", default: false },
  help: { type: "boolean", default: false },
} as const;

const workloads = new Map([
  ["100", { title: "100 node_exporters", targets: 100, intervalSeconds: 5, series: seriesPerHost }],
  ["1000", { title: "1,000 node_exporters", targets: 1_000, intervalSeconds: 10, series: seriesPerHost }],
  ["large", { title: "one with 100,000 series", targets: 1, intervalSeconds: 5, series: 100_000 }],
]);

const { values } = parseArgs({ options });
if (values.help) console.log(help);
else if (values.group) await compareWithGroup();
else await compareWithVmagent();

async function compareWithVmagent(): Promise<void> {
  const [scrapes, runs] = [countOf("scrapes"), countOf("runs")];
  const chosen = chosenWorkloads("100,1000,large");
  const peer = `vmagent of ${describeVictoriaMetrics()}`;
  const machine = describeMachine([peer]);
  const doubts = machineDoubts(machine).map((doubt) => ` Note that ${doubt}.`);
  const agent = buildAgent();

  const rows: string[] = [];
  for (const workload of chosen) {
    const { intervalSeconds } = workload;
    const results: { mon: Cost; vmagent: Cost }[] = [];
    for (let each = 1; each <= runs; each++) {
      console.error(`bench: ${workload.title}, run ${each} of ${runs}`);
      results.push(await measure(agent, workload, { intervalSeconds, warmUp, scrapes }));
    }
    const sides = [results.map(({ mon }) => mon), results.map(({ vmagent }) => vmagent)];
    const ratio = spread(
      results.map(({ mon, vmagent }) => mon.cpuSecondsPerSample / vmagent.cpuSecondsPerSample),
    );
    if (ratio.median > ratioMax) process.exitCode = 1;
    const cells = [
      `${workload.title}, every ${intervalSeconds} s`,
      ratio.median.toFixed(2) + (runs > 1 ? ` [${ratio.min.toFixed(2)}–${ratio.max.toFixed(2)}]` : ""),
      medians(sides, (cost) => cost.cpuSecondsPerSample * 1e6, 2),
      medians(sides, (cost) => cost.warmUpCpuSeconds, 1),
      medians(sides, (cost) => cost.residentBytesMax / 2 ** 20, 0),
    ];
    rows.push(`| ${cells.join(" | ")} |`);
    console.error(`bench: ${rows.at(-1)}`);
  }

  const page = `${machineLine(machine).slice(0, -1)}, ${peer}.${doubts.join("")}

The packed \`mon-agent\` and vmagent run at the same time, each with a directory for its disk buffer. The agent reports to a broker, and
vmagent to VictoriaMetrics. A simulated node_exporter has the ${seriesPerHost} series of the [fleet](fleet.md), with values that change, and responds
with gzip. Each target is scraped ${warmUp} times to warm up, and then ${scrapes} times for the measurement. Afterwards, the number and the sum
of each metric's samples in both servers matched what the targets had served.

Pairs of figures are \`mon-agent\` / vmagent.

| targets | ratio of CPU time | CPU µs a sample | CPU seconds of start and warm-up | peak resident MiB |
| --- | --: | --: | --: | --: |
${rows.join("\n")}`;
  show("scrape.md", "Scraping", page);
}

async function compareWithGroup(): Promise<void> {
  const [scrapes, runs] = [countOf("scrapes"), countOf("runs")];
  const chosen = chosenWorkloads("1000");
  const machine = describeMachine([]);
  const doubts = machineDoubts(machine).map((doubt) => ` Note that ${doubt}.`);
  const agent = buildAgent();

  const rows: string[] = [];
  for (const { title, intervalSeconds, ...workload } of chosen) {
    const results: { single: AgentCost; busiest: AgentCost }[] = [];
    for (let each = 1; each <= runs; each++) {
      console.error(`bench: ${title}, run ${each} of ${runs}`);
      results.push(await measureGroup(agent, workload, { intervalSeconds, warmUp, scrapes }));
    }
    const ratio = spread(results.map(({ single, busiest }) => busiest.cpuSeconds / single.cpuSeconds)).median;
    if (ratio > groupRatioMax) process.exitCode = 1;
    const sides = [results.map(({ busiest }) => busiest), results.map(({ single }) => single)];
    const cells = [
      `${title}, every ${intervalSeconds} s`,
      ratio.toFixed(2),
      medians(sides, (cost) => cost.cpuSeconds, 2),
      medians(sides, (cost) => cost.residentBytesMax / 2 ** 20, 0),
    ];
    rows.push(`| ${cells.join(" | ")} |`);
  }

  const page = `${machineLine(machine)}${doubts.join("")}

One packed \`mon-agent\` without a group and a [scrape group](../scraping.md#share-the-targets) of three run at the same time. Each side has its
own broker and [simulated node_exporters](scrape.md). Each target is scraped ${warmUp} times to warm up, and then ${scrapes} times for the measurement.

Ratios and pairs of figures are the busiest agent of the group / the single agent.

| targets | ratio of CPU time | CPU seconds | peak resident MiB |
| --- | --: | --: | --: |
${rows.join("\n")}`;
  show("scrape-group.md", "Scraping in a group", page);
}

function chosenWorkloads(defaults: string) {
  return (values.only ?? defaults).split(",").map((name) => {
    const workload = workloads.get(name);
    if (workload === undefined)
      throw new UsageError(`--only: expected 100, 1000 or large, got ${values.only}`);
    return values.interval === undefined ? workload : { ...workload, intervalSeconds: countOf("interval") };
  });
}

/** @returns the arguments of Node that run the packed agent */
function buildAgent(): string[] {
  execFileSync(process.execPath, ["--conditions=@mon/source", "apps/agent/build.ts"], { cwd: root });
  const profiling = values.profile === undefined ? [] : ["--cpu-prof", `--cpu-prof-dir=${values.profile}`];
  return [...profiling, path.join(root, "apps/agent/dist/bin/mon-agent.cjs")];
}

/** Formats the median of each side's runs. */
function medians<T>(sides: readonly T[][], read: (cost: T) => number, digits: number): string {
  return sides.map((costs) => spread(costs.map(read)).median.toFixed(digits)).join(" / ");
}

function show(file: string, title: string, page: string): void {
  console.log(page);
  const command = `npm run bench -- scrape ${process.argv.slice(2).join(" ")}`;
  if (values.write)
    fs.writeFileSync(
      path.join(root, "docs/benchmarks", file),
      `# ${title}\n\nWritten by \`${command}\`.\n\n${page}\n`,
    );
}

function countOf(name: "interval" | "scrapes" | "runs"): number {
  const count = Number(values[name]);
  if (Number.isInteger(count) && count >= 1) return count;
  throw new UsageError(`--${name}: expected a positive integer, got ${values[name]}`);
}
