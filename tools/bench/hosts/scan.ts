import { execFile, spawnSync } from "node:child_process";
import { promisify } from "node:util";
import { Scan } from "@mon/hostmgr/hosts";
import { defaultScanPaceOptions, type ScanPaceOptions } from "@mon/hostmgr/internal";
import { createScanDialer, systemClock } from "@mon/hostmgr-node";
import { agentsAt } from "../../harness/test-agents.ts";

/** The result and cost of one scan of an address range. */
export interface ScanVisit {
  readonly seconds: number;
  readonly probes: number;
  readonly cpuSeconds: number;
  /** Addresses of agents, sorted. */
  readonly found: readonly string[];
}

/** Consecutive scans of the same range by mon and by nmap. */
export interface ScanRace {
  readonly ours: ScanVisit;
  readonly nmap: ScanVisit;
}

export interface ScanResults {
  readonly addresses: number;
  readonly concurrency: number;
  /** The default rate limit, in probes per second. */
  readonly ratePerSecond: number;
  readonly atRate: ScanVisit;
  /** The scans without a rate limit. */
  readonly races: readonly ScanRace[];
}

const { concurrency, ratePerSecond } = defaultScanPaceOptions;
const agentCount = 16;

/**
 * Scans loopback with agents at scattered addresses: at the configured rate, then without a limit in turn with `nmap -sT -n -Pn`,
 * with the same port and concurrency.
 *
 * @param isQuick - a /22 instead of a /16
 */
export async function measureScans(rounds: number, isQuick: boolean): Promise<ScanResults> {
  if (spawnSync("nmap", ["--version"]).status !== 0)
    throw new Error("install nmap, for example: sudo apt-get install nmap");
  const range = isQuick ? "127.9.248.0/22" : "127.9.0.0/16";
  const addresses = isQuick ? 1_024 : 65_536;
  const there = Array.from(
    { length: agentCount },
    (_, i) => `127.9.${isQuick ? 248 + (i % 4) : i * 16}.${i * 15 + 1}`,
  );
  await using agents = await agentsAt(there);
  const atRate = await scan(range, agents.port, {});
  const races: ScanRace[] = [];
  for (let round = 0; round < rounds; round++) {
    const ours = await scan(range, agents.port, { ratePerSecond: 1_000_000 });
    races.push({ ours, nmap: await scanByNmap(range, agents.port, addresses) });
  }
  return { addresses, concurrency, ratePerSecond, atRate, races };
}

async function scan(range: string, port: number, pace: Partial<ScanPaceOptions>): Promise<ScanVisit> {
  const found: string[] = [];
  const dialer = createScanDialer();
  const onFound = ({ address }: { readonly address: string }): void => void found.push(address);
  const options = { ranges: [range], port, seed: 1, expected: { clusterId: "" }, pace };
  const before = process.cpuUsage();
  const { probes, tookMs } = await new Scan(options, { clock: systemClock, dialer, onFound }).run();
  const { user, system } = process.cpuUsage(before);
  return { seconds: tookMs / 1e3, probes, cpuSeconds: (user + system) / 1e6, found: found.sort() };
}

/** Scans with nmap. The time includes its start-up and exit, a few tenths of a second. */
async function scanByNmap(range: string, port: number, probes: number): Promise<ScanVisit> {
  const parallel = ["--min-parallelism", String(concurrency), "--max-parallelism", String(concurrency)];
  const args = ["-sT", "-n", "-Pn", "-p", String(port), ...parallel, "--open", "-oG", "-", range];
  // The shell's `times` prints the CPU time of its children.
  const command = ["-c", 'nmap "$@"; times >&2', "nmap", ...args];
  const beganMs = performance.now();
  const { stdout, stderr } = await promisify(execFile)("/bin/bash", command, { maxBuffer: 2 ** 26 });
  const seconds = (performance.now() - beganMs) / 1_000;
  const ofChildren = stderr.trim().split("\n").at(-1)!;
  const cpuSeconds = [...ofChildren.matchAll(/(\d+)m([\d.]+)s/g)].reduce(
    (sum, [, minutes, rest]) => sum + Number(minutes) * 60 + Number(rest),
    0,
  );
  const found = [...stdout.matchAll(/^Host: (\S+) .*\/open\//gm)].map(([, address]) => `${address}:${port}`);
  return { seconds, probes, cpuSeconds, found: found.sort() };
}
