import { createHash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";

/** Runs of one command, on one commit. */
export interface LedgerRun {
  /** The commit, followed by `+` if the sources had uncommitted changes. */
  readonly commit: string;
  /** A hash of the sources; see {@link digestOf}. */
  readonly sources?: string;
  readonly date: string;
  readonly firstSeed: number;
  readonly stepsPerSeed: number;
  /** The cluster size, or a list of sizes that were used in turn. */
  readonly nodes: number | string;
  readonly seeds: number;
  readonly steps: number;
  readonly violations: number;
  /** The seeds that found violations. */
  readonly failedSeeds?: string;
  /** A manually added note on the violations and how they were resolved. */
  readonly note?: string;
}

/** All recorded simulation runs. */
export interface Ledger {
  readonly total: { readonly seeds: number; readonly steps: number; readonly violations: number };
  /** The totals since the last violation. */
  readonly clean: { readonly seeds: number; readonly steps: number };
  readonly runs: readonly LedgerRun[];
}

/** The first 12 digits of the SHA-256 of all files in a folder and their names. */
export function digestOf(folder: string): string {
  const hash = createHash("sha256");
  const entries = fs.readdirSync(folder, { recursive: true, withFileTypes: true });
  const files = entries
    .filter((entry) => entry.isFile())
    .map(({ name, parentPath }) => path.join(parentPath, name));
  for (const file of files.sort()) {
    hash
      .update(`${path.relative(folder, file)}\0`)
      .update(fs.readFileSync(file))
      .update("\0");
  }
  return hash.digest("hex").slice(0, 12);
}

/** Adds a run to a ledger; the file need not exist. */
export function appendRun(file: string, run: LedgerRun): void {
  const before = fs.existsSync(file) ? (JSON.parse(fs.readFileSync(file, "utf8")) as Ledger) : undefined;
  const runs = [...(before?.runs ?? []), run];
  const total = { ...sizeOf(runs), violations: runs.reduce((all, { violations }) => all + violations, 0) };
  const clean = sizeOf(runs.slice(runs.findLastIndex(({ violations }) => violations > 0) + 1));
  fs.writeFileSync(file, `${JSON.stringify({ total, clean, runs } satisfies Ledger, undefined, 2)}\n`);
}

function sizeOf(runs: readonly LedgerRun[]): { seeds: number; steps: number } {
  return {
    seeds: runs.reduce((all, { seeds }) => all + seeds, 0),
    steps: runs.reduce((all, { steps }) => all + steps, 0),
  };
}
