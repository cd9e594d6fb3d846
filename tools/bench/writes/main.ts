/** `npm run bench -- writes`: the sharded remote writes of a Prometheus, to VictoriaMetrics, a broker and clusters. */
import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import { parseArgs } from "node:util";
import { freePorts } from "../../harness/free-port.ts";
import { TempDirectory } from "../../harness/temp-directory.ts";
import { root } from "../../setup.mjs";
import { describeMachine, machineDoubts, machineLine } from "../machine.ts";
import { integerOption } from "../options.ts";
import { startCluster } from "../queries/fleet/cluster.ts";
import { startMon, startVictoriaMetrics } from "../queries/servers.ts";
import { describeVictoriaMetrics } from "../victoria-metrics.ts";
import { renderWrites, type WriteCase } from "./page.ts";
import { type Load, runLoad, type WriteCost } from "./run.ts";

const help = `Sends a fleet of node_exporters by remote write as Prometheus's shards do, in real time, to one server after another. It measures CPU
time, memory, latency, and the traffic between brokers. It fails when a request has to be retried.

usage: npm run bench -- writes [options]

  --servers <list>       victoria-metrics, and numbers of brokers, with commas (default victoria-metrics,1,3)
  --shards <list>        numbers of shards, with commas (default 8,50)
  --hosts <n>            hosts (default 400)
  --interval <seconds>   between the scrapes of a host (default 4)
  --warm <n>             scrapes of each host before the measurement (default 3)
  --scrapes <n>          scrapes of each host that are measured (default 45)
  --runs <n>             repeats all cases, and prints medians and ranges (default 1)
  --script <file>        the entry point of another build of the broker, such as an earlier release
  --set <key=value>      a setting of the brokers; may be repeated
  --write                also writes docs/benchmarks/writes.md
  --help                 shows this

examples: npm run bench -- writes --servers 1 --shards 8 --scrapes 10
          npm run bench -- writes --servers 1,7 --hosts 200

Each case takes a little over three minutes by default. Other programs' traffic on the loopback interface is counted too.
Needs Linux, and victoria-metrics on PATH. The temporary directory (TMPDIR) holds the data.`;

const options = {
  servers: { type: "string", default: "victoria-metrics,1,3" },
  shards: { type: "string", default: "8,50" },
  hosts: { type: "string", default: "400" },
  interval: { type: "string", default: "4" },
  warm: { type: "string", default: "3" },
  scrapes: { type: "string", default: "45" },
  runs: { type: "string", default: "1" },
  script: { type: "string" },
  set: { type: "string", multiple: true },
  write: { type: "boolean", default: false },
  help: { type: "boolean", default: false },
} as const;

const peer = "victoria-metrics";
/** The peer, or a number of brokers. */
type Servers = typeof peer | number;

const { values } = parseArgs({ options });
if (values.help) console.log(help);
else await main();

async function main(): Promise<void> {
  const load = {
    hosts: integerOption("hosts", values.hosts, 1),
    intervalMs: 1_000 * integerOption("interval", values.interval, 1),
    warmScrapes: integerOption("warm", values.warm, 0),
    scrapes: integerOption("scrapes", values.scrapes, 1),
  };
  const runs = integerOption("runs", values.runs, 1);
  const kinds = values.servers
    .split(",")
    .map((name): Servers => (name === peer ? name : integerOption("servers", name, 1)));
  const cases = values.shards.split(",").flatMap((text) =>
    kinds.map((kind): WriteCase & { readonly kind: Servers } => ({
      kind,
      server: nameOf(kind),
      shards: integerOption("shards", text, 1),
      runs: [],
    })),
  );
  const machine = describeMachine();
  for (const doubt of machineDoubts(machine)) console.error(doubt);

  for (let run = 1; run <= runs; run++) {
    for (const { kind, server, shards, runs: costs } of cases) {
      console.error(`run ${run} of ${runs}: ${server}, ${shards} shards`);
      costs.push(await measure(kind, { ...load, shards }));
    }
  }
  if (cases.some((one) => one.runs.some(({ failures }) => failures.length > 0))) process.exitCode = 1;

  const page = `${machineLine(machine)}\n\n${renderWrites(load, cases)}`;
  console.log(page);
  if (!values.write) return;
  // The page must not name a file of the machine.
  const command = ["npm run bench -- writes", ...process.argv.slice(2)]
    .map((word) => (values.script === undefined ? word : word.replace(values.script, "FILE")))
    .join(" ");
  fs.writeFileSync(
    path.join(root, "docs/benchmarks/writes.md"),
    `# Sharded writes\n\nWritten by \`${command}\`.\n\n${page}\n`,
  );
}

function nameOf(kind: Servers): string {
  if (kind !== peer) return kind === 1 ? "one broker" : `${kind} brokers`;
  return describeVictoriaMetrics();
}

async function measure(kind: Servers, load: Load): Promise<WriteCost> {
  await using temp = await TempDirectory.create();
  const folder = path.join(temp.path, "data");
  const { set = [] } = values;
  const script = values.script && path.resolve(process.env.INIT_CWD ?? "", values.script);
  if (kind === peer || kind === 1) {
    await using server = await (kind === peer
      ? startVictoriaMetrics(folder, [])
      : startMon(folder, set, { script }));
    return await runLoad([server], load);
  }
  await using cluster = await startCluster(folder, await freePorts(kind), set, { script });
  return await runLoad(cluster.members, load);
}
