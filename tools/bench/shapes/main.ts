/** `npm run bench -- shapes`: many small hosts, and other unusual data, in mon and VictoriaMetrics. */
import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import { parseArgs } from "node:util";
import { freePorts } from "../../harness/free-port.ts";
import { TempDirectory } from "../../harness/temp-directory.ts";
import { root } from "../../setup.mjs";
import { whole } from "../figures.ts";
import { describeMachine, machineDoubts, machineLine } from "../machine.ts";
import { integerOption } from "../options.ts";
import { startCluster } from "../queries/fleet/cluster.ts";
import { urlOf } from "../queries/fleet/run.ts";
import { startMon, startVictoriaMetrics } from "../queries/servers.ts";
import { describeVictoriaMetrics } from "../victoria-metrics.ts";
import { renderShapes, type ShapeCase } from "./page.ts";
import { ShapeRequests } from "./requests.ts";
import { runShape, type ShapeCost } from "./run.ts";
import { Destination, grpcTo, remoteWriteTo } from "./sender.ts";
import { type CaseName, caseNameOf, type ShapeSize, shapeOf } from "./shapes.ts";

const help = `Sends the same samples to mon and VictoriaMetrics in real time, and measures the writes and a few queries. It fails unless both have
exactly the samples that they acknowledged.

usage: npm run bench -- shapes [options]

  --shapes <list>        with commas (default devices):
                           devices     hosts with one to five series
                           agents      the same, but mon gets them as reports by gRPC
                           functions   hosts with one to five series that report once
                           rules       the series of 50 recording rules
                           source      one huge target
                           ended       pods that ended hours ago
  --counts <list>        numbers of hosts or series, with commas (default 20000,200000)
  --rounds <n>           reports of each source (default 4)
  --interval <seconds>   between them (default 15)
  --brokers <n>          brokers (default 1)
  --runs <n>             repeats all cases, and prints medians and ranges (default 1)
  --script <file>        the entry point of another build of the broker, such as the installed one
  --set <key=value>      a setting of the brokers; may be repeated
  --write                also writes docs/benchmarks/shapes.md
  --help                 shows this

example: npm run bench -- shapes --shapes devices,functions --counts 20000

Each case takes one to two minutes. Needs Linux, and victoria-metrics on PATH. The temporary directory (TMPDIR) holds the data.`;

const options = {
  shapes: { type: "string", default: "devices" },
  counts: { type: "string", default: "20000,200000" },
  rounds: { type: "string", default: "4" },
  interval: { type: "string", default: "15" },
  brokers: { type: "string", default: "1" },
  runs: { type: "string", default: "1" },
  script: { type: "string" },
  set: { type: "string", multiple: true },
  write: { type: "boolean", default: false },
  help: { type: "boolean", default: false },
} as const;

const { values } = parseArgs({ options });
if (values.help) console.log(help);
else await main();

async function main(): Promise<void> {
  const rounds = integerOption("rounds", values.rounds, 2);
  const intervalMs = 1_000 * integerOption("interval", values.interval, 1);
  const runs = integerOption("runs", values.runs, 1);
  const cases = values.shapes.split(",").flatMap((name) =>
    values.counts.split(",").map((text): ShapeCase & { readonly name: CaseName; readonly count: number } => {
      const count = integerOption("counts", text, 1_000);
      return { name: caseNameOf(name), count, title: `${name}, ${whole(count)}`, runs: [] };
    }),
  );
  const machine = describeMachine();
  for (const doubt of machineDoubts(machine)) console.error(doubt);
  for (let run = 1; run <= runs; run++) {
    for (const { name, count, title, runs: costs } of cases) {
      console.error(`run ${run} of ${runs}: ${title}`);
      costs.push(await measure(name, { count, rounds, intervalMs }));
    }
  }
  if (cases.some((one) => one.runs.flat().some(({ problems }) => problems.length > 0))) process.exitCode = 1;

  const method = `Both servers start empty with their defaults, and get the same ${rounds} rounds of samples at the same time, ${intervalMs / 1_000} s apart. VictoriaMetrics
has no cache and no latency offset. CPU time includes all that a process does, so mon's also covers watching the hosts and the starter rules. Each query
runs once. ${runs > 1 ? `The figures are medians of ${runs} runs, with their ranges.` : "The figures are from one run."}`;
  const page = [machineLine(machine), method, renderShapes(cases, describeVictoriaMetrics())].join("\n\n");
  console.log(page);
  if (!values.write) return;
  // The page must not name a file of the machine.
  const command = ["npm run bench -- shapes", ...process.argv.slice(2)]
    .map((word) => (values.script === undefined ? word : word.replace(values.script, "FILE")))
    .join(" ");
  fs.writeFileSync(
    path.join(root, "docs/benchmarks/shapes.md"),
    `# Many small hosts, and other shapes of data\n\nWritten by \`${command}\`.\n\n${page}\n`,
  );
}

async function measure(name: CaseName, size: ShapeSize): Promise<ShapeCost[]> {
  const shape = shapeOf(name, size);
  const requests = new ShapeRequests(shape);
  await using temp = await TempDirectory.create();
  await using stack = new AsyncDisposableStack();
  const folder = path.join(temp.path, "mon");
  const { set = [] } = values;
  const start = { script: values.script && path.resolve(process.env.INIT_CWD ?? "", values.script) };
  const count = integerOption("brokers", values.brokers, 1);
  const brokers =
    count === 1
      ? [stack.use(await startMon(folder, set, start))]
      : stack.use(await startCluster(folder, await freePorts(count), set, start)).members;
  const flags = ["-search.latencyOffset=0s", "-search.disableCache"];
  const peer = stack.use(await startVictoriaMetrics(path.join(temp.path, "peer"), flags));
  const transports = brokers.map((broker) =>
    name === "agents" ? grpcTo(`http://127.0.0.1:${broker.grpcPort}`, shape) : remoteWriteTo(urlOf(broker)),
  );
  const subjects = [
    {
      url: urlOf(brokers[0]!),
      pids: brokers.map(({ pid }) => pid),
      destination: new Destination(shape, transports),
    },
    { url: urlOf(peer), pids: [peer.pid], destination: new Destination(shape, [remoteWriteTo(urlOf(peer))]) },
  ];
  const costs = await runShape(requests, subjects, size);
  for (const [i, { destination }] of subjects.entries())
    if (destination.failures.length > 0)
      costs[i]!.problems.push(
        `${destination.failures.length} writes failed, such as "${destination.failures[0]}"`,
      );
  return costs;
}
