/** `npm run bench -- long`: a month and a year of history in mon and in VictoriaMetrics. */
import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import { parseArgs } from "node:util";
import { TempDirectory } from "../../harness/temp-directory.ts";
import { root } from "../../setup.mjs";
import { describeMachine, machineDoubts, machineLine } from "../machine.ts";
import { UsageError } from "../options.ts";
import { describeVictoriaMetrics } from "../victoria-metrics.ts";
import { History } from "./history.ts";
import { compareQueries, measureFootprints } from "./measure.ts";
import { type HistoryResults, renderLong } from "./page.ts";

const help = `Loads three histories into mon and VictoriaMetrics by remote write: a month of 80 hosts, a year of 10, and a day of 200 whole
node_exporters. It asks eight questions about the month and the year, and measures loading, disk, start-up time and idle memory. It fails
when mon refuses a query, or returns a partial response or a wrong value.

usage: npm run bench -- long [options]

  --only <names>    histories, with commas (default month,year,day)
  --rounds <n>      times that each question is asked and a broker is started, of which the median counts (default 3)
  --keep <folder>   keeps the loaded data there, and uses what it already has; the year begins to expire after 35 days
  --reload <names>  loads these kept histories again, with commas; month/mon names one server
  --load-only       only prepares the folder of --keep
  --write           also writes docs/benchmarks/long.md
  --help            shows this

example: npm run bench -- long --keep /var/tmp/long --reload month

Needs victoria-metrics on PATH. Without --keep, the temporary directory (TMPDIR) holds the data, about 1 GB.`;

const options = {
  only: { type: "string", default: "month,year,day" },
  rounds: { type: "string", default: "3" },
  keep: { type: "string" },
  reload: { type: "string" },
  "load-only": { type: "boolean", default: false },
  write: { type: "boolean", default: false },
  help: { type: "boolean", default: false },
} as const;
const names = ["month", "year", "day"] as const;
const servers = ["mon", "victoria-metrics"] as const;

const { values } = parseArgs({ options });
if (values.help) console.log(help);
else await run();

async function run(): Promise<void> {
  const rounds = Number(values.rounds);
  if (!Number.isInteger(rounds) || rounds < 1)
    throw new UsageError(`--rounds: expected at least 1, got ${values.rounds}`);
  if (values["load-only"] && values.keep === undefined) throw new UsageError("--load-only needs --keep");
  const reloaded = listOf(
    "reload",
    names.flatMap((name) => [name, ...servers.map((server) => `${name}/${server}`)]),
  );
  const peer = describeVictoriaMetrics();
  const machine = describeMachine([peer]);
  for (const doubt of machineDoubts(machine)) progress(doubt);

  await using temp = await TempDirectory.create();
  const parent = values.keep ?? temp.path;
  const results: HistoryResults[] = [];
  for (const name of listOf("only", names)) {
    const history = new History(parent, name);
    for (const server of servers)
      if (reloaded.includes(name) || reloaded.includes(`${name}/${server}`)) history.forget(server);
    const oneDay = name === "year" ? new History(parent, "day-of-year") : undefined;
    const [loads] = await Promise.all([history.load(servers, progress), oneDay?.load(["mon"], progress)]);
    if (values["load-only"]) {
      if (name !== "day") await history.references();
      continue;
    }
    progress(`measuring the ${name}`);
    const queries = name === "day" ? [] : await compareQueries(history, rounds);
    const footprints = oneDay === undefined ? [] : await measureFootprints([history, oneDay], rounds);
    if (queries.some(({ mon }) => mon.difference.different > 0)) {
      progress("mon returned wrong values");
      process.exitCode = 1;
    }
    results.push({ name, loads, queries, footprints });
  }
  if (results.length === 0) return;
  const page = `${machineLine(machine).slice(0, -1)}, ${peer}.\n\n${renderLong(results, rounds)}`;
  console.log(page);
  if (!values.write) return;
  // The page must not name a folder of the machine.
  const command = ["npm run bench -- long", ...process.argv.slice(2)].join(" ").replace(parent, "DIR");
  fs.writeFileSync(
    path.join(root, "docs/benchmarks/long.md"),
    `# A month and a year\n\nWritten by \`${command}\`.\n\n${page}\n`,
  );
}

function listOf<Name extends string>(option: "only" | "reload", known: readonly Name[]): Name[] {
  return (values[option]?.split(",") ?? []).map((given) => {
    const name = known.find((each) => each === given);
    if (name === undefined)
      throw new UsageError(`--${option}: expected some of ${known.join(",")}, got ${given}`);
    return name;
  });
}

function progress(text: string): void {
  console.error(`${new Date().toISOString().slice(11, 19)} ${text}`);
}
