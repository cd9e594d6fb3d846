import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import path from "node:path";
import { root, SetupError } from "../../setup.mjs";
import { Program } from "./program.ts";

const goPath = "/usr/share/gocode";
const goSource = path.join(root, "tools/bench/raft/hashicorp/main.go");

/** The throughput for one number of concurrent proposers. Both programs print it as a JSON line. */
export interface Throughput {
  readonly proposers: number;
  readonly perSecond: number;
  readonly cpuUs: number;
  readonly p50Us: number;
  readonly p99Us: number;
}

/** The results of both implementations in one round. */
export interface CoreRound {
  readonly floorPerSecond: number;
  readonly mon: readonly Throughput[];
  /** Undefined if hashicorp/raft is not measured. */
  readonly hashicorp: readonly Throughput[] | undefined;
}

export interface CoreRaceOptions {
  readonly directory: string;
  readonly proposers: readonly number[];
  readonly seconds: number;
  readonly rounds: number;
  readonly withHashicorp: boolean;
  readonly progress: (text: string) => void;
}

/** The cost of an entry at a given log length. */
export interface GrowthStage {
  readonly entries: number;
  readonly cpuUs: number;
  readonly perSecond: number;
}

/** @throws {SetupError} when Go or the library is missing */
export function assertHashicorp(): void {
  const isThere = existsSync(path.join(goPath, "src/github.com/hashicorp/raft"));
  try {
    if (isThere && execFileSync("go", ["version"]).length > 0) return;
  } catch {
    // Go is not installed.
  }
  throw new SetupError(
    "hashicorp/raft is missing: apt-get install golang-go golang-github-hashicorp-raft-dev (Debian's packages)",
  );
}

/** Measures three in-process members of `@mon/raft` and of hashicorp/raft alternately. Each measurement has its own process. */
export async function raceCores(options: CoreRaceOptions): Promise<CoreRound[]> {
  const { directory, progress, proposers, rounds, seconds, withHashicorp } = options;
  const rival = withHashicorp ? buildHashicorp(directory) : undefined;
  const results: CoreRound[] = [];
  for (let round = 1; round <= rounds; round++) {
    const [floor] = await runOwn("floor", ["--seconds", String(Math.min(1, seconds))]);
    const mon: Throughput[] = [];
    const hashicorp: Throughput[] = [];
    for (const count of proposers) {
      const args = ["--proposers", String(count), "--seconds", String(seconds)];
      mon.push(...((await runOwn("throughput", args)) as Throughput[]));
      if (rival !== undefined)
        hashicorp.push(...((await Program.start(rival, args).lines()) as Throughput[]));
    }
    const rivals = rival === undefined ? "" : `; hashicorp ${rates(hashicorp)}`;
    progress(`core, round ${round} of ${rounds}: ${rates(mon)}${rivals}`);
    const { perSecond: floorPerSecond } = floor as { perSecond: number };
    results.push({ floorPerSecond, mon, hashicorp: rival === undefined ? undefined : hashicorp });
  }
  return results;
}

/** Measures the cost of an entry as an in-memory log grows. */
export async function measureMemoryGrowth(entries: number): Promise<GrowthStage[]> {
  return (await runOwn("growth", ["--entries", String(entries)])) as GrowthStage[];
}

async function runOwn(what: string, args: readonly string[]): Promise<unknown[]> {
  return await Program.startScript("packages/raft/bench/figures.ts", [what, ...args]).lines();
}

function buildHashicorp(directory: string): string {
  const binary = path.join(directory, "hashicorp");
  // GOPATH mode uses the libraries from Debian's packages, and downloads nothing.
  const env = { ...process.env, GO111MODULE: "off", GOPATH: goPath, GOFLAGS: "" };
  execFileSync("go", ["build", "-o", binary, goSource], { env, stdio: ["ignore", "inherit", "inherit"] });
  return binary;
}

function rates(lines: readonly Throughput[]): string {
  return `${lines.map(({ perSecond }) => Math.round(perSecond).toLocaleString("en")).join(", ")} entries/s`;
}
