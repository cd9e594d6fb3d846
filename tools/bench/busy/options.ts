import { parseArgs } from "node:util";
import { UsageError } from "../options.ts";
import { isMon, type ServerKind, serverKinds } from "./servers.ts";
import { laterPhases, type Phase } from "./traffic.ts";

export const busyHelp = `Sends live writes, the panels of single hosts and queries of the whole fleet at the same time, to one server after another. It
prints failures, latencies and ratios to VictoriaMetrics, and fails when mon returns a wrong value.

usage: npm run bench -- busy [options]

  --only <names>       servers, with commas: mon, victoria-metrics, prometheus, redis for a broker on Redis, and cluster for
                       three brokers (default mon,victoria-metrics,cluster)
  --rules <mode>       mon's starter rules: off, on, or both, which runs the single broker twice (default both)
  --hosts <n>          hosts of the stored history (default 200)
  --hours <n>          length of that history; 0 for none (default 24)
  --live-hosts <n>     hosts that send during the phases (default 2000)
  --cluster-hosts <n>  the same for the cluster (default 500)
  --phases <names>     the phases after the warm-up, with commas: calm, fleet, expensive; or none (default all three)
  --seconds <n>        length of a phase; the warm-up takes at least 45 (default 60)
  --rounds <n>         runs of each server, of which the median counts (default 1)
  --keep <folder>      keeps the histories there for later commands. Each run gets a copy
  --max-age <minutes>  a kept history that is older is first extended to the present (default 15)
  --set <key=value>    a setting of the brokers during the phases; may be repeated
  --write              also writes docs/benchmarks/busy.md, or busy-redis.md if redis is among the servers
  --help               shows this

examples:
  npm run bench -- busy --only mon,victoria-metrics --rules off --rounds 3 --keep /var/tmp/busy
  npm run bench -- busy --only redis,victoria-metrics --live-hosts 500 --hours 0 --phases fleet

Needs victoria-metrics on PATH; Prometheus is set up. The temporary directory (TMPDIR) holds the data.`;

/** A server, and how it is run. */
export interface Variant {
  readonly kind: ServerKind;
  readonly title: string;
  readonly settings: readonly string[];
}

export interface BusyOptions {
  readonly variants: readonly Variant[];
  readonly hosts: number;
  readonly hours: number;
  readonly liveHosts: number;
  readonly clusterHosts: number;
  /** The phases after the warm-up. */
  readonly phases: readonly Phase[];
  readonly ageMinutesMax: number;
  readonly seconds: number;
  readonly rounds: number;
  readonly keep: string | undefined;
  readonly write: boolean;
}

const options = {
  only: { type: "string", default: "mon,victoria-metrics,cluster" },
  rules: { type: "string", default: "both" },
  hosts: { type: "string", default: "200" },
  hours: { type: "string", default: "24" },
  "live-hosts": { type: "string", default: "2000" },
  "cluster-hosts": { type: "string", default: "500" },
  phases: { type: "string", default: "calm,fleet,expensive" },
  "max-age": { type: "string", default: "15" },
  seconds: { type: "string", default: "60" },
  rounds: { type: "string", default: "1" },
  keep: { type: "string" },
  set: { type: "string", multiple: true },
  write: { type: "boolean", default: false },
  help: { type: "boolean", default: false },
} as const;

const titles = {
  mon: "mon",
  redis: "mon on Redis",
  "victoria-metrics": "VictoriaMetrics",
  prometheus: "Prometheus",
  cluster: "3 brokers",
} as const;

/** @returns undefined for `--help` */
export function readBusyOptions(argv: readonly string[]): BusyOptions | undefined {
  const values = parse(argv);
  if (values.help) return undefined;
  const integer = (name: keyof typeof options, min: number): number => {
    const value = Number(values[name]);
    if (Number.isInteger(value) && value >= min) return value;
    throw new UsageError(`--${name}: expected an integer of at least ${min}, got ${values[name]}`);
  };
  if (!["off", "on", "both"].includes(values.rules))
    throw new UsageError(`--rules: expected off, on or both, got ${values.rules}`);
  return {
    variants: [...new Set(values.only.split(","))].flatMap((name) =>
      variantsOf(name, values.rules, values.set ?? []),
    ),
    hosts: integer("hosts", 8),
    hours: integer("hours", 0),
    liveHosts: integer("live-hosts", 8),
    clusterHosts: integer("cluster-hosts", 8),
    phases: phasesOf(values.phases),
    ageMinutesMax: integer("max-age", 1),
    seconds: integer("seconds", 1),
    rounds: integer("rounds", 1),
    keep: values.keep,
    write: values.write,
  };
}

function parse(argv: readonly string[]) {
  try {
    return parseArgs({ args: [...argv], options }).values;
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error));
  }
}

function phasesOf(text: string): Phase[] {
  const names = new Set(text === "none" ? [] : text.split(","));
  const phases = laterPhases.filter((phase) => names.has(phase.split(" ")[0]!));
  if (phases.length === names.size) return phases;
  throw new UsageError(`--phases: expected any of calm, fleet and expensive, or none, got ${text}`);
}

function variantsOf(name: string, rules: string, settings: readonly string[]): Variant[] {
  const kind = serverKinds.find((each) => each === name);
  if (kind === undefined)
    throw new UsageError(`--only: expected any of ${serverKinds.join(", ")}, got ${name}`);
  if (!isMon(kind)) return [{ kind, title: titles[kind], settings: [] }];
  return (rules === "both" && kind === "mon" ? [false, true] : [rules === "on"]).map((hasRules) => ({
    kind,
    title: hasRules ? `${titles[kind]} with starter rules` : titles[kind],
    settings: [`alerts.starterRules=${hasRules}`, ...settings],
  }));
}
