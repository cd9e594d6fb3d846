/** `npm run chaos -- cluster` injects faults into a cluster of brokers, and checks that no acknowledged report is lost. */
import { parseArgs } from "node:util";
import { FaultyDisks } from "../../harness/faulty-disk.ts";
import { ensureSystemPackages, SetupError } from "../../setup.mjs";
import { Deployments } from "../deployments.ts";
import { commonOptions, countRounds, exitCodeOf, planOf, runRounds } from "../driver.ts";
import { Disk } from "../faults/disk.ts";
import { integerOption } from "../integer-option.ts";
import { reasonsOf } from "../recorded-runs.ts";
import { bundleChaosBroker } from "./chaos-broker.ts";
import type { Scenario } from "./fault-context.ts";
import { failureOf, isValid, type RoundResult, runRound } from "./round.ts";
import { type ClusterTotal, recordClusterRun } from "./run-record.ts";
import { type ScenarioName, scenarioNames, scenarios } from "./scenario.ts";
import { type Setting, type SettingName, settingNames, settings } from "./setting.ts";

const help = `Kills, pauses, cuts off, adds, removes and restarts brokers of a cluster under load.

  npm run chaos -- cluster --rounds 3 --setting level-2 --scenario kill

  --rounds N   of each scenario in each setting (default 1)
  --setting X  the setting X, or those whose names contain X: ${settingNames.join(", ")}
  --scenario X the scenario X, or those whose names contain X; also --only X: ${scenarioNames.join(", ")}
  --seed S     of the first round of each; the next has S + 1 (default: from the clock)
  --calm N     milliseconds of load before a fault and after it (default 2000)
  --plant      injects a bug: one report of each round is never sent but counts as acknowledged; the run fails
               unless every round detects it
  --json       results as JSON on standard output, progress on standard error
  --write      record the run in docs/benchmarks/chaos-cluster.json, and write the page; also --ledger
  --help

Throughout a round, hosts report to random brokers and agents report through @mon/client. The writers record what is
acknowledged. A round passes if every broker finally returns each acknowledged report exactly once, with its values, and
nothing else; no result is partial; all brokers have the same state; and all errors were retryable.

In the impaired-* scenarios, no write or query through a healthy broker may fail from 15 s after the fault (30 s for
packet loss and starvation), and their p99 may be at most twice that with the same broker dead, plus 250 ms.

In the overload scenario, throttled brokers are offered twice their capacity for 30 s. They must store 70 % of it, refuse
95 % of the rest within 3 s, exclude no member, keep their leader, move no data, and recover within 30 s.

A round with too little load is invalid. The exit code is 1 if a round fails or more than one in ten is invalid.
The full-disk scenario needs root, and is skipped without it.
`;

const judge = { failureOf, isValid };

/**
 * Runs the selected scenarios.
 *
 * @returns the exit code
 */
export async function runClusterChaos(args: readonly string[]): Promise<number> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      ...commonOptions,
      setting: { type: "string", default: "" },
      scenario: { type: "string" },
      only: { type: "string", default: "" },
      calm: { type: "string", default: "2000" },
      plant: { type: "boolean", default: false },
      write: { type: "boolean", default: false },
    },
  });
  if (values.help) {
    process.stdout.write(help);
    return 0;
  }
  const plan = planOf(values, 1);
  const { firstSeed, log } = plan;
  const calmMs = integerOption("--calm", values.calm, 0, 2 ** 31);
  const isPlanted = values.plant;
  const chosen = await choose(values.setting, values.scenario ?? values.only, log);
  if (chosen.some(({ setting }) => settings[setting].redis !== undefined))
    await ensureSystemPackages(["redis"]);
  if (chosen.some(({ scenario }) => "needsFaultyDisks" in scenarios[scenario]))
    await ensureSystemPackages(["cc"]);

  const removeBundle = await bundleChaosBroker();
  const deployments = new Deployments();
  const results = await runRounds(plan, {
    ...judge,
    cases: chosen.map(
      (each) => (seed: number) => runRound({ ...each, seed, calmMs, isPlanted, deployments, log }),
    ),
    describe,
    stop: () => deployments.stop().finally(removeBundle),
  });
  if (values.json) console.log(JSON.stringify({ firstSeed, rounds: results }));
  if (isPlanted) {
    const caught = results.filter(({ lost }) => lost.length > 0).length;
    log(`what was never sent was noticed in ${caught} of ${results.length} rounds`);
    return caught === results.length ? 0 : 1;
  }
  if (values.write || values.ledger) recordClusterRun({ firstSeed, calmMs, scenarios: totalsOf(results) });
  return exitCodeOf(countRounds(results, judge));
}

/**
 * Returns the matching pairs of scenario and setting that can run on this machine.
 *
 * @throws {SetupError} if none matches
 */
async function choose(
  settingPart: string,
  scenarioPart: string,
  log: (line: string) => void,
): Promise<{ readonly scenario: ScenarioName; readonly setting: SettingName }[]> {
  const canFill = await Disk.canBeSmall();
  const chosen = named(settingNames, settingPart)
    .flatMap((setting) => named(scenarioNames, scenarioPart).map((scenario) => ({ setting, scenario })))
    .filter(({ setting, scenario }) => {
      const { movesData = false }: Scenario = scenarios[scenario];
      const { redis }: Setting = settings[setting];
      return !(movesData && redis !== undefined);
    });
  if (chosen.length === 0) {
    throw new SetupError(
      `expected --setting and --scenario to name some of ${settingNames.join(", ")} and of ${scenarioNames.join(", ")}, got ${settingPart} and ${scenarioPart}`,
    );
  }
  return chosen.filter(({ scenario }) => {
    const { needsSmallDisks = false, needsFaultyDisks = false }: Scenario = scenarios[scenario];
    if (needsFaultyDisks && !FaultyDisks.isPossible()) {
      log(`${scenario} is left out: it needs Linux`);
      return false;
    }
    if (needsSmallDisks && !canFill) log(`${scenario} is left out: it needs root`);
    return canFill || !needsSmallDisks;
  });
}

/** Returns the name that equals `part`, or else all names that contain it. */
function named<Name extends string>(names: readonly Name[], part: string): readonly Name[] {
  return names.some((name) => name === part)
    ? names.filter((name) => name === part)
    : names.filter((name) => name.includes(part));
}

function totalsOf(results: readonly RoundResult[]): Record<string, ClusterTotal> {
  const totals: Record<string, ClusterTotal> = {};
  for (const name of new Set(results.map(nameOf))) {
    const own = results.filter((result) => nameOf(result) === name);
    const sum = (of: (result: RoundResult) => number): number =>
      own.reduce((all, result) => all + of(result), 0);
    totals[name] = {
      ...countRounds(own, judge),
      acknowledged: sum(({ acknowledged }) => acknowledged),
      lost: sum(({ lost }) => lost.length),
      doubled: sum(({ doubled }) => doubled.length),
      partial: sum(({ partial }) => partial.length),
      reasons: reasonsOf(own, failureOf),
      stallsMs: own.map(({ stallMsMax }) => stallMsMax),
      writableMs: own.flatMap((result) => result.writableMs),
      unansweredMs: own.map((result) => result.unansweredMs),
      errorParts: own.map(({ errorPart }) => Number(errorPart.toFixed(6))),
    };
  }
  return totals;
}

function nameOf({ scenario, setting }: RoundResult): string {
  return `${setting}, ${scenario}`;
}

function describe(result: RoundResult, verdict: string): string {
  const {
    acknowledged,
    errorPart,
    failed,
    faults,
    rate,
    reasons,
    refused,
    seed,
    stallMsMax,
    tookMs,
    unansweredMs,
    waitMsMax,
    writableMs,
  } = result;
  const what = Object.entries(faults).map(([kind, count]) => `${count} ${kind}`);
  const again = Object.entries(reasons)
    .sort(([, a], [, b]) => b - a)
    .slice(0, 3)
    .map(([reason, reports]) => `\n  ${reports} sent again: ${reason}`);
  return (
    `${nameOf(result)}, seed ${seed}: ${verdict}; ${acknowledged} acknowledged (${rate}/s), ${refused} refused, ` +
    `${failed} in calls that failed (${(100 * errorPart).toFixed(2)} %), writable after ${writableMs.join(", ") || "–"} ms, ` +
    `longest stall ${stallMsMax} ms, agents unanswered for ${unansweredMs} ms, one report for ${waitMsMax} ms, ${(tookMs / 1000).toFixed(1)} s; ${what.join(", ")}${again.join("")}`
  );
}
