/** `npm run bench -- scrape`: the CPU time of one agent and of a scrape group for the same targets. */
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
import { type AgentCost, measureGroup } from "./group.ts";

const ratioMax = 0.5;
const warmUp = 4;

const help = `Lets one mon-agent and a scrape group of three scrape the same simulated node_exporters, in about two minutes. It fails
when the busiest agent of the group takes more than ${ratioMax} times the CPU time of the single one.

usage: npm run bench -- scrape [options]

  --only <cases>      with commas: 100 and 1000 targets, and one large target (default 1000)
  --interval <s>      the scrape interval in seconds (default 5, and 10 for 1000 targets)
  --scrapes <n>       measured scrapes of each target, after ${warmUp} to warm up (default 6)
  --runs <n>          runs of each case, of which the median counts (default 1)
  --profile <folder>  writes CPU profiles of the agent there, which slows it down
  --write             also writes docs/benchmarks/scrape-group.md
  --help              shows this`;

const options = {
  only: { type: "string", default: "1000" },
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
else await compareWithGroup();

async function compareWithGroup(): Promise<void> {
  const [scrapes, runs] = [countOf("scrapes"), countOf("runs")];
  const chosen = chosenWorkloads();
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
    if (ratio > ratioMax) process.exitCode = 1;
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
own broker and simulated node_exporters with ${seriesPerHost} series. Each target is scraped ${warmUp} times to warm up, and then ${scrapes} times for the measurement.

Ratios and pairs of figures are the busiest agent of the group / the single agent.

| targets | ratio of CPU time | CPU seconds | peak resident MiB |
| --- | --: | --: | --: |
${rows.join("\n")}`;
  show(page);
}

function chosenWorkloads() {
  return values.only.split(",").map((name) => {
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

function show(page: string): void {
  console.log(page);
  const command = `npm run bench -- scrape ${process.argv.slice(2).join(" ")}`;
  if (values.write)
    fs.writeFileSync(
      path.join(root, "docs/benchmarks/scrape-group.md"),
      `# Scraping in a group\n\nWritten by \`${command}\`.\n\n${page}\n`,
    );
}

function countOf(name: "interval" | "scrapes" | "runs"): number {
  const count = Number(values[name]);
  if (Number.isInteger(count) && count >= 1) return count;
  throw new UsageError(`--${name}: expected a positive integer, got ${values[name]}`);
}
