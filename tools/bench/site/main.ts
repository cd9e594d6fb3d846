/** `npm run bench -- site`: what a small site costs with mon and with Prometheus, including all idle work. */
import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import { parseArgs } from "node:util";
import { root } from "../../setup.mjs";
import { twoDigits, whole } from "../figures.ts";
import { installedPackage } from "../installed.ts";
import { describeMachine, machineDoubts, machineLine } from "../machine.ts";
import { integerOption } from "../options.ts";
import { seriesPerHost } from "../queries/fleet/workload.ts";
import { describePrometheus } from "../queries/servers.ts";
import { renderPages } from "../scrape/exporters.ts";
import { markdownTable } from "../table.ts";
import { ruleGroupsOf } from "./rules.ts";
import { measureSite, type ProcessCost, type Servers, type Site } from "./run.ts";

const ratioMax = 2.5;

const help = `Lets Prometheus, a broker with its agent, and a cluster with its agent scrape the same simulated node_exporters and evaluate the
same rules, all at the same time. It fails when one broker and its agent take more than ${ratioMax} times Prometheus's CPU time or
resident memory.

usage: npm run bench -- site [options] [rule files]

  --brokers <list>       numbers of brokers, with commas (default 1,3)
  --targets <n>          node_exporters (default 30)
  --interval <seconds>   between scrapes, and between evaluations (default 15)
  --warm <seconds>       before the measurement (default 300)
  --seconds <n>          of the measurement (default 300)
  --installed <folder>   another build of the package; by default apps/mon is built
  --profile <folder>     writes CPU profiles of mon's processes there, which slows them down
  --write                also writes docs/benchmarks/site.md
  --help                 shows this

Rule files and PrometheusRule manifests, such as manifests/*-prometheusRule.yaml of kube-prometheus, are added to a few built-in rules.
It takes a little over ten minutes by default, and needs Linux.`;

const options = {
  brokers: { type: "string", default: "1,3" },
  targets: { type: "string", default: "30" },
  interval: { type: "string", default: "15" },
  warm: { type: "string", default: "300" },
  seconds: { type: "string", default: "300" },
  installed: { type: "string" },
  profile: { type: "string" },
  write: { type: "boolean", default: false },
  help: { type: "boolean", default: false },
} as const;

const figures = ["cpuSeconds", "residentBytes", "privateBytes"] as const;

const { values, positionals } = parseArgs({ options, allowPositionals: true });
if (values.help) console.log(help);
else await main();

async function main(): Promise<void> {
  const kinds: Servers[] = values.brokers.split(",").map((text) => integerOption("brokers", text, 1));
  const site = siteOf();
  const machine = describeMachine();
  const doubts = machineDoubts(machine).map((doubt) => ` Note that ${doubt}.`);
  const [base, ...sides] = await Promise.all(
    ["prometheus" as const, ...kinds].map((servers) => measureSite(servers, site)),
  );
  const rows = [rowOf(await describePrometheus(), base!)];
  for (const [i, costs] of sides.entries()) {
    const ratios = figures.map((figure) => sumOf(costs, figure) / sumOf(base!, figure));
    if (kinds[i] === 1 && Math.max(ratios[0]!, ratios[1]!) > ratioMax) process.exitCode = 1;
    const title = kinds[i] === 1 ? "one broker and its agent" : `${kinds[i]} brokers and their agent`;
    rows.push(rowOf(title, costs, ratios), ...costs.map((cost) => rowOf(`– ${cost.name}`, [cost])));
  }
  const rules = site.groups.flatMap((group) => group.rules).length;
  const page = `${machineLine(machine)}${doubts.join("")}

${site.targets} simulated node_exporters with ${seriesPerHost} series each are scraped every ${site.intervalSeconds} s, and ${rules} rules in ${site.groups.length} groups are evaluated as often.
mon runs from its package with its default settings, so it also evaluates the starter rules, watches the hosts and collects the agent's own
metrics. All servers run at the same time, and are measured for ${site.seconds} s after the first ${site.warmSeconds} s.

${markdownTable(["", "CPU seconds", "resident MiB", "private MiB"], rows)}

Memory is the mean over the measurement. Resident memory counts the program's files once for each process, and private memory leaves them
out. The figures in parentheses are multiples of Prometheus's.`;
  console.log(page);
  if (!values.write) return;
  // The page must not name a folder of the machine.
  const words = process.argv
    .slice(2)
    .map((word) => (positionals.includes(word) ? path.basename(word) : word.replace(/[^=]*\/.*/, "FOLDER")));
  const command = ["npm run bench -- site", ...words].join(" ");
  fs.writeFileSync(
    path.join(root, "docs/benchmarks/site.md"),
    `# A small site\n\nWritten by \`${command}\`.\n\n${page}\n`,
  );
}

function siteOf(): Site {
  const given = (file: string): string => path.resolve(process.env.INIT_CWD ?? "", file);
  const targets = integerOption("targets", values.targets, 1);
  const intervalSeconds = integerOption("interval", values.interval, 1);
  const warmSeconds = integerOption("warm", values.warm, 0);
  const seconds = integerOption("seconds", values.seconds, 1);
  const scrapes = Math.ceil((warmSeconds + seconds) / intervalSeconds) + 2;
  return {
    targets,
    pages: renderPages({ targets, series: seriesPerHost }, scrapes),
    groups: ruleGroupsOf(positionals.map(given)),
    intervalSeconds,
    warmSeconds,
    seconds,
    installed: installedPackage(values.installed),
    profile: values.profile && given(values.profile),
  };
}

function sumOf(costs: readonly ProcessCost[], figure: (typeof figures)[number]): number {
  return costs.reduce((sum, cost) => sum + cost[figure], 0);
}

function rowOf(title: string, costs: readonly ProcessCost[], ratios?: readonly number[]): string[] {
  const cells = figures.map((figure, i) => {
    const sum = sumOf(costs, figure);
    const text = figure === "cpuSeconds" ? twoDigits(sum) : whole(sum / 2 ** 20);
    return ratios === undefined ? text : `${text} (${ratios[i]!.toFixed(1)})`;
  });
  return [title, ...cells];
}
