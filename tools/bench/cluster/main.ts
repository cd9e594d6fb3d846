/** `npm run bench:cluster` measures how a joining broker affects reports. `--help` shows the options. */
import { writeFileSync } from "node:fs";
import path from "node:path";
import process from "node:process";
import { parseArgs } from "node:util";
import { onStopSignal } from "../../harness/children.mjs";
import { root } from "../../setup.mjs";
import { stopChildren } from "../child.ts";
import { describeMachine, machineDoubts, machineLine } from "../machine.ts";
import { type MigrationVisit, watchMigration } from "./migration.ts";
import { migrationSection } from "./report.ts";

const resultFile = path.join(root, "docs", "benchmarks", "cluster.md");

const help = `npm run bench:cluster -- [--quick] [--write]

Adds a fourth broker under load, and measures the transfer rate, the latency of reports and the delay of the event loop.

  --quick     a smoke test; its figures are unreliable
  --write     writes docs/benchmarks/cluster.md, too`;

/** The size of a full run. */
const full = { rounds: 3, reports: 96_000 };
const quick: typeof full = { rounds: 1, reports: 24_000 };

onStopSignal(stopChildren);
await main();

async function main(): Promise<void> {
  const flag = { type: "boolean" } as const;
  const { values } = parseArgs({ options: { quick: flag, write: flag, help: flag } });
  if (values.help) {
    console.log(help);
    return;
  }
  if (values.quick && values.write) throw new Error("--write: expected a whole run, without --quick");
  const machine = describeMachine();
  for (const doubt of machineDoubts(machine)) progress(doubt);
  const { rounds, reports } = values.quick ? quick : full;
  const visits: MigrationVisit[] = [];
  for (let round = 1; round <= rounds; round++) {
    visits.push(await watchMigration(reports));
    progress(`round ${round} of ${rounds}: done`);
  }
  const page = `# A fourth broker joins

Written by \`npm run bench:cluster -- --write\`. The code is in \`tools/bench/cluster\`.

${machineLine(machine)}
Figures are medians, with the range in brackets. All brokers and the client share these cores.

${migrationSection(visits)}`;
  console.log(page);
  if (!values.write) return;
  writeFileSync(resultFile, page);
  progress(`written to ${path.relative(root, resultFile)}`);
}

function progress(text: string): void {
  process.stderr.write(`bench: ${text}\n`);
}
