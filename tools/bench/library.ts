/** The timing loop of a library's `bench/run.ts`. */
import { writeFileSync } from "node:fs";
import { cpus } from "node:os";
import { parseArgs } from "node:util";
import { median } from "./verdict.ts";

/** One measured operation. */
export interface BenchCase {
  /** The name, in the form `area/case`. */
  readonly name: string;
  /** What is counted, in the plural. */
  readonly unit: string;
  /** Does one batch of work, which should take far less than 100 ms. @returns how many operations it did */
  run(): number | Promise<number>;
}

/**
 * Times the cases, prints their rates, and writes them to `results.json`. The cases are interleaved, so that machine noise
 * affects all alike, and the median round of each is reported. The command line accepts `--quick` and a pattern of names.
 *
 * @param script - the benchmark's `import.meta.url`; the results are written next to it
 */
export async function runBenchmark(script: string, all: readonly BenchCase[]): Promise<void> {
  const { values, positionals } = parseArgs({
    options: { quick: { type: "boolean" } },
    allowPositionals: true,
  });
  const [rounds, roundMs] = values.quick ? [1, 50] : [5, 200];
  const pattern = new RegExp(positionals[0] ?? "");
  const rates = new Map(all.filter(({ name }) => pattern.test(name)).map((one) => [one, [] as number[]]));

  // The first round only warms up.
  for (const one of rates.keys()) await rateOf(one, roundMs);
  for (let round = 0; round < rounds; round++) {
    for (const [one, series] of rates) series.push(await rateOf(one, roundMs));
  }

  console.log(
    `${cpus()[0]?.model ?? "unknown processor"}, Node ${process.version}, ${rounds} × ${roundMs} ms`,
  );
  const results: Record<string, { opsPerSecond: number; unit: string }> = {};
  for (const [{ name, unit }, series] of rates) {
    const opsPerSecond = Math.ceil(median(series));
    results[name] = { opsPerSecond, unit: `${unit}/s` };
    console.log(`${name.padEnd(32)} ${opsPerSecond.toLocaleString("en").padStart(14)} ${unit}/s`);
  }
  writeFileSync(new URL("results.json", script), `${JSON.stringify(results, undefined, 2)}\n`);
}

async function rateOf({ name, run }: BenchCase, durationMs: number): Promise<number> {
  const startMs = performance.now();
  let operations = 0;
  do {
    const done = await run();
    if (!(done > 0)) throw new Error(`expected ${name} to do at least one operation, got ${done}`);
    operations += done;
  } while (performance.now() - startMs < durationMs);
  return (1_000 * operations) / (performance.now() - startMs);
}
