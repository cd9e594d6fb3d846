import { createHash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";

/** Runs of one command, on one commit. */
export interface LedgerRun {
  /** With a plus when the sources differed from it. */
  readonly commit: string;
  /** Names the sources themselves; see {@link digestOf}. */
  readonly sources?: string;
  readonly date: string;
  readonly firstSeed: number;
  readonly stepsPerSeed: number;
  /** Machines, or those of one run after another. */
  readonly nodes: number | string;
  readonly seeds: number;
  readonly steps: number;
  readonly violations: number;
  /** The seeds that found them. */
  readonly failedSeeds?: string;
  /** What the violations were and what became of them; written by hand. */
  readonly note?: string;
}

/** All that was ever simulated and written down. */
export interface Ledger {
  readonly total: { readonly seeds: number; readonly steps: number; readonly violations: number };
  /** What was run since the last violation. */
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
