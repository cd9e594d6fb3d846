/** `npm run bench:hosts`: what it costs to find hosts and to watch them. `--help` shows the options. */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import net, { type AddressInfo } from "node:net";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { root } from "../../setup.mjs";
import { describeMachine, machineDoubts, machineLine } from "../machine.ts";
import { readSections } from "../sections.ts";
import { scanSection, type WatchPair, watchSection, writesSection } from "./report.ts";
import { measureScans } from "./scan.ts";
import type { WatchReading } from "./watcher.ts";
import { countWrites } from "./writes.ts";

const sections = ["scan", "watch", "writes"] as const;
const resultFile = path.join(root, "docs", "benchmarks", "hosts.md");
const watcher = fileURLToPath(new URL("watcher.ts", import.meta.url));

const help = `npm run bench:hosts -- [${sections.join("|")}]... [--quick] [--write]

  scan      a /16 at the configured rate, and without a limit beside nmap; 3 minutes
  watch     10,000 hosts with a TCP check every 30 s, beside none: processor time, memory, delays; 14 minutes
  writes    what goes to Raft when 1 % of them flap; 40 s
            (all of them, unless some are named)

  --quick   a smoke test of half a minute; its figures are unreliable
  --write   writes docs/benchmarks/hosts.md, too`;

/** The size of a full run. */
const full = { rounds: 5, hosts: 10_000, settleMs: 5_000, warmMs: 35_000, stretchMs: 60_000, minutes: 20 };
const quick: typeof full = {
  rounds: 1,
  hosts: 1_000,
  minutes: 3,
  settleMs: 500,
  warmMs: 1_000,
  stretchMs: 3_000,
};

await main();

async function main(): Promise<void> {
  const options = readSections(sections, help);
  if (options === undefined) return;
  const machine = describeMachine();
  for (const doubt of machineDoubts(machine)) progress(doubt);
  const parts = [
    `# Hosts\n\nWritten by \`npm run bench:hosts -- --write\`. The code is in \`tools/bench/hosts\`.\n\n${machineLine(machine)}\nFigures are medians, with the range in brackets.\n`,
  ];
  for (const section of sections) {
    if (!options.wanted.has(section)) continue;
    const text = await measure(section, options.quick);
    console.log(text);
    parts.push(text);
  }
  if (!options.write) return;
  writeFileSync(resultFile, `${parts.join("\n").trimEnd()}\n`);
  progress(`written to ${resultFile}`);
}

async function measure(section: (typeof sections)[number], isQuick: boolean): Promise<string> {
  const effort = isQuick ? quick : full;
  switch (section) {
    case "scan":
      return scanSection(await measureScans(effort.rounds, isQuick));
    case "watch":
      return watchSection(await watchInPairs(effort), effort.hosts);
    case "writes":
      return writesSection(await countWrites(effort.hosts, effort.minutes));
    default:
      return section satisfies never;
  }
}

async function watchInPairs({
  rounds,
  hosts,
  settleMs,
  warmMs,
  stretchMs,
}: typeof full): Promise<WatchPair[]> {
  // The checked server runs in this process, so that its CPU time does not count for the watcher.
  const server = net.createServer((socket) => socket.on("error", () => {}).resume());
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const watch = async (count: number, beforeMs: number): Promise<WatchReading> => {
    const args = [count, port, beforeMs, stretchMs].map(String);
    const child = fork(watcher, args, { execArgv: ["--conditions=@mon/source", "--expose-gc"] });
    const [reading] = await once(child, "message", { signal: endOf(child) });
    child.disconnect();
    await once(child, "exit");
    return reading as WatchReading;
  };
  const pairs: WatchPair[] = [];
  for (let round = 1; round <= rounds; round++) {
    pairs.push({ idle: await watch(0, settleMs), busy: await watch(hosts, warmMs) });
    progress(`round ${round} of ${rounds}, watch: done`);
  }
  server.close();
  return pairs;
}

/** Returns a signal that aborts when the process exits. */
function endOf(child: ChildProcess): AbortSignal {
  const ended = new AbortController();
  child.once("exit", (code) => ended.abort(new Error(`the watcher ended with ${code}`)));
  return ended.signal;
}

function progress(text: string): void {
  process.stderr.write(`bench: ${text}\n`);
}
