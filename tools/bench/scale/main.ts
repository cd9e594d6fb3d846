/** `npm run bench -- scale` measures whether more brokers add capacity. */
import { once } from "node:events";
import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import { onStopSignal } from "../../harness/children.mjs";
import { root } from "../../setup.mjs";
import { stopChildren } from "../child.ts";
import { roundFractions } from "../figures.ts";
import { describeMachine, machineDoubts, machineLine } from "../machine.ts";
import { Deployment } from "./deployment.ts";
import { help, type Options, readOptions } from "./options.ts";
import { renderScale } from "./page.ts";
import { type RunResult, runScale } from "./run.ts";

const args = process.argv.slice(2);
const options = readOptions(args);
if (options.help) console.log(help);
else await main(options);

async function main({ runs, hold, json, write }: Options): Promise<void> {
  const stopped = new AbortController();
  onStopSignal(() => {
    stopped.abort();
    stopChildren();
  });
  const machine = describeMachine();
  for (const doubt of machineDoubts(machine)) console.error(doubt);

  const results: RunResult[] = [];
  for (const run of runs) {
    const progress = (text: string): void =>
      console.error(`${new Date().toISOString().slice(11, 19)} ${run.brokers} brokers: ${text}`);
    await using deployment = new Deployment(stopped.signal);
    const reference = results.find(({ failures }) => !failures);
    const result = await runScale(deployment, run, reference, progress);
    results.push(result);
    for (const error of result.errors) progress(error);
    if (result.failures > 0) process.exitCode = 1;
    if (json) console.log(JSON.stringify(result, roundFractions));
    if (hold && run === runs.at(-1) && !stopped.signal.aborted) {
      progress(`holding ${deployment.describe()}`);
      await once(stopped.signal, "abort");
    }
  }
  const page = `${machineLine(machine)}\n\n${renderScale(results)}`;
  if (!json) console.log(page);
  if (!write) return;
  // The page must not name a folder of the machine.
  const command = ["npm run bench -- scale", ...args].join(" ").replace(/--program[ =]\S+/, "--program FILE");
  fs.writeFileSync(
    path.join(root, "docs/benchmarks/scale.md"),
    `# Adding brokers\n\nWritten by \`${command}\`.\n\n${page}\n`,
  );
}
