/** `npm run bench:healing`: how long a cluster takes to have two copies of everything again after a broker died. */
import { writeFileSync } from "node:fs";
import path from "node:path";
import process from "node:process";
import { parseArgs } from "node:util";
import { onStopSignal } from "../../harness/children.mjs";
import { root } from "../../setup.mjs";
import { stopChildren } from "../child.ts";
import { describeMachine, machineDoubts, machineLine } from "../machine.ts";
import { markdownTable } from "../table.ts";
import { type HealingVisit, waitedSeconds, watchHealing } from "./healing.ts";
import { histories } from "./histories.ts";

const help = `npm run bench:healing -- [--gigabytes 10] [--history random] [--write]

Fills three brokers with reports in two copies, kills one while more reports come, and measures the time until the two
others have made its copies again. Needs three times the size in the folder for temporary files.

  --gigabytes <n>  reports in the cluster, each counted once (default: 10)
  --history <name> random: 1,000 hosts with 20 series of random values every 10 s (default);
                   node-exporter: whole days of 200 hosts with 568 series every 60 s
  --write          writes docs/benchmarks/healing.md, too`;

const resultFile = path.join(root, "docs", "benchmarks", "healing.md");
/** The default of `cluster.replaceAfterMs`. */
const defaultWaitSeconds = 600;

onStopSignal(stopChildren);
await main();

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      help: { type: "boolean" },
      gigabytes: { type: "string", default: "10" },
      history: { type: "string", default: "random" },
      write: { type: "boolean" },
    },
  });
  const gigabytes = Number(values.gigabytes);
  if (values.help || !(gigabytes > 0)) {
    console.log(
      values.help ? help : `--gigabytes must be a number above 0, got ${values.gigabytes}\n${help}`,
    );
    process.exitCode = values.help ? 0 : 64;
    return;
  }
  if (!Object.hasOwn(histories, values.history)) {
    console.log(`--history must be ${Object.keys(histories).join(" or ")}, got ${values.history}\n${help}`);
    process.exitCode = 64;
    return;
  }
  const machine = describeMachine();
  for (const doubt of machineDoubts(machine)) progress(doubt);
  const text = reportOf(
    await watchHealing(histories[values.history]!, gigabytes * 1e9, progress),
    machineLine(machine),
  );
  console.log(text);
  if (values.write) writeFileSync(resultFile, `${text}\n`);
}

function reportOf(visit: HealingVisit, machine: string): string {
  const { bytes, copiedBytes, copySeconds, seconds, reportsPerSecond, failed } = visit;
  const minutes = (of: number): string => (of / 60).toFixed(1);
  const rows = [
    ["reports in the cluster, without second copies", `${(bytes / 1e9).toFixed(1)} GB`],
    ["copied between the two brokers that are left", `${(copiedBytes / 1e9).toFixed(1)} GB`],
    ["copying", `${minutes(copySeconds)} min, ${(copiedBytes / copySeconds / 1e6).toFixed(1)} MB/s`],
    ["from the death to two full copies", `${minutes(seconds - waitedSeconds + defaultWaitSeconds)} min`],
  ];
  return `# A broker dies

Written by \`npm run bench:healing -- ${process.argv.slice(2).join(" ")}\`. The code is in \`tools/bench/healing\`.

${machine}
All brokers and the client share these cores.

${markdownTable(["after the death of one of three brokers", ""], rows)}

Ten minutes of the time are \`cluster.replaceAfterMs\`, in which the broker may come back; the run itself waits ${waitedSeconds} s. Each
broker copies up to 16 MiB a second (\`cluster.copyBytesPerSecondMax\`). Meanwhile ${Math.round(reportsPerSecond)} reports a second of 20 samples are sent
to one of the brokers, and ${failed} of them had to be sent again.`;
}

function progress(text: string): void {
  process.stderr.write(`bench: ${text}\n`);
}
