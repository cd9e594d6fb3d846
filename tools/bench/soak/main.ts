/** `npm run bench:soak`: a broker's memory while hosts come and go. `--help` shows the options. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { TempDirectory } from "../../harness/temp-directory.ts";
import { root } from "../../setup.mjs";
import { whole } from "../figures.ts";
import { installPackages } from "../install/packages.ts";
import { startBroker, type Usage } from "../install/program.ts";
import { samplesPerReport } from "../install/simulated-host.ts";
import { describeMachine, machineLine } from "../machine.ts";
import { markdownTable } from "../table.ts";
import { liveHosts, queryPauseMs, replacedHostsPerMinute, reportIntervalMs, Workload } from "./workload.ts";

const help = `npm run bench:soak -- --cgroup DIR [--minutes 30] [--write]

Runs the packed broker under the memory limit of a cgroup, as a container does, with reports and queries. Prints its
memory each minute. Fails if the broker ends, a sample is lost, or a query fails.

  --cgroup DIR   the cgroup that the broker joins. To make one, as root:
                   mkdir /sys/fs/cgroup/mon && echo 512M > /sys/fs/cgroup/mon/memory.max
  --write        writes docs/benchmarks/soak.md, too`;

const resultFile = path.join(root, "docs", "benchmarks", "soak.md");
const readingsPerMinute = 12;
const tableRows = 6;
/** Queries look back for five minutes, and the broker's lists of hosts take about as long to fill. */
const warmUpMinutes = 5;

await main();

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      help: { type: "boolean" },
      cgroup: { type: "string" },
      minutes: { type: "string", default: "30" },
      write: { type: "boolean" },
    },
  });
  const { cgroup } = values;
  if (values.help || cgroup === undefined) {
    console.log(help);
    process.exitCode = values.help ? 0 : 2;
    return;
  }
  const limitMiB = mebibytes(limitBytes(cgroup));
  const machine = describeMachine();
  await using scratch = await TempDirectory.create();
  const [product] = await installPackages(scratch.path);
  await using broker = startBroker(product!.folder, path.join(scratch.path, "data"), [], { cgroup });
  await using workload = new Workload(await broker.serving());
  const read = broker.measure();
  console.log(`warming up for ${warmUpMinutes} minutes`);
  await sleep(warmUpMinutes * 60_000);
  const minutes: Usage[][] = [];
  while (minutes.length < Number(values.minutes)) {
    const readings: Usage[] = [];
    while (readings.length < readingsPerMinute)
      readings.push(await sleep(60_000 / readingsPerMinute).then(read));
    minutes.push(readings);
    const [least, mean, most, resident] = summarize(readings);
    console.log(`minute ${minutes.length}: private ${mean} MiB [${least}–${most}], resident ${resident} MiB`);
  }
  const { acked, rejected, dropped } = workload.samples;
  const text = `# Memory under churn

Written by \`npm run bench:soak -- --cgroup DIR --minutes ${values.minutes} --write\`. The code is in \`tools/bench/soak\`.

${machineLine(machine)}

The packed broker has default settings, and a cgroup of ${limitMiB} MiB. ${whole(liveHosts)} hosts send ${samplesPerReport} samples every ${reportIntervalMs / 1_000} s,
and ${replacedHostsPerMinute} of them are replaced each minute. A query over all hosts follows the one before after ${queryPauseMs / 1_000} s.
The table begins after ${warmUpMinutes} minutes, when the time that a query looks back has filled with hosts.

${table(minutes)}

Samples: ${whole(acked)} stored, ${whole(rejected + dropped)} lost. Queries: ${whole(workload.queriesAnswered)} answered, ${whole(workload.queriesFailed)} failed.
Private memory leaves out mapped files, which the kernel can take back.
`;
  console.log(text);
  if (values.write) writeFileSync(resultFile, text);
  if (rejected + dropped + workload.queriesFailed > 0) process.exitCode = 1;
}

function table(minutes: readonly Usage[][]): string {
  const size = Math.ceil(minutes.length / tableRows);
  const rows: string[][] = [];
  for (let first = 0; first < minutes.length; first += size) {
    const stretch = minutes.slice(first, first + size);
    rows.push([`${first}–${first + stretch.length}`, ...summarize(stretch.flat())]);
  }
  return markdownTable(["minutes", "private MiB: least", "mean", "most", "resident MiB: most"], rows);
}

function summarize(readings: readonly Usage[]): string[] {
  const bytes = readings.map(({ privateBytes }) => privateBytes);
  const mean = bytes.reduce((sum, each) => sum + each) / bytes.length;
  const resident = Math.max(...readings.map(({ residentBytes }) => residentBytes));
  return [Math.min(...bytes), mean, Math.max(...bytes), resident].map(mebibytes);
}

function limitBytes(cgroup: string): number {
  const file = ["memory.max", "memory.limit_in_bytes"]
    .map((name) => path.join(cgroup, name))
    .find(existsSync);
  if (file === undefined)
    throw new Error(`${cgroup} is no cgroup with a memory limit; --help shows how to make one`);
  return Number(readFileSync(file, "latin1"));
}

function mebibytes(bytes: number): string {
  return whole(bytes / 2 ** 20);
}
