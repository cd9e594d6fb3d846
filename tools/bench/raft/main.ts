/** `npm run bench:raft` compares `@mon/raft` with other implementations. `--help` shows the options. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import os from "node:os";
import path from "node:path";
import process from "node:process";
import { onStopSignal } from "../../harness/children.mjs";
import { root, SetupError } from "../../setup.mjs";
import { describeMachine, type Machine, machineDoubts, machineLine } from "../machine.ts";
import { readSections } from "../sections.ts";
import { assertHashicorp, type GrowthStage, measureMemoryGrowth, raceCores } from "./core-race.ts";
import { describeEtcd } from "./etcd-cluster.ts";
import { measureFailovers } from "./failover.ts";
import { Program } from "./program.ts";
import { racePuts } from "./put-race.ts";
import { coreSection, failoverSection, growthSection, putSection, type Restart } from "./report.ts";

const sections = ["core", "hashicorp", "flat", "etcd", "failover"] as const;
type Section = (typeof sections)[number];

const help = `npm run bench:raft -- [${sections.join("|")}]... [--quick] [--write]

  core       three members in memory, by number of proposers, against encoding and checksums alone
  hashicorp  the same beside hashicorp/raft (needs Debian's golang-go and golang-github-hashicorp-raft-dev)
  flat       cost of an entry by length of the log, in memory and on disk; time of a restart
  etcd       a replicated key-value service beside etcd (needs Debian's etcd-server)
  failover   the leader is killed under load
             (all of them, unless some are named)

  --quick    a smoke test of about two minutes; its figures are unreliable
  --write    writes docs/benchmarks/raft.md, too`;

const resultFile = path.join(root, "docs", "benchmarks", "raft.md");

/** The size of a run. */
interface Effort {
  /** The duration of one measurement. */
  readonly coreSeconds: number;
  readonly putSeconds: number;
  readonly warmSeconds: number;
  readonly rounds: number;
  readonly entries: number;
  readonly failovers: number;
}
const full: Effort = {
  coreSeconds: 3,
  putSeconds: 4,
  warmSeconds: 1,
  rounds: 3,
  entries: 1_000_000,
  failovers: 30,
};
const quick: Effort = {
  coreSeconds: 1,
  putSeconds: 1,
  warmSeconds: 0.5,
  rounds: 1,
  entries: 100_000,
  failovers: 3,
};

// Exiting also kills the child programs and removes the directory.
onStopSignal(() => process.exit(130));

try {
  await main();
} catch (error) {
  if (!(error instanceof SetupError)) throw error;
  console.error(error.message);
  process.exitCode = 1;
}

async function main(): Promise<void> {
  const options = readSections(sections, help);
  if (options === undefined) return;
  const { wanted } = options;
  // Check for the required programs before anything is measured.
  if (wanted.has("hashicorp")) assertHashicorp();
  const etcd = wanted.has("etcd") ? describeEtcd() : undefined;
  const machine = describeMachine(etcd === undefined ? [] : [etcd]);
  for (const doubt of machineDoubts(machine)) progress(doubt);
  const effort = options.quick ? quick : full;
  const directory = mkdtempSync(path.join(os.tmpdir(), "mon-raft-bench-"));
  process.once("exit", () => rmSync(directory, { recursive: true, force: true, maxRetries: 10 }));
  const beganMs = performance.now();
  const command = ["npm run bench:raft --", ...process.argv.slice(2)].join(" ");
  const parts = [head(machine, command)];
  for (const section of sections) {
    const text = wanted.has(section)
      ? await measure(section, wanted, effort, directory, etcd ?? "")
      : undefined;
    if (text === undefined) continue;
    parts.push(text);
    console.log(text);
  }
  const tookSeconds = Math.round((performance.now() - beganMs) / 1_000);
  progress(`took ${tookSeconds} s`);
  if (!options.write) return;
  writeFileSync(resultFile, `${parts.join("\n").trimEnd()}\n`);
  progress(`written to ${path.relative(root, resultFile)}`);
}

/** Measures a section. Returns undefined if another selected section includes it. */
async function measure(
  section: Section,
  wanted: ReadonlySet<Section>,
  effort: Effort,
  directory: string,
  etcd: string,
): Promise<string | undefined> {
  const { coreSeconds, entries, failovers, putSeconds, rounds, warmSeconds } = effort;
  switch (section) {
    case "core":
    case "hashicorp": {
      if (section === "core" && wanted.has("hashicorp")) return undefined;
      const withHashicorp = section === "hashicorp";
      const proposers = [1, 64, 256];
      const seconds = coreSeconds;
      const results = await raceCores({ directory, proposers, seconds, rounds, withHashicorp, progress });
      return coreSection(results, seconds);
    }
    case "flat": {
      const memory = await measureMemoryGrowth(entries);
      progress("cost by length of the log, in memory: done");
      const args = ["--directory", directory, "--entries", String(entries)];
      const lines = (await Program.startScript("tools/bench/raft/log-growth.ts", args).lines()) as {
        kind: string;
      }[];
      progress("cost by length of the log, on disk: done");
      const of = (kind: string): unknown[] => lines.filter((line) => line.kind === kind);
      return growthSection(memory, of("growth") as GrowthStage[], of("restart") as Restart[]);
    }
    case "etcd": {
      const clients = [1, 64, 256, 1_000];
      const seconds = putSeconds;
      const visits = await racePuts({ directory, clients, seconds, warmSeconds, rounds, progress });
      return putSection(visits, { seconds, rounds }, etcd);
    }
    case "failover":
      return failoverSection(await measureFailovers({ directory, rounds: failovers, progress }));
  }
}

function head(machine: Machine, command: string): string {
  return `# Raft

Written by \`${command}\`. The code is in \`tools/bench/raft\`.

${machineLine(machine)}
`;
}

function progress(text: string): void {
  process.stderr.write(`bench: ${text}\n`);
}
