import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import { parseArgs } from "node:util";
import { integerOption, UsageError } from "../options.ts";
import { storeKinds } from "./deployment.ts";
import type { Run } from "./run.ts";

export const help = `Gives each number of brokers the same history, live writes and seven queries. With three or more, it then kills one, and repeats
the queries and writes. It measures the CPU time of each process, so it needs no spare cores. It fails when a request fails, or when a
query's result is partial or differs between runs.

usage: npm run bench -- scale [options]

  --brokers <list>   numbers of brokers, with commas; 1 is standalone (default 1,3,5,7)
  --store <kind>     ${storeKinds.join(", ")}; the CPU time of Redis is not included (default level)
  --hosts <n>        hosts (default 120)
  --hours <n>        the history of each host's 13 queried series (default 48)
  --interval-s <n>   the interval of that history (default 30)
  --wide-hours <n>   the history of the other 555 series, at 10 minutes (default 12)
  --live-s <n>       the duration of live writes, after a warm-up of half that time (default 30)
  --scrape-s <n>     their interval (default 2)
  --idle-s <n>       the time without load (default 15)
  --rounds <n>       rounds of each query, after as many for warming up; four times as many for short ones (default 16)
  --runs <n>         repeats all numbers of brokers, and prints medians and ranges (default 1)
  --no-dead          does not kill a broker
  --program <file>   another build: its bin/mon-broker.cjs, or apps/broker/src/main.ts of a checkout (default: these sources)
  --set <key=value>  a setting of the brokers; may be repeated
  --hold             keeps the brokers of the last run until Ctrl-C, for a profiler
  --json             prints all measures, as a line of JSON for each run, instead of the tables
  --write            also writes docs/benchmarks/scale.md
  --help             shows this

Traffic is counted on the loopback interface, so use a network namespace on a shared machine:

  unshare -rn sh -c 'ip link set lo up; npm run bench -- scale --brokers 1,3'

Needs Linux. The temporary directory (TMPDIR) holds the data.`;

const options = {
  brokers: { type: "string", default: "1,3,5,7" },
  store: { type: "string", default: "level" },
  hosts: { type: "string" },
  hours: { type: "string" },
  "interval-s": { type: "string" },
  "wide-hours": { type: "string" },
  "live-s": { type: "string" },
  "scrape-s": { type: "string" },
  "idle-s": { type: "string" },
  rounds: { type: "string" },
  runs: { type: "string" },
  "no-dead": { type: "boolean", default: false },
  program: { type: "string" },
  set: { type: "string", multiple: true },
  hold: { type: "boolean", default: false },
  json: { type: "boolean", default: false },
  write: { type: "boolean", default: false },
  help: { type: "boolean", default: false },
} as const;

export interface Options extends Readonly<Record<"hold" | "json" | "write" | "help", boolean>> {
  readonly runs: readonly Run[];
}

export function readOptions(args: readonly string[]): Options {
  const { values } = parseArgs({ args: [...args], options });
  const size = (name: keyof typeof options, fallback: number, min = 1): number =>
    integerOption(name, values[name] ?? fallback, min);
  const script = values.program && path.resolve(process.env.INIT_CWD ?? "", values.program);
  if (script !== undefined && !fs.existsSync(script))
    throw new UsageError(`--program: ${script} does not exist`);
  const store = storeKinds.find((kind) => kind === values.store);
  if (store === undefined)
    throw new UsageError(`--store: expected one of ${storeKinds}, got ${values.store}`);
  if (values.write && store !== "level") throw new UsageError("--write needs --store level");
  const counts = values.brokers.split(",").map((count) => integerOption("brokers", count, 1));
  const sizes = {
    // One live write must not have a series twice.
    hosts: size("hosts", 120, 4),
    hours: size("hours", 48, 2),
    intervalS: size("interval-s", 30),
    wideHours: size("wide-hours", 12, 0),
    liveS: size("live-s", 30),
    scrapeS: size("scrape-s", 2),
    idleS: size("idle-s", 15),
    rounds: size("rounds", 16),
  };
  const common = { sizes, store, script, settings: values.set ?? [] };
  const round = counts.map(
    (brokers): Run => ({ ...common, brokers, killsBroker: brokers >= 3 && !values["no-dead"] }),
  );
  return { ...values, runs: Array.from({ length: size("runs", 1) }, () => round).flat() };
}
