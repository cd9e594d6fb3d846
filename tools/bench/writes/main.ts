/** `npm run bench -- writes`: the sharded remote writes of a Prometheus, to VictoriaMetrics, a broker and clusters. */
import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import { parseArgs } from "node:util";
import { freePorts } from "../../harness/free-port.ts";
import { TempDirectory } from "../../harness/temp-directory.ts";
import { root } from "../../setup.mjs";
import { roundFractions } from "../figures.ts";
import { describeMachine, machineDoubts, machineLine } from "../machine.ts";
import { integerOption, UsageError } from "../options.ts";
import { startCluster } from "../queries/fleet/cluster.ts";
import { type QueryServer, startMon, startVictoriaMetrics } from "../queries/servers.ts";
import { describeVictoriaMetrics } from "../victoria-metrics.ts";
import { renderWrites } from "./page.ts";
import { type Load, runLoad, type WriteCost } from "./run.ts";
import { saturate } from "./saturate.ts";
import { renderSaturation, type SaturationCase } from "./saturation-page.ts";

const help = `Sends a fleet of node_exporters by remote write as Prometheus's shards do, in real time, to one server after another. It measures CPU
time, memory, latency, and the traffic between brokers. It fails when a request has to be retried.

With --saturate, it sends as fast as the servers take it, and compares each cluster with a control: as many standalone brokers, which
get the same two copies from the senders. Retries are then expected. The second defaults below apply to it.

usage: npm run bench -- writes [options]

  --servers <list>       victoria-metrics, and numbers of brokers, with commas (default victoria-metrics,1,3, or 3)
  --shards <list>        numbers of shards, with commas (default 8,50, or 8 for each of at least four senders)
  --hosts <n>            hosts (default 400, or 1200)
  --interval <seconds>   between the scrapes of a host (default 4, or 5)
  --warm <n>             first scrapes of each host, which create the series (default 3, or 4)
  --scrapes <n>          further scrapes of each host (default 45, or 36)
  --saturate             sends at the highest rate
  --samples <list>       with --saturate: the samples in a request, with commas (default 2000,500)
  --no-control           with --saturate: measures only the clusters
  --runs <n>             repeats all cases, and prints medians and ranges (default 1)
  --script <file>        the entry point of another build of the broker, such as an earlier release
  --set <key=value>      a setting of the brokers; may be repeated
  --write                also writes docs/benchmarks/writes.md, or saturation.md
  --help                 shows this

examples: npm run bench -- writes --servers 1 --shards 8 --scrapes 10
          npm run bench -- writes --servers 1,7 --hosts 200
          npm run bench -- writes --saturate --servers 3,7

Each case takes a little over three minutes by default. Other programs' traffic on the loopback interface is counted too.
Needs Linux, and victoria-metrics on PATH. The temporary directory (TMPDIR) holds the data.`;

const options = {
  servers: { type: "string" },
  shards: { type: "string" },
  hosts: { type: "string" },
  interval: { type: "string" },
  warm: { type: "string" },
  scrapes: { type: "string" },
  saturate: { type: "boolean", default: false },
  samples: { type: "string" },
  "no-control": { type: "boolean", default: false },
  runs: { type: "string", default: "1" },
  script: { type: "string" },
  set: { type: "string", multiple: true },
  write: { type: "boolean", default: false },
  help: { type: "boolean", default: false },
} as const;

const peer = "victoria-metrics";
/** The peer, or a number of brokers. */
type Servers = typeof peer | number;

const given = parseArgs({ options }).values;
const defaults = given.saturate
  ? { servers: "3", shards: "8", hosts: "1200", interval: "5", warm: "4", scrapes: "36" }
  : { servers: `${peer},1,3`, shards: "8,50", hosts: "400", interval: "4", warm: "3", scrapes: "45" };
const values = { ...defaults, ...given };
if (values.help) console.log(help);
else await main();

interface Plan {
  readonly load: Omit<Load, "shards">;
  readonly runs: number;
  readonly cases: readonly { readonly kind: Servers; readonly shards: number; readonly title: string }[];
}

async function main(): Promise<void> {
  if (!values.saturate && (values.samples !== undefined || values["no-control"]))
    throw new UsageError("--samples and --no-control need --saturate");
  const kinds = values.servers
    .split(",")
    .map((name): Servers => (name === peer ? name : integerOption("servers", name, 1)));
  const plan: Plan = {
    load: {
      hosts: integerOption("hosts", values.hosts, 1),
      intervalMs: 1_000 * integerOption("interval", values.interval, 1),
      warmScrapes: integerOption("warm", values.warm, values.saturate ? 1 : 0),
      scrapes: integerOption("scrapes", values.scrapes, 1),
    },
    runs: integerOption("runs", values.runs, 1),
    cases: integersOf("shards", values.shards).flatMap((shards) =>
      kinds.map((kind) => ({ kind, shards, title: `${nameOf(kind)}, ${shards} shards` })),
    ),
  };
  const machine = describeMachine();
  for (const doubt of machineDoubts(machine)) console.error(doubt);

  const page = `${machineLine(machine)}\n\n${await (values.saturate ? runSaturated : runInRealTime)(plan)}`;
  console.log(page);
  if (!values.write) return;
  // The page must not name a file of the machine.
  const command = ["npm run bench -- writes", ...process.argv.slice(2)]
    .map((word) => (values.script === undefined ? word : word.replace(values.script, "FILE")))
    .join(" ");
  const [file, heading] = values.saturate ? ["saturation", "Saturated writes"] : ["writes", "Sharded writes"];
  fs.writeFileSync(
    path.join(root, `docs/benchmarks/${file}.md`),
    `# ${heading}\n\nWritten by \`${command}\`.\n\n${page}\n`,
  );
}

async function runInRealTime({ load, runs, cases }: Plan): Promise<string> {
  const rows = cases.map((one) => ({ ...one, runs: [] as WriteCost[] }));
  for (let run = 1; run <= runs; run++) {
    for (const { kind, shards, title, runs: costs } of rows) {
      console.error(`run ${run} of ${runs}: ${title}`);
      costs.push(await withServers(kind, false, (servers) => runLoad(servers, { ...load, shards })));
    }
  }
  if (rows.some((row) => row.runs.some(({ failures }) => failures.length > 0))) process.exitCode = 1;
  return renderWrites(load, rows);
}

async function runSaturated({ load, runs, cases }: Plan): Promise<string> {
  const rows = cases.flatMap(({ kind, shards, title }) =>
    integersOf("samples", values.samples ?? "2000,500").map((samplesPerRequest) => {
      const row: SaturationCase = {
        title: `${title}, ${samplesPerRequest} samples`,
        runs: [],
        controlRuns: [],
      };
      return { ...row, kind, load: { ...load, shards, samplesPerRequest } };
    }),
  );
  for (let run = 1; run <= runs; run++) {
    for (const row of rows) {
      const hasControl = row.kind !== peer && row.kind > 1 && !values["no-control"];
      for (const isControl of hasControl ? [false, true] : [false]) {
        console.error(`run ${run} of ${runs}: ${row.title}${isControl ? ": the control" : ""}`);
        const cost = await withServers(row.kind, isControl, (servers) =>
          saturate(servers, { ...row.load, isControl }),
        );
        console.error(JSON.stringify({ ...cost, failures: cost.failures.length }, roundFractions));
        (isControl ? row.controlRuns : row.runs).push(cost);
      }
    }
  }
  return renderSaturation(load, rows);
}

function integersOf(option: string, list: string): number[] {
  return list.split(",").map((text) => integerOption(option, text, 1));
}

function nameOf(kind: Servers): string {
  if (kind !== peer) return kind === 1 ? "one broker" : `${kind} brokers`;
  return describeVictoriaMetrics();
}

/** Runs work on servers that start empty. */
async function withServers<Result>(
  kind: Servers,
  areStandalone: boolean,
  work: (servers: readonly QueryServer[]) => Promise<Result>,
): Promise<Result> {
  await using stack = new AsyncDisposableStack();
  const folder = path.join(stack.use(await TempDirectory.create()).path, "data");
  const { set = [] } = values;
  const script = values.script && path.resolve(process.env.INIT_CWD ?? "", values.script);
  if (kind === peer) return await work([stack.use(await startVictoriaMetrics(folder, []))]);
  if (kind > 1 && !areStandalone)
    return await work(stack.use(await startCluster(folder, await freePorts(kind), set, { script })).members);
  const servers: QueryServer[] = [];
  while (servers.length < kind)
    servers.push(stack.use(await startMon(`${folder}-${servers.length}`, set, { script })));
  return await work(servers);
}
