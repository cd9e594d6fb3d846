/** `npm run bench -- queries`: the same queries on the same data, to mon and to other servers. */
import fs from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { parseArgs } from "node:util";
import { root } from "../../setup.mjs";
import { copyHistory } from "../busy/history.ts";
import { describeMachine, machineDoubts, machineLine } from "../machine.ts";
import { UsageError } from "../options.ts";
import { describeVictoriaMetrics, findVictoriaMetrics } from "../victoria-metrics.ts";
import { renderFleet } from "./fleet/page.ts";
import { redisContender, startRedisIn } from "./fleet/redis.ts";
import { allTimings, type Contender, type FleetResults, runFleet } from "./fleet/run.ts";
import { describePrometheus, startMon, startPrometheus, startVictoriaMetrics } from "./servers.ts";

const queriesHelp = `Loads the history of a fleet of node_exporters into mon and VictoriaMetrics by remote write, and asks both nine ordinary
questions: after loading, after a restart, and while samples arrive. It fails when mon returns a wrong value.

usage: npm run bench -- queries [options]

  --hosts <n>       hosts (default 200)
  --hours <n>       how long they have been scraped, every 60 s (default 24)
  --unrelated <n>   copies of all series under names that no question selects (default 0)
  --peer <name>     the server that mon is compared with: victoria-metrics or prometheus (default victoria-metrics)
  --store <kind>    where mon keeps the data: level, or redis on a server of its own (default level)
  --rounds <n>      times that each question is asked, of which the median counts (default 5)
  --set <key=value> a setting of the broker; may be repeated
  --keep <folder>   keeps the loaded data there for later commands, also for busy. Each run starts on a copy,
                    and only the phases after the restart are measured
  --max-age <n>     a kept history that is older than n minutes is first extended to the present (default 15)
  --runs <n>        repeats the whole comparison, and prints medians and ranges (default 1)
  --write           also writes the page of the run in docs/benchmarks, such as fleet.md
  --help            shows this

example: npm run bench -- queries --store redis --runs 3 --keep /var/tmp/fleet

Needs victoria-metrics on PATH; Prometheus is set up. The temporary directory (TMPDIR) holds the data.`;

const options = {
  hosts: { type: "string", default: "200" },
  hours: { type: "string", default: "24" },
  unrelated: { type: "string", default: "0" },
  peer: { type: "string", default: "victoria-metrics" },
  store: { type: "string", default: "level" },
  rounds: { type: "string", default: "5" },
  set: { type: "string", multiple: true },
  keep: { type: "string" },
  "max-age": { type: "string", default: "15" },
  runs: { type: "string", default: "1" },
  write: { type: "boolean", default: false },
  help: { type: "boolean", default: false },
} as const;

type Values = ReturnType<typeof parseArgs<{ options: typeof options }>>["values"];

export async function runQueries(argv: readonly string[]): Promise<void> {
  const { values } = parseArgs({ args: [...argv], options });
  if (values.help) {
    console.log(queriesHelp);
    return;
  }
  const hasPrometheus = values.peer === "prometheus";
  if (!hasPrometheus && values.peer !== "victoria-metrics")
    throw new UsageError(`--peer: expected victoria-metrics or prometheus, got ${values.peer}`);
  if (hasPrometheus && (values.unrelated !== "0" || values.store !== "level"))
    throw new UsageError(
      "--peer prometheus: expected only --hosts, --hours, --rounds, --set and --write with it",
    );
  if (!hasPrometheus) findVictoriaMetrics();
  const peers = [hasPrometheus ? await describePrometheus() : describeVictoriaMetrics()];
  const machine = describeMachine(peers);
  for (const doubt of machineDoubts(machine)) progress(doubt);

  const parent = await mkdtemp(path.join(os.tmpdir(), "mon-queries-"));
  const results = await compare(values, parent).finally(() => rm(parent, { recursive: true }));
  const text = `${[machineLine(machine).slice(0, -1), ...peers].join(", ")}.\n\n${results}`;
  console.log(text);
  if (!values.write) return;
  const [title, name] = pageOf(values);
  const file = path.join("docs", "benchmarks", `${name}.md`);
  // The page must not name a folder of the machine.
  const given = argv.join(" ");
  const command = `npm run bench -- queries ${values.keep === undefined ? given : given.replace(values.keep, "DIR")}`;
  fs.writeFileSync(path.join(root, file), `# ${title}\n\nWritten by \`${command}\`.\n\n${text}\n`);
  progress(`written to ${file}`);
}

function pageOf({ store, peer }: Values): [title: string, name: string] {
  if (peer === "prometheus") return ["Queries of a fleet, compared with Prometheus", "fleet-prometheus"];
  return store === "redis" ? ["Queries of a fleet in Redis", "fleet-redis"] : ["Queries of a fleet", "fleet"];
}

async function compare(values: Values, parent: string): Promise<string> {
  const [hosts, hours, unrelatedCopies, rounds] = [
    values.hosts,
    values.hours,
    values.unrelated,
    values.rounds,
  ].map(Number) as [number, number, number, number];
  if (!(hosts >= 8 && hours >= 2 && unrelatedCopies >= 0 && rounds >= 1))
    throw new UsageError("queries: expected at least 8 hosts, 2 hours, 0 unrelated copies and 1 round");
  const fleet = { hosts, scrapes: Math.round(hours * 60), intervalMs: 60_000, endMs: Date.now(), prefix: "" };
  const runs = positiveInteger(values, "runs");
  const results: FleetResults[] = [];
  for (;;) {
    await using stack = new AsyncDisposableStack();
    const folder = await mkdtemp(path.join(parent, "run-"));
    stack.defer(() => rm(folder, { recursive: true }));
    const contenders = await contendersIn(folder, values, { hosts, hours }, stack);
    const run = { fleet, unrelatedCopies, rounds, contenders, progress };
    const result = await runFleet(run);
    if (allTimings(result).some(([mon]) => mon!.difference.different > 0)) {
      progress("mon returned wrong values");
      process.exitCode = 1;
    }
    if (results.push(result) === runs) return renderFleet(run, results);
  }
}

/** Sets up the two servers of one run. @param stack - stops the Redis, if there is one */
async function contendersIn(
  parent: string,
  values: Values,
  size: { readonly hosts: number; readonly hours: number },
  stack: AsyncDisposableStack,
): Promise<Contender[]> {
  const [monFolder, peerFolder] = [path.join(parent, "mon"), path.join(parent, values.peer)];
  // Kept data was loaded with this retention.
  const days = values.keep === undefined ? Math.max(7, Math.ceil(size.hours / 24) + 1) : 365;
  const settings = ["query.cacheBytesMax=0", `store.retentionMs=${days}d`, ...(values.set ?? [])];
  const contenders: Contender[] = [
    { name: "mon", folder: monFolder, tolerance: 1e-9, start: () => startMon(monFolder, settings) },
    values.peer === "prometheus"
      ? {
          name: "Prometheus",
          folder: peerFolder,
          tolerance: 1e-9,
          start: () => startPrometheus(peerFolder, [`--storage.tsdb.retention.time=${days}d`]),
        }
      : {
          name: "VictoriaMetrics",
          folder: peerFolder,
          tolerance: 0.1,
          start: () =>
            startVictoriaMetrics(peerFolder, ["-search.disableCache", `-retentionPeriod=${days}d`]),
        },
  ];
  if (values.store !== "level" && values.store !== "redis")
    throw new UsageError(`--store: expected level or redis, got ${values.store}`);
  const histories: Pick<Contender, "history">[] = [];
  if (values.keep !== undefined) {
    if (values.unrelated !== "0") throw new UsageError("--keep: expected no --unrelated with it");
    const kept = {
      ...size,
      parent: path.resolve(values.keep),
      ageMinutesMax: positiveInteger(values, "max-age"),
    };
    const peer = values.peer === "prometheus" ? "prometheus" : "victoria-metrics";
    histories.push(
      { history: await copyHistory(values.store === "redis" ? "redis" : "mon", kept, monFolder, progress) },
      { history: await copyHistory(peer, kept, peerFolder, progress) },
    );
  }
  if (values.store === "redis")
    contenders[0] = redisContender(monFolder, stack.use(await startRedisIn(monFolder)), settings);
  return contenders.map((contender, i) => ({ ...contender, ...histories[i] }));
}

function positiveInteger(values: Values, name: "runs" | "max-age"): number {
  const value = Number(values[name]);
  if (Number.isInteger(value) && value >= 1) return value;
  throw new UsageError(`--${name}: expected an integer of at least 1, got ${values[name]}`);
}

function progress(text: string): void {
  process.stderr.write(`bench: ${text}\n`);
}
