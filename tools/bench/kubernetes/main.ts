/** `npm run bench -- kubernetes`: a simulated Kubernetes cluster in mon, and in VictoriaMetrics, Prometheus or a standalone broker. */

import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import { parseArgs } from "node:util";
import { freePorts } from "../../harness/free-port.ts";
import { TempDirectory } from "../../harness/temp-directory.ts";
import { root } from "../../setup.mjs";
import { startServer } from "../busy/servers.ts";
import { describeMachine, machineDoubts, machineLine } from "../machine.ts";
import { integerOption, UsageError } from "../options.ts";
import { startCluster } from "../queries/fleet/cluster.ts";
import { redisContender, startRedisIn } from "../queries/fleet/redis.ts";
import { describePrometheus, startMon } from "../queries/servers.ts";
import { describeVictoriaMetrics } from "../victoria-metrics.ts";
import { measure, type Run } from "./measure.ts";
import { renderKubernetes } from "./page.ts";
import { defaultRules, readRules } from "./rules.ts";

const help = `Sends the samples of a simulated Kubernetes cluster, whose pods come and go, to mon and to a peer. It then asks both for twelve
dashboard queries and for the expressions of kube-prometheus's rules, and measures time, CPU time and memory. It fails when a request
fails, when mon's response is partial, or when it differs from that of Prometheus or of the standalone broker.

usage: npm run bench -- kubernetes [options]

  --nodes <n>            nodes (default 50)
  --pods <n>             pods on each node (default 30)
  --churn <n>            the percentage of the pods that is replaced each hour (default 10)
  --hours <n>            the history, and the range of the queries (default 3)
  --live-minutes <n>     the single scrapes that follow the history (default 8)
  --ended <n>            earlier generations of all pods, of which one scrape each is loaded first (default 0)
  --wait                 waits for background work, at least a minute, after the history and after the single scrapes
  --store <kind>         where mon keeps the data: level, or redis on a server of its own (default level)
  --rounds <n>           times that each query is asked, of which the first is shown on its own (default 4)
  --brokers <n>          brokers with embedded stores, whose costs are added up; the first gets all requests (default 1)
  --peer <name>          victoria-metrics; or prometheus or standalone, with which the results are compared too (default victoria-metrics)
  --rules <file>         a JSON list of { "name", "expr" } (default ${defaultRules}, if it exists)
  --set <key=value>      a setting of the broker; may be repeated
  --write                also writes docs/benchmarks/kubernetes.md, with -redis, -cluster or the peer in its name
  --help                 shows this

examples: npm run bench -- kubernetes --nodes 3 --hours 1
          npm run bench -- kubernetes --nodes 10 --churn 0 --peer prometheus
          npm run bench -- kubernetes --brokers 3 --peer standalone

PROMETHEUS_BIN selects another Prometheus than that of the tests. Version 2 extrapolates the counters of new pods further than version 3
and mon, so some of its rates differ unless --churn is 0.

Needs Linux, and victoria-metrics on PATH. The temporary directory (TMPDIR) holds the data.`;

const options = {
  nodes: { type: "string", default: "50" },
  pods: { type: "string", default: "30" },
  churn: { type: "string", default: "10" },
  hours: { type: "string", default: "3" },
  "live-minutes": { type: "string", default: "8" },
  ended: { type: "string", default: "0" },
  wait: { type: "boolean", default: false },
  store: { type: "string", default: "level" },
  brokers: { type: "string", default: "1" },
  rounds: { type: "string", default: "4" },
  peer: { type: "string", default: "victoria-metrics" },
  rules: { type: "string" },
  set: { type: "string", multiple: true },
  write: { type: "boolean", default: false },
  help: { type: "boolean", default: false },
} as const;

/** The title of each peer, and what its name adds to that of the page. */
const peers = {
  "victoria-metrics": { title: "VictoriaMetrics", suffix: "" },
  prometheus: { title: "Prometheus", suffix: "-prometheus" },
  standalone: { title: "a standalone broker", suffix: "-standalone" },
} as const;

const { values } = parseArgs({ options });
if (values.help) console.log(help);
else await main();

async function main(): Promise<void> {
  const { peer, store, set = [] } = values;
  if (store !== "level" && store !== "redis")
    throw new UsageError(`--store: expected level or redis, got ${store}`);
  if (peer !== "victoria-metrics" && peer !== "prometheus" && peer !== "standalone")
    throw new UsageError(`--peer: expected victoria-metrics, prometheus or standalone, got ${peer}`);
  const brokers = integerOption("brokers", values.brokers, 1);
  if (brokers > 1 && store === "redis") throw new UsageError("--brokers: expected 1 with --store redis");
  const run: Run = {
    nodes: integerOption("nodes", values.nodes, 1),
    podsPerNode: integerOption("pods", values.pods, 1),
    churnPercent: integerOption("churn", values.churn, 0),
    hours: integerOption("hours", values.hours, 1),
    liveMinutes: integerOption("live-minutes", values["live-minutes"], 0),
    endedGenerations: integerOption("ended", values.ended, 0),
    waits: values.wait,
    rounds: integerOption("rounds", values.rounds, 2),
    rules: readRules(values.rules),
    comparesResults: peer !== "victoria-metrics",
    brokers,
  };
  if (values.ended !== "0" && run.churnPercent === 0)
    throw new UsageError("--ended: expected a --churn above 0 with it");
  const versions =
    peer === "standalone"
      ? []
      : [peer === "prometheus" ? await describePrometheus() : describeVictoriaMetrics()];
  const machine = describeMachine(versions);
  for (const doubt of machineDoubts(machine)) console.error(doubt);

  await using temp = await TempDirectory.create();
  const shared = ["alerts.starterRules=false", ...set];
  await using other = await startServer(
    peer === "standalone" ? "mon" : peer,
    path.join(temp.path, peer),
    shared,
  );
  const settings = ["query.cacheBytesMax=0", ...shared];
  const folder = path.join(temp.path, "mon");
  await using redis = store === "redis" ? await startRedisIn(folder) : undefined;
  const onRedis = redis && redisContender(folder, redis, settings);
  await using mon =
    brokers > 1
      ? await startCluster(folder, await freePorts(brokers), settings)
      : await (onRedis?.start() ?? startMon(folder, settings));
  const measured = await measure(run, [mon, other], console.error);
  const results = { ...measured, redisMemory: await onRedis?.redisMemory?.() };
  if (results.problems.length > 0) process.exitCode = 1;

  const tables = renderKubernetes(run, results, peers[peer].title);
  const page = `${[machineLine(machine).slice(0, -1), ...versions].join(", ")}.\n\n${tables}`;
  console.log(page);
  if (!values.write) return;
  // The page must not name a file of the machine.
  const command = ["npm run bench -- kubernetes", ...process.argv.slice(2)]
    .map((word) => (values.rules === undefined ? word : word.replace(values.rules, "FILE")))
    .join(" ");
  fs.writeFileSync(
    path.join(
      root,
      `docs/benchmarks/kubernetes${redis ? "-redis" : ""}${brokers > 1 ? "-cluster" : ""}${peers[peer].suffix}.md`,
    ),
    `# A Kubernetes cluster${redis ? " in Redis" : ""}\n\nWritten by \`${command}\`.\n\n${page}\n`,
  );
}
