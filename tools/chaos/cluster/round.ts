import { mkdir, rm } from "node:fs/promises";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { SeededRandom } from "@mon/raft/testing";
import { root } from "../../setup.mjs";
import type { Deployments } from "../deployments.ts";
import { ReportLedger } from "../redis/report-ledger.ts";
import { Agents } from "./agents.ts";
import { type AnswersVerdict, judgeAnswers } from "./answers.ts";
import { Brokers } from "./brokers.ts";
import type { Scenario } from "./fault-context.ts";
import { type ScenarioName, scenarios } from "./scenario.ts";
import { brokerArgs, type Setting, type SettingName, settings } from "./setting.ts";
import { Workload, type WorkloadCounts } from "./workload.ts";

export interface RoundOptions {
  readonly scenario: ScenarioName;
  readonly setting: SettingName;
  readonly seed: number;
  /** How long there is load before the fault, and after it. */
  readonly calmMs: number;
  /** Injects a bug that the round must detect: one random report is never sent but counts as acknowledged. */
  readonly isPlanted: boolean;
  /** Provides the Redis deployment for settings that need one. */
  readonly deployments: Deployments;
  readonly log: (line: string) => void;
}

/** What came of a round. */
export interface RoundResult extends WorkloadCounts, AnswersVerdict {
  readonly scenario: ScenarioName;
  readonly setting: SettingName;
  readonly seed: number;
  readonly acknowledged: number;
  /** Acknowledged reports per second. */
  readonly rate: number;
  /** For each fault, the time until every host had a report acknowledged that was sent after the fault. */
  readonly writableMs: readonly number[];
  /** The fraction of reports that had to be sent again during the scenario, excluding the calm periods around it. */
  readonly errorPart: number;
  /** The total time during which an agent had a report pending that took more than a second to be acknowledged. */
  readonly unansweredMs: number;
  /** The longest time that an agent's report waited. */
  readonly waitMsMax: number;
  /** Other violations, such as an unexpected error or exit. */
  readonly alarms: readonly string[];
  /** Why the round did not finish, or undefined if it did. */
  readonly unfinished: string | undefined;
  readonly faults: Readonly<Record<string, number>>;
  readonly tookMs: number;
}

/** The minimum number of acknowledged reports per second for a valid round. */
const rateMin = 25;
const hosts = 48;
/** The minimum number of acknowledged reports in a round, however low the rate is. */
const reportsMinDefault = 240;
const lanes = 6;
/** Together, the agents send 100 reports per second. */
const agentLoad = { count: 6, hostsPerAgent: 4, intervalMs: 240 };
const hourMs = 3_600_000;

/** Returns whether the round had enough load to count. */
export function isValid({ rate }: RoundResult): boolean {
  return rate >= rateMin;
}

/** Describes the failures of a round, worst first and with a few examples each. Returns undefined if there are none. */
export function failureOf(result: RoundResult): string | undefined {
  const { alarms, differences, doubled, lost, partial, unfinished } = result;
  const counted = Object.entries({ lost, doubled, partial }).filter(([, texts]) => texts.length > 0);
  const reasons = [
    ...counted.map(([kind, texts]) => `${texts.length} ${kind}: ${texts.slice(0, 3).join("; ")}`),
    ...[...differences, ...alarms].slice(0, 3),
    ...(unfinished === undefined ? [] : [unfinished]),
  ];
  return reasons.length === 0 ? undefined : reasons.join("; ");
}

/** Runs a scenario against a cluster under load, and compares each broker's query results with the writer's ledger. */
export async function runRound(options: RoundOptions): Promise<RoundResult> {
  const { scenario, setting, seed, calmMs, isPlanted, deployments, log } = options;
  const {
    needsProxies = false,
    needsSmallDisks = false,
    needsFaultyDisks = false,
    run,
    set = [],
    ...load
  }: Scenario = scenarios[scenario];
  const { burst = 1, reportsMin = reportsMinDefault } = load;
  const { members, joiners, released = [] }: Setting = settings[setting];
  const begunMs = performance.now();
  const seeded = new SeededRandom(seed, scenario);
  const random = (): number => seeded.next();
  const ledger = new ReportLedger();
  const alarms: string[] = [];
  const faults: Record<string, number> = {};
  const alarm = (text: string): void => {
    alarms.push(text);
    log(text);
  };
  const prefix = `chaos-${scenario}-${seed}-${Date.now()}`;
  const args = [
    ...(await brokerArgs(setting, deployments, prefix)),
    ...set.flatMap((each) => ["--set", each]),
  ];
  const logs = path.join(root, ".mon", "chaos", `${setting}-${scenario}-${seed}`);
  await mkdir(logs, { recursive: true });
  const brokers = await Brokers.start(members, {
    args,
    released,
    logs,
    alarm,
    hasProxies: needsProxies,
    hasFaultyDisks: needsFaultyDisks,
    hasSmallDisks: needsSmallDisks,
  });
  let keepsLogs = true;
  try {
    // Timestamps start days in the past, so that the reports span many hourly buckets with different owners.
    const startMs = Date.now() - 120 * hourMs;
    const dropAt = isPlanted ? seeded.stream("plant").below(reportsMin) : undefined;
    const workload = new Workload(brokers, ledger, {
      hosts,
      burst,
      lanes,
      startMs,
      stepMs: 60_000,
      random,
      dropAt,
      alarm,
    });
    const agents = new Agents(ledger, { ...agentLoad, brokers: brokers.agentUrls, alarm });
    const loadMs = performance.now();
    const writableMs: number[] = [];
    let errorPart = 0;
    let unfinished: string | undefined;
    try {
      await workload.flows("the start");
      await delay(calmMs);
      const before = { ...workload.counts };
      const note = (what: string): void => {
        faults[what] = (faults[what] ?? 0) + 1;
      };
      const writable = async (what: string): Promise<void> => {
        writableMs.push(Math.round(await workload.flows(what)));
      };
      await run({ brokers, members, joiners, random, note, writable, alarm, ledger, log });
      await ledger.reaches(reportsMin);
      errorPart = errorPartOf(before, workload.counts);
      await workload.flows("the fault's end");
      await delay(calmMs);
    } catch (error) {
      unfinished = error instanceof Error ? error.message : String(error);
    } finally {
      await Promise.all([workload.stop(), agents.stop()]);
    }
    const loadSeconds = (performance.now() - loadMs) / 1_000;
    let verdict: AnswersVerdict = { lost: [], doubled: [], partial: [], differences: [] };
    try {
      await brokers.settled(members);
      await brokers.agreed();
      verdict = await judgeAnswers(brokers, members, ledger, startMs);
    } catch (error) {
      unfinished ??= `cannot be read: ${error instanceof Error ? error.message : String(error)}`;
    }
    const result: RoundResult = {
      ...workload.counts,
      ...verdict,
      scenario,
      setting,
      seed,
      alarms,
      unfinished,
      faults,
      writableMs,
      errorPart,
      unansweredMs: Math.round(agents.unansweredMs),
      waitMsMax: Math.round(agents.waitMsMax),
      acknowledged: ledger.acknowledged,
      rate: Math.round(ledger.acknowledged / loadSeconds),
      tookMs: Math.round(performance.now() - begunMs),
    };
    keepsLogs = !isPlanted && failureOf(result) !== undefined;
    if (keepsLogs) log(`the brokers' logs are in ${logs}`);
    return result;
  } finally {
    await brokers.stop();
    // A broker that still ran could create its log again while the folder is removed.
    if (!keepsLogs) await rm(logs, { recursive: true });
  }
}

function errorPartOf(before: WorkloadCounts, after: WorkloadCounts): number {
  const errors = after.refused - before.refused + after.failed - before.failed;
  return errors / Math.max(1, after.sent - before.sent);
}
