/** `npm run bench -- commands`: the time of each command of monctl, each HTTP route and each page of the console. */
import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import { parseArgs } from "node:util";
import { root } from "../../setup.mjs";
import { whole } from "../figures.ts";
import { installedPackage } from "../installed.ts";
import { describeMachine, machineDoubts, machineLine } from "../machine.ts";
import { integerOption, UsageError } from "../options.ts";
import { type DataName, dataSets } from "./data.ts";
import { type CommandCase, limitMs, problemsOf, renderCommands } from "./page.ts";
import { type Timing, timeSteps } from "./run.ts";

const help = `Runs each command of monctl, each route of the HTTP API and each page of the console once, against brokers that keep receiving data.
It fails when a step fails, or when an interactive step or a write of another host takes more than ${limitMs / 1_000} s.

usage: npm run bench -- commands [options]

  --data <list>          fleet, kubernetes and devices, with commas (default all)
  --brokers <list>       numbers of brokers, with commas (default 1,3)
  --hosts <n>            node_exporters of the fleet (default 100)
  --nodes <n>            Kubernetes nodes (default 50)
  --devices <n>          devices (default 20000)
  --minutes <n>          the history of the fleet and of Kubernetes (default 60)
  --only <expression>    runs only the steps whose names match
  --installed <folder>   another build of the package; by default apps/mon is built
  --write                also writes docs/benchmarks/commands.md
  --help                 shows this

example: npm run bench -- commands --data devices --brokers 1 --only 'usage|labels'

Each case takes two to five minutes. Needs Linux, and Chromium in /usr/bin or at MON_CHROMIUM.`;

const options = {
  data: { type: "string", default: Object.keys(dataSets).join() },
  brokers: { type: "string", default: "1,3" },
  hosts: { type: "string", default: "100" },
  nodes: { type: "string", default: "50" },
  devices: { type: "string", default: "20000" },
  minutes: { type: "string", default: "60" },
  only: { type: "string", default: "" },
  installed: { type: "string" },
  write: { type: "boolean", default: false },
  help: { type: "boolean", default: false },
} as const;

const { values } = parseArgs({ options });
if (values.help) console.log(help);
else await main();

async function main(): Promise<void> {
  const sizes = {
    hosts: integerOption("hosts", values.hosts, 1),
    nodes: integerOption("nodes", values.nodes, 1),
    devices: integerOption("devices", values.devices, 1_000),
    minutes: integerOption("minutes", values.minutes, 1),
  };
  const names = values.data.split(",").map(dataNameOf);
  const counts = values.brokers.split(",").map((text) => integerOption("brokers", text, 1));
  const only = new RegExp(values.only);
  const installed = installedPackage(values.installed);
  const machine = describeMachine();
  const doubts = machineDoubts(machine).map((doubt) => ` Note that ${doubt}.`);
  const cases: CommandCase[] = [];
  const descriptions = new Map<string, string>();
  for (const name of names) {
    for (const brokers of counts) {
      const one: CommandCase = { title: `${name}, ${brokers}`, timings: [] };
      const data = dataSets[name](sizes);
      cases.push(one);
      descriptions.set(name, `- ${name}: ${data.description}. \`$metric\` is \`${data.metric}\`.`);
      const onTiming = (timing: Timing): void => {
        const { ms, cpuMs, writeMs, failure = "" } = timing;
        const figures = `${whole(ms)} ms, CPU ${whole(cpuMs)} ms, write ${whole(writeMs)} ms`;
        console.error(`${one.title}: ${timing.name}: ${figures} ${failure}`);
        one.timings.push(timing);
      };
      await timeSteps({ data, brokers, installed, only, onTiming });
    }
  }
  if (cases.flatMap(problemsOf).length > 0) process.exitCode = 1;
  const page = `${machineLine(machine)}${doubts.join("")}

Each step runs once, against one broker or a cluster that keeps receiving its data. The columns name the data and the number of brokers.

${[...descriptions.values()].join("\n")}

A command's time includes the start of \`monctl\`. A page is opened in a new window of a headless Chromium, and its time ends with its last
response. The brokers, the senders and the clients share the machine. The figure in parentheses is the CPU time of the busiest broker
meanwhile, which includes the reports and its background work.

${renderCommands(cases)}`;
  console.log(page);
  if (!values.write) return;
  // The page must not name a folder of the machine.
  const command = ["npm run bench -- commands", ...process.argv.slice(2)]
    .map((word) => (values.installed === undefined ? word : word.replace(values.installed, "FOLDER")))
    .join(" ");
  fs.writeFileSync(
    path.join(root, "docs/benchmarks/commands.md"),
    `# Commands, routes and pages\n\nWritten by \`${command}\`.\n\n${page}\n`,
  );
}

function dataNameOf(name: string): DataName {
  if (Object.hasOwn(dataSets, name)) return name as DataName;
  throw new UsageError(`--data: expected ${Object.keys(dataSets).join(", ")}, got ${name}`);
}
