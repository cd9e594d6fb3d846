/** `npm run bench -- histograms`: the same native histograms in mon and in Prometheus. */
import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import { parseArgs } from "node:util";
import { TempDirectory } from "../../harness/temp-directory.ts";
import { root } from "../../setup.mjs";
import { cpuSeconds } from "../cpu-time.ts";
import { describeMachine, machineDoubts, machineLine } from "../machine.ts";
import { UsageError } from "../options.ts";
import { valuesOfResponse } from "../queries/fleet/answers.ts";
import { pathOf } from "../queries/fleet/questions.ts";
import { get, timeInTurns, urlOf } from "../queries/fleet/run.ts";
import { describePrometheus, type QueryServer } from "../queries/servers.ts";
import { type Load, load, type ServerName, start } from "./load.ts";
import { type Comparison, renderHistograms } from "./page.ts";
import { type Question, questionsOf } from "./workload.ts";

const help = `Loads six hours of 1,000 native histograms with 50 buckets into mon and Prometheus. It measures their disk space, and the time
of a p99 by service. It fails when their values differ.

usage: npm run bench -- histograms [options]

  --runs <n>        times that each query is measured, of which the median counts (default 3)
  --keep <folder>   keeps the loaded data there, and uses what it already has
  --reload          loads mon's kept data again
  --write           also writes docs/benchmarks/histograms.md
  --help            shows this

example: npm run bench -- histograms --keep /var/tmp/histograms --runs 1`;

const { values } = parseArgs({
  options: {
    runs: { type: "string", default: "3" },
    keep: { type: "string" },
    reload: { type: "boolean", default: false },
    write: { type: "boolean", default: false },
    help: { type: "boolean", default: false },
  },
});
const hourMs = 3_600_000;
if (values.help) console.log(help);
else await run();

async function run(): Promise<void> {
  const runs = Number(values.runs);
  if (!Number.isInteger(runs) || runs < 1)
    throw new UsageError(`--runs: expected at least 1, got ${values.runs}`);
  const peer = await describePrometheus();
  const machine = describeMachine([peer]);
  for (const doubt of machineDoubts(machine)) console.error(doubt);

  await using temp = await TempDirectory.create();
  const folder = values.keep ?? temp.path;
  const { endMs, loads } = await prepare(folder);
  await using prometheus = await start(folder, "prometheus");
  await using mon = await start(folder, "mon");
  const comparisons: Comparison[] = [];
  for (const question of questionsOf(endMs))
    comparisons.push(await compare(question, [mon, prometheus], runs));

  const page = `${machineLine(machine).slice(0, -1)}, ${peer}.\n\n${renderHistograms(loads, comparisons, runs)}`;
  console.log(page);
  if (comparisons.some(({ different }) => different > 0)) process.exitCode = 1;
  else if (values.write) {
    const text = `# Native histograms\n\nWritten by \`npm run bench -- histograms --runs ${runs} --write\`.\n\n${page}\n`;
    fs.writeFileSync(path.join(root, "docs/benchmarks/histograms.md"), text);
  }
}

/** Loads the servers whose data the folder lacks. A file there records the end of the data and the cost of each complete load. */
async function prepare(folder: string): Promise<{ readonly endMs: number; readonly loads: Load[] }> {
  const file = path.join(folder, "loads.json");
  const kept: { readonly endMs: number } & Partial<Record<ServerName, Load | undefined>> = fs.existsSync(file)
    ? JSON.parse(fs.readFileSync(file, "utf8"))
    : { endMs: (Math.floor(Date.now() / hourMs) - 1) * hourMs };
  const record = (name: ServerName, cost: Load | undefined): void => {
    kept[name] = cost;
    fs.writeFileSync(file, JSON.stringify(kept));
  };
  fs.mkdirSync(folder, { recursive: true });
  if (values.reload) record("mon", undefined);
  for (const name of ["prometheus", "mon"] as const) {
    if (kept[name] !== undefined) continue;
    console.error(`loading ${name}`);
    record(name, await load(folder, name, kept.endMs));
  }
  return { endMs: kept.endMs, loads: [kept.mon!, kept.prometheus!] };
}

/** @param servers - mon, and then Prometheus, whose values are the reference */
async function compare(
  { name, request, tolerance }: Question,
  servers: readonly QueryServer[],
  runs: number,
): Promise<Comparison> {
  console.error(`asking for the ${name}`);
  const [own, other] = await Promise.all(servers.map((server) => get(urlOf(server) + pathOf(request))));
  const { warnings = [] } = JSON.parse(own!);
  if (warnings.length > 0) throw new Error(`mon's response has warnings: ${warnings.join("; ")}`);
  const reference = valuesOfResponse(other!);
  if (reference.size === 0) throw new Error("Prometheus returned no values");
  const cpuBefore = servers.map(({ pid }) => cpuSeconds(pid));
  const timings = await timeInTurns(
    servers.map((server) => ({ server, tolerance, requests: [request], references: [reference] })),
    runs,
  );
  return {
    name,
    ...timings[0]!.difference,
    mediansMs: timings.map(({ medianMs }) => medianMs),
    cpuMs: servers.map(({ pid }, i) => (1_000 * (cpuSeconds(pid) - cpuBefore[i]!)) / runs),
  };
}
