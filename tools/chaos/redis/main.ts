/** `npm run chaos -- redis` injects faults into real Redis deployments, and checks that no acknowledged report is lost. */
import { execFileSync } from "node:child_process";
import { parseArgs } from "node:util";
import { ensureSystemPackages, SetupError } from "../../setup.mjs";
import { Deployments } from "../deployments.ts";
import { commonOptions, countRounds, exitCodeOf, planOf, runRounds, sumFaults } from "../driver.ts";
import { integerOption } from "../integer-option.ts";
import { reasonsOf } from "../recorded-runs.ts";
import { failureOf, isValid, type RoundResult, runRound } from "./round.ts";
import { type RedisTotal, recordRedisRun } from "./run-record.ts";
import { scenarioNames, scenarios, scenariosOf } from "./scenario.ts";
import { type Plant, plants } from "./workload.ts";

const help = `Kills, pauses, empties, fills and reshards real servers below @mon/redis-store, and kills what packs or moves a store.

  npm run chaos -- redis --rounds 10 --only cluster

  --rounds N   of each scenario (default 1)
  --only X     scenarios whose names contain X: ${scenarioNames.join(", ")}
  --layout L   packed or plain (default packed)
  --seed S     of the first round of each; the next has S + 1 (default: from the clock)
  --calm N     milliseconds of load before a fault and after it (default 1500)
  --plant P    ${plants.join(" or ")}: injects a bug; the run fails unless every round detects it
  --json       results as JSON on standard output, progress on standard error
  --ledger     record the run in docs/benchmarks/chaos-redis.json
  --help

Hosts report throughout a round, and the writer records what is acknowledged. A round passes if reads, under load and at
the end, return each acknowledged report exactly once, with its values, and nothing else. The store must report damage if,
and only if, a server was emptied.

A round with too little load is invalid. The exit code is 1 if a round fails or more than one in ten is invalid.
`;

const judge = { failureOf, isValid };

/**
 * Runs the selected scenarios.
 *
 * @returns the exit code
 */
export async function runRedisChaos(args: readonly string[]): Promise<number> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      ...commonOptions,
      only: { type: "string", default: "" },
      layout: { type: "string", default: "packed" },
      calm: { type: "string", default: "1500" },
      plant: { type: "string" },
    },
  });
  if (values.help) {
    process.stdout.write(help);
    return 0;
  }
  const plan = planOf(values, 1);
  const { firstSeed, log } = plan;
  const calmMs = integerOption("--calm", values.calm, 100, 600_000);
  const plant = plants.find((each): each is Plant => each === values.plant);
  if (values.plant !== undefined && plant === undefined)
    throw new SetupError(`expected --plant ${plants.join(" or ")}, got ${values.plant}`);
  const { layout } = values;
  if (layout !== "packed" && layout !== "plain")
    throw new SetupError(`expected --layout packed or plain, got ${layout}`);
  const names = scenariosOf(layout).filter((name) => name.includes(values.only));
  if (names.length === 0)
    throw new SetupError(
      `expected --only to name some of ${scenariosOf(layout).join(", ")}, got ${values.only}`,
    );
  await ensureSystemPackages(["redis"]);

  const deployments = new Deployments();
  const results = await runRounds(plan, {
    ...judge,
    cases: names.map((scenario) => async (seed: number) => {
      const deployment = await deployments.of(scenarios[scenario].kind);
      const result = await runRound(deployment, { scenario, layout, seed, calmMs, plant, log });
      // A deployment that could not be repaired is of no use to the next round.
      if (result.unfinished !== undefined) await deployments.stop();
      return result;
    }),
    describe,
    stop: () => deployments.stop(),
  });
  const totals = totalsOf(results);
  log(tableOf(totals));
  if (values.json) console.log(JSON.stringify({ layout, firstSeed, plant, totals, rounds: results }));
  if (values.ledger && plant === undefined)
    recordRedisRun({ redis: redisVersion(), layout, firstSeed, calmMs, scenarios: totals });
  if (plant !== undefined) {
    const missed = results.filter(({ doubled, lost }) => doubled.length + lost.length === 0);
    log(`${plant} caught in ${results.length - missed.length} of ${results.length} rounds`);
    return missed.length === 0 ? 0 : 1;
  }
  return exitCodeOf(countRounds(results, judge));
}

function totalsOf(results: readonly RoundResult[]): Record<string, RedisTotal> {
  const totals: Record<string, RedisTotal> = {};
  for (const name of new Set(results.map(({ scenario }) => scenario))) {
    const own = results.filter(({ scenario }) => scenario === name);
    const sum = (of: (result: RoundResult) => number): number =>
      own.reduce((all, result) => all + of(result), 0);
    totals[name] = {
      ...countRounds(own, judge),
      acknowledged: sum(({ acknowledged }) => acknowledged),
      verified: sum(({ verified }) => verified),
      lost: sum(({ lost }) => lost.length),
      doubled: sum(({ doubled }) => doubled.length),
      reasons: reasonsOf(own, failureOf),
      reads: sum(({ reads }) => reads),
      rateMin: Math.min(...own.map(({ rate }) => rate)),
      stallMsMax: Math.max(...own.map(({ stallMsMax }) => stallMsMax)),
      faults: sumFaults(own),
    };
  }
  return totals;
}

function describe(result: RoundResult, verdict: string): string {
  const { acknowledged, faults, rate, reads, refused, scenario, seed, stallMsMax, tookMs, unreadable } =
    result;
  const what = Object.entries(faults).map(([kind, count]) => `${count} ${kind}`);
  return (
    `${scenario}, seed ${seed}: ${verdict}; ${acknowledged} acknowledged (${rate}/s), ${refused} refused, ` +
    `${reads} reads judged, ${unreadable} unanswered, longest stall ${stallMsMax} ms, ${(tookMs / 1000).toFixed(1)} s; ${what.join(", ")}`
  );
}

function tableOf(totals: Readonly<Record<string, RedisTotal>>): string {
  const rows = Object.entries(totals).map(
    ([name, { acknowledged, doubled, failures, invalid, lost, rounds }]) =>
      `${name.padEnd(16)} ${rounds} rounds, ${invalid} invalid, ${failures} failed; ${acknowledged} acknowledged, ${lost} lost, ${doubled} doubled`,
  );
  return rows.join("\n");
}

function redisVersion(): string {
  return /v=(\S+)/.exec(execFileSync("redis-server", ["--version"], { encoding: "utf8" }))?.[1] ?? "";
}
