/** `npm run bench -- engine`: the storage engine with its data in Redis, beside the embedded store. */
import path from "node:path";
import process from "node:process";
import { parseArgs } from "node:util";
import { TempDirectory } from "../../harness/temp-directory.ts";
import { memoryBytes } from "../cpu-time.ts";
import { twoDigits, whole } from "../figures.ts";
import { both, measure, type Pair } from "../kubernetes/measure.ts";
import { readRules } from "../kubernetes/rules.ts";
import { describeMachine, machineDoubts, machineLine } from "../machine.ts";
import { integerOption, UsageError } from "../options.ts";
import { memoryOf, redisContender, startRedisIn } from "../queries/fleet/redis.ts";
import { allTimings, type Contender, runFleet, type Timings } from "../queries/fleet/run.ts";
import { type QueryServer, startMon } from "../queries/servers.ts";
import { markdownTable } from "../table.ts";

const help = `Runs the workload of the benchmark kubernetes or queries on two brokers at the same time. One has the embedded store, and the other
the packed layout in Redis. It compares their CPU time and memory, and fails if a result is wrong.

usage: npm run bench -- engine <kubernetes|fleet> [options]

  --nodes <n>       kubernetes: nodes with 30 pods each (default 50)
  --rules <file>    kubernetes: as in that benchmark
  --hosts <n>       fleet: hosts (default 200)
  --hours <n>       the history (default 3 for kubernetes, and 24 for fleet)
  --set <key=value> a setting of both brokers; may be repeated
  --help            shows this

example: npm run bench -- engine kubernetes --nodes 8 --hours 1

Needs Linux, and redis-server on PATH. The temporary directory (TMPDIR) holds the data.`;

const options = {
  nodes: { type: "string", default: "50" },
  rules: { type: "string" },
  hosts: { type: "string", default: "200" },
  hours: { type: "string" },
  set: { type: "string", multiple: true },
  help: { type: "boolean", default: false },
} as const;

/** The broker on Redis, and the one with the embedded store. */
type Brokers = Pair<Contender>;

interface Comparison {
  readonly rows: readonly (readonly [title: string, figures: Pair])[];
  readonly problems: readonly string[];
}

const MiB = 2 ** 20;

const { values, positionals } = parseArgs({ options, allowPositionals: true });
if (values.help) console.log(help);
else await main();

async function main(): Promise<void> {
  const [workload] = positionals;
  if (workload !== "kubernetes" && workload !== "fleet")
    throw new UsageError(`expected kubernetes or fleet, got ${workload}`);
  const machine = describeMachine([]);
  for (const doubt of machineDoubts(machine)) console.error(doubt);
  await using temp = await TempDirectory.create();
  await using redis = await startRedisIn(path.join(temp.path, "redis"));
  const { port } = redis.servers[0]!;
  const settings = [
    "query.cacheBytesMax=0",
    ...(workload === "kubernetes" ? ["alerts.starterRules=false"] : []),
    ...(values.set ?? []),
  ];
  const embedded = path.join(temp.path, "embedded");
  const peaks: [number, number] = [0, 0];
  const contenders: Brokers = [
    { ...redisContender(path.join(temp.path, "in-redis"), redis, settings), name: "in Redis" },
    { name: "embedded", folder: embedded, tolerance: 1e-9, start: () => startMon(embedded, settings) },
  ];
  const brokers = both([0, 1], (side) =>
    withPeak(contenders[side]!, (bytes) => {
      peaks[side] = Math.max(peaks[side]!, bytes / MiB);
    }),
  );
  const { rows, problems } = await (workload === "kubernetes" ? compareKubernetes : compareFleet)(brokers);
  const { usedBytes, peakBytes } = await memoryOf(port);
  const all: Comparison["rows"] = [...rows, ["the broker's peak resident MiB", peaks]];
  const cells = all.map(([title, [own, other]]) => [title, ...[own, other, own / other].map(twoDigits)]);
  console.log(`${machineLine(machine)}\n\n${markdownTable(["", "in Redis", "embedded", "ratio"], cells)}\n`);
  console.log(
    `CPU time includes Redis, which holds ${whole(usedBytes / MiB)} MiB in the end, and held ${whole(peakBytes / MiB)} MiB at its peak.`,
  );
  for (const problem of problems) console.log(`problem: ${problem}`);
  if (problems.length > 0) process.exitCode = 1;
}

/** Reports the peak memory of each run of a broker, without that of Redis. */
function withPeak(contender: Contender, onPeak: (bytes: number) => void): Contender {
  const start = async (): Promise<QueryServer> => {
    const server = await contender.start();
    const stop = async (): Promise<void> => {
      await using stopped = server;
      onPeak(memoryBytes(stopped.pid, "VmHWM"));
    };
    return { ...server, [Symbol.asyncDispose]: stop };
  };
  return { ...contender, start };
}

async function compareKubernetes(brokers: Brokers): Promise<Comparison> {
  const run = {
    nodes: integerOption("nodes", values.nodes, 1),
    podsPerNode: 30,
    churnPercent: 10,
    hours: integerOption("hours", values.hours ?? "3", 1),
    liveMinutes: 8,
    waits: true,
    rounds: 4,
    rules: readRules(values.rules),
    comparesResults: true,
  };
  await using own = await brokers[0].start();
  await using other = await brokers[1].start();
  const results = await measure(run, [own, other], console.error);
  const { rulesCpuSeconds: rules = [0, 0] } = results;
  const queries = both([0, 1], (side) =>
    sum(results.queries.map(({ allCpuSeconds }) => allCpuSeconds[side]!)),
  );
  return {
    rows: [
      ["writes, CPU seconds", results.loadCpuSeconds],
      ["queries, CPU seconds", queries],
      ["rules, CPU seconds", rules],
      ["queries with rules, CPU seconds", both([0, 1], (side) => queries[side]! + rules[side]!)],
    ],
    problems: results.problems,
  };
}

async function compareFleet(contenders: Brokers): Promise<Comparison> {
  const hosts = integerOption("hosts", values.hosts, 8);
  const scrapes = 60 * integerOption("hours", values.hours ?? "24", 2);
  const results = await runFleet({
    fleet: { hosts, scrapes, intervalMs: 60_000, endMs: Date.now(), prefix: "" },
    unrelatedCopies: 0,
    rounds: 5,
    contenders,
    loadsTogether: true,
    progress: console.error,
  });
  const { costs, timings } = results.loaded!;
  const cpuOf = (phase: Timings): Pair =>
    both([0, 1], (side) => sum(phase.map((sides) => sides[side]!.cpuSeconds)));
  const wrong = sum(
    allTimings(results).flatMap((sides) => sides.map(({ difference }) => difference.different)),
  );
  return {
    rows: [
      ["writes, CPU seconds", both([0, 1], (side) => costs[side]!.cpuSeconds)],
      ["queries after loading, CPU seconds", cpuOf(timings)],
      ["queries after a restart, CPU seconds", cpuOf(results.restarted)],
      ["queries while samples arrive, CPU seconds", cpuOf(results.receiving)],
      [
        "peak resident MiB while loading, with Redis",
        both([0, 1], (side) => costs[side]!.residentBytesMax / MiB),
      ],
    ],
    problems: wrong === 0 ? [] : [`${wrong} values are wrong`],
  };
}

function sum(figures: readonly number[]): number {
  return figures.reduce((total, figure) => total + figure, 0);
}
