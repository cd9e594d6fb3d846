/** `npm run bench:cluster` measures how a paused or joining broker affects reports. `--help` shows the options. */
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
import type { Scope } from "./bench-cluster.ts";
import { type MigrationVisit, watchMigration } from "./migration.ts";
import { migrationSection, slowPeerSection } from "./report.ts";
import { type SlowPeerPair, watchSlowPeer } from "./slow-peer.ts";

const sections = ["slow-peer", "migration"] as const;
const resultFile = path.join(root, "docs", "benchmarks", "cluster.md");

const help = `npm run bench:cluster -- [${sections.join("|")}]... [--quick] [--write]

  slow-peer   latency of reports that do not involve a paused broker
  migration   a broker joins under load: transfer rate, report latency and event loop delay
              (all of them, unless some are named)

  --quick     a smoke test of about two minutes; its figures are unreliable
  --write     writes docs/benchmarks/cluster.md, too`;

/** The size of a full run. */
const full = { rounds: 3, pairs: 5, reports: 96_000 };
const quick: typeof full = { rounds: 1, pairs: 1, reports: 24_000 };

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
  { rounds, pairs, reports }: typeof full,
): Promise<string> {
  switch (section) {
    case "slow-peer": {
      const seen = new Map<string, readonly SlowPeerPair[]>();
      for (const scope of scopes) {
        seen.set(scope.name, await watchSlowPeer(scope, pairs));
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

function progress(text: string): void {
  process.stderr.write(`bench: ${text}\n`);
}
