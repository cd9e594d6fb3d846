/** `npm run bench -- capacity`: the largest fleet that one broker and a cluster hold, with a memory limit for each broker. */
import path from "node:path";
import process from "node:process";
import { parseArgs } from "node:util";
import { twoDigits, whole } from "../figures.ts";
import { installedPackage } from "../installed.ts";
import { describeMachine, machineLine } from "../machine.ts";
import { integerOption, UsageError } from "../options.ts";
import { ruleGroupsOf } from "../site/rules.ts";
import { markdownTable } from "../table.ts";
import { fleets } from "./fleets.ts";
import { searchLargest } from "./search.ts";
import { senders } from "./senders.ts";
import { runTrial, type Trial, type TrialResult } from "./trial.ts";

const help = `Searches for the largest fleet that brokers hold, with a scrape every 60 s. In each trial, empty brokers get two scrapes, flush them,
and get two more. They then must answer the dashboards and evaluate all rules while the scrapes go on, and must reject no sample. A trial
takes two to four minutes. It has no long history, and its pods do not change, so a fleet in production needs some more memory.

Brokers that share few cores run out of CPU time before they run out of memory. A slower clock for all programs gives each more CPU time
for a scrape, and the trials take longer. For seven brokers on two cores:

  faketime -f '+0 x0.25' npm run bench -- capacity --cgroups <list>

usage: npm run bench -- capacity --cgroups <list> [options]

  --cgroups <list>    a cgroup with a memory limit for each broker, with commas; "none" sets no limit. To make one, as root:
                        mkdir /sys/fs/cgroup/mon-1 && echo 1G > /sys/fs/cgroup/mon-1/memory.max
  --brokers <list>    numbers of brokers, with commas; 7-1 is seven of which one is killed after the flush (default 1,7,7-1)
  --fleets <list>     hosts, which are node_exporters, and kubernetes, whose nodes have 30 pods (default both)
  --senders <list>    remote-write, to the brokers in turn, and agents, which send to the owners (default both)
  --size <n>          the hosts or nodes of the first trial. Later searches begin at what the first result suggests
  --trials <n>        the most trials of a search; 1 only tries --size (default 7)
  --precision <n>     a search ends when its bounds differ by at most this many percent (default 10)
  --rules <file>      a rule file or a PrometheusRule, besides eight rules for node_exporters; may be repeated
  --set <key=value>   a setting of the brokers; may be repeated
  --installed <dir>   the folder of an installed package; by default this checkout is built
  --help              shows this`;

const { values } = parseArgs({
  options: {
    cgroups: { type: "string" },
    brokers: { type: "string", default: "1,7,7-1" },
    fleets: { type: "string", default: Object.keys(fleets).join() },
    senders: { type: "string", default: Object.keys(senders).join() },
    size: { type: "string" },
    trials: { type: "string", default: "7" },
    precision: { type: "string", default: "10" },
    rules: { type: "string", multiple: true },
    set: { type: "string", multiple: true },
    installed: { type: "string" },
    help: { type: "boolean", default: false },
  },
});

type Brokers = Pick<Trial, "brokers" | "killsBroker">;

if (values.help || values.cgroups === undefined) console.log(help);
else await main(values.cgroups === "none" ? [] : values.cgroups.split(","));

async function main(cgroups: readonly string[]): Promise<void> {
  const clusters = values.brokers.split(",").map(brokersOf);
  const needed = Math.max(...clusters.map(({ brokers }) => brokers));
  if (cgroups.length > 0 && cgroups.length < needed)
    throw new UsageError(`--cgroups: expected ${needed} cgroups, got ${cgroups.length}`);
  const [fleetNames, senderNames] = [namesOf("fleets", fleets), namesOf("senders", senders)];
  const size = values.size === undefined ? undefined : integerOption("size", values.size, 1);
  const search = {
    trialsMax: integerOption("trials", values.trials, 1),
    precision: integerOption("precision", values.precision, 1) / 100,
  };
  const common = {
    cgroups,
    groups: ruleGroupsOf((values.rules ?? []).map((file) => path.resolve(process.env.INIT_CWD ?? "", file))),
    args: (values.set ?? []).flatMap((setting) => ["--set", setting]),
    installed: installedPackage(values.installed),
  };
  const machine = machineLine(describeMachine());

  const rows: string[][] = [];
  for (const fleetName of fleetNames) {
    /** The size for each broker's share, from the first search that has found one. */
    let unit: number | undefined;
    for (const sender of senderNames) {
      let alone: number | undefined;
      for (const cluster of clusters) {
        const title = `${fleetName}, ${sender}, ${cluster.brokers}${cluster.killsBroker ? " with one dead" : ""}`;
        const results = new Map<number | undefined, TrialResult>();
        const holds = async (tried: number): Promise<boolean> => {
          const progress = (text: string): void =>
            console.error(`${new Date().toISOString().slice(11, 19)} ${title}, size ${tried}: ${text}`);
          const result = await runTrial({
            progress,
            ...common,
            ...cluster,
            sender,
            fleet: fleets[fleetName].create(tried),
          });
          const outcome = result.problem ?? `holds, with ${whole(result.peakMiB!)} MiB`;
          progress(`${whole(result.series)} series: ${outcome}`);
          results.set(tried, result);
          return result.problem === undefined;
        };
        const isGuessed = unit !== undefined && search.trialsMax > 1;
        const first = isGuessed
          ? Math.ceil(unit! * expectedFactor(cluster))
          : (size ?? fleets[fleetName].firstSize);
        const { held, failed } = await searchLargest(holds, { ...search, first });
        const { series = 0, peakMiB = 0 } = results.get(held) ?? {};
        if (held > 0) unit ??= held / expectedFactor(cluster);
        if (held > 0 && cluster.brokers === 1) alone = series;
        const ratio = alone === undefined ? "" : twoDigits(series / alone);
        const limit =
          failed === undefined ? "none was found" : `${whole(failed)}: ${results.get(failed)!.problem}`;
        rows.push([title, whole(held), whole(series), ratio, whole(peakMiB), limit]);
      }
    }
  }
  const heading = ["fleet, sender, brokers", "hosts or nodes", "series", "against one", "peak MiB", "limit"];
  console.log(`${machine}\n\n${markdownTable(heading, rows)}`);
}

/** With two copies, a cluster can hold half of its live brokers' sum. It is expected to reach two thirds of that. */
function expectedFactor({ brokers, killsBroker }: Brokers): number {
  return Math.max(1, (brokers - Number(killsBroker)) / 3);
}

function brokersOf(text: string): Brokers {
  const killsBroker = text.endsWith("-1");
  return {
    brokers: integerOption("brokers", killsBroker ? text.slice(0, -2) : text, killsBroker ? 3 : 1),
    killsBroker,
  };
}

function namesOf<Name extends string>(
  option: "fleets" | "senders",
  known: Readonly<Record<Name, unknown>>,
): Name[] {
  return values[option].split(",").map((name) => {
    if (Object.hasOwn(known, name)) return name as Name;
    throw new UsageError(`--${option}: expected some of ${Object.keys(known)}, got ${name}`);
  });
}
