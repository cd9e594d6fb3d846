/** What all chaos runs share: their common options, the loop over seeded rounds, and the verdict on the run. */
import { onStopSignal } from "../harness/children.mjs";
import { integerOption } from "./integer-option.ts";

/** The share of rounds that may be invalid. */
const invalidShareMax = 0.1;

/** The options of `parseArgs` that every run takes. */
export const commonOptions = {
  rounds: { type: "string" },
  seed: { type: "string" },
  json: { type: "boolean", default: false },
  ledger: { type: "boolean", default: false },
  help: { type: "boolean", default: false },
} as const;

/** The seeds of a run, and where it prints its progress. */
export interface RunPlan {
  readonly firstSeed: number;
  /** The number of rounds of each case. */
  readonly rounds: number;
  readonly log: (line: string) => void;
}

/** Reads the {@link commonOptions}. @throws {SetupError} when a number is invalid */
export function planOf(
  values: {
    readonly rounds?: string | undefined;
    readonly seed?: string | undefined;
    readonly json: boolean;
  },
  defaultRounds: number,
): RunPlan {
  return {
    rounds: integerOption("--rounds", values.rounds ?? `${defaultRounds}`, 1, 100_000),
    firstSeed: integerOption("--seed", values.seed ?? `${Date.now() % 2 ** 31}`, 0, Number.MAX_SAFE_INTEGER),
    // With --json, standard output is for the results.
    log: values.json ? console.error : console.log,
  };
}

/** How the result of a round is judged. */
export interface Judge<Result> {
  /** Returns what went wrong in the round, if anything did. */
  failureOf(result: Result): string | undefined;
  /** Whether the round had enough load to count. */
  isValid(result: Result): boolean;
}

/** A system under test. */
export interface Target<Result> extends Judge<Result> {
  /** Each case runs one round with the given seed. */
  readonly cases: readonly ((seed: number) => Promise<Result>)[];
  describe(result: Result, verdict: string): string;
  /** Stops what the rounds have started. It is called at the end, also of a run that is interrupted. */
  stop(isInterrupted: boolean): Promise<void>;
}

/** Runs the rounds of each case, and prints a line for each. A stop signal ends the process. */
export async function runRounds<Result>(plan: RunPlan, target: Target<Result>): Promise<Result[]> {
  onStopSignal(async () => {
    await target.stop(true);
    process.exit(130);
  });
  const results: Result[] = [];
  try {
    for (const runRound of target.cases) {
      for (let seed = plan.firstSeed; seed < plan.firstSeed + plan.rounds; seed++) {
        const result = await runRound(seed);
        results.push(result);
        const verdict =
          target.failureOf(result) ?? (target.isValid(result) ? "ok" : "invalid, too little load");
        plan.log(target.describe(result, verdict));
      }
    }
  } finally {
    await target.stop(false);
  }
  return results;
}

/** The counts that the totals of all runs have in common. */
export interface RoundCounts {
  /** The rounds that had enough load. */
  readonly rounds: number;
  readonly invalid: number;
  readonly failures: number;
}

export function countRounds<Result>(results: readonly Result[], judge: Judge<Result>): RoundCounts {
  const rounds = results.filter((result) => judge.isValid(result)).length;
  const failures = results.filter((result) => judge.failureOf(result) !== undefined).length;
  return { rounds, invalid: results.length - rounds, failures };
}

/** Returns 1 when a round failed or too many were invalid, else 0. */
export function exitCodeOf({ rounds, invalid, failures }: RoundCounts): number {
  return failures === 0 && invalid <= (rounds + invalid) * invalidShareMax ? 0 : 1;
}

/** Adds up how often each kind of fault happened. */
export function sumFaults(
  results: readonly { readonly faults: Readonly<Record<string, number>> }[],
): Record<string, number> {
  const sums: Record<string, number> = {};
  for (const { faults } of results)
    for (const [kind, count] of Object.entries(faults)) sums[kind] = (sums[kind] ?? 0) + count;
  return sums;
}
