/** `npm run bench:cluster` measures the overhead of running brokers as a cluster. `--help` shows the options. */
import { writeFileSync } from "node:fs";
import path from "node:path";
import process from "node:process";
import { onStopSignal } from "../../harness/children.mjs";
import { startDeployment } from "../../harness/redis/deployment.ts";
import { redisSettings } from "../../harness/redis/settings.ts";
import { ensureSystemPackages, root } from "../../setup.mjs";
import { stopChildren } from "../child.ts";
import { describeMachine, machineDoubts, machineLine } from "../machine.ts";
import { readSections } from "../sections.ts";
import { type ForwardingVisit, measureRouting, type Routing, routings, type Scope } from "./forwarding.ts";
import { type MigrationVisit, watchMigration } from "./migration.ts";
import { forwardingSection, migrationSection, slowPeerSection } from "./report.ts";
import { type SlowPeerPair, watchSlowPeer } from "./slow-peer.ts";

const sections = ["forwarding", "slow-peer", "migration"] as const;
const resultFile = path.join(root, "docs", "benchmarks", "cluster.md");

const help = `npm run bench:cluster -- [${sections.join("|")}]... [--quick] [--write]

  forwarding  processor time of brokers, when agents report to owners, to any broker, and to a single one
  slow-peer   latency of reports that do not involve a paused broker
  migration   a broker joins under load: transfer rate, report latency and event loop delay
              (all of them, unless some are named)

  --quick     a smoke test of about two minutes; its figures are unreliable
  --write     writes docs/benchmarks/cluster.md, too`;

/** The size of a full run. */
const full = { rounds: 3, batches: 2_000, pairs: 5, reports: 96_000 };
const quick: typeof full = { rounds: 1, batches: 200, pairs: 1, reports: 24_000 };

/** Counts the clusters so far, to give each its own Redis key prefix. */
let clusters = 0;

onStopSignal(stopChildren);
await main();

async function main(): Promise<void> {
  const options = readSections(sections, help);
  if (options === undefined) return;
  await ensureSystemPackages(["redis"]);
  const machine = describeMachine();
  for (const doubt of machineDoubts(machine)) progress(doubt);
  await using redis = await startDeployment("standalone");
  const disks: Scope = { name: "embedded stores", args: [], ack: "outcome" };
  const shared: Scope = {
    name: "a shared Redis",
    args: redisSettings(redis).flatMap((setting) => ["--set", setting]),
    ack: "outcome-process",
  };
  const effort = options.quick ? quick : full;
  const parts = [
    `# Clusters\n\nWritten by \`npm run bench:cluster -- --write\`. The code is in \`tools/bench/cluster\`.\n\n${machineLine(machine)}\nFigures are medians, with the range in brackets. All brokers and the client share these cores.\n`,
  ];
  for (const section of sections) {
    if (!options.wanted.has(section)) continue;
    const text = await measure(section, [disks, shared], effort);
    console.log(text);
    parts.push(text);
  }
  if (!options.write) return;
  writeFileSync(resultFile, `${parts.join("\n").trimEnd()}\n`);
  progress(`written to ${path.relative(root, resultFile)}`);
}

async function measure(
  section: (typeof sections)[number],
  scopes: readonly Scope[],
  { rounds, batches, pairs, reports }: typeof full,
): Promise<string> {
  switch (section) {
    case "forwarding": {
      const seen = new Map<string, Map<Routing, ForwardingVisit[]>>();
      for (const scope of scopes) {
        const visits = new Map<Routing, ForwardingVisit[]>(routings.map((routing) => [routing, []]));
        seen.set(scope.name, visits);
        for (let round = 1; round <= rounds; round++) {
          for (const routing of routings) {
            const visit = await measureRouting(routing, withOwnKeys(scope), batches);
            visits.get(routing)!.push(visit);
            const cost = visit.cpuSecondsPerMillionSamples.toFixed(2);
            progress(
              `round ${round} of ${rounds}, ${scope.name}, ${routing}: ${cost} CPU s per million samples`,
            );
          }
        }
      }
      return forwardingSection(seen);
    }
    case "slow-peer": {
      const seen = new Map<string, readonly SlowPeerPair[]>();
      for (const scope of scopes) {
        seen.set(scope.name, await watchSlowPeer(withOwnKeys(scope), pairs));
        progress(`slow peer, ${scope.name}: done`);
      }
      return slowPeerSection(seen);
    }
    case "migration": {
      const visits: MigrationVisit[] = [];
      for (let round = 1; round <= rounds; round++) {
        visits.push(await watchMigration(scopes[0]!, reports));
        progress(`round ${round} of ${rounds}, migration: done`);
      }
      return migrationSection(visits);
    }
    default:
      return section satisfies never;
  }
}

/** Gives the scope a new Redis key prefix, because a store belongs to the first cluster that claims it. */
function withOwnKeys(scope: Scope): Scope {
  const prefix = ["--set", `store.redis.prefix=bench-${++clusters}`];
  return scope.args.length === 0 ? scope : { ...scope, args: [...scope.args, ...prefix] };
}

function progress(text: string): void {
  process.stderr.write(`bench: ${text}\n`);
}
