import { setTimeout as sleep } from "node:timers/promises";
import { cpuSeconds } from "../cpu-time.ts";
import type { Running } from "./contenders.ts";
import { HostValues, hostName, intervalMs } from "./corpus.ts";
import { ruleFileOf } from "./rules.ts";

export interface Load {
  readonly hosts: number;
  readonly rules: number;
}

export interface Figures {
  /** CPU usage as a fraction of one core, while hosts report. */
  readonly cpuWithoutRules: number;
  readonly cpuWithRules: number;
  /** The durations of group evaluations in seconds, in ascending order. */
  readonly groupSeconds: readonly number[];
  /** The number of rule evaluations, as a fraction of those that were due. */
  readonly evaluatedShare: number;
  /** The highest number of failed or unevaluated rules seen in any poll. */
  readonly failed: number;
  /** The number of alerts in the last poll. */
  readonly alerts: number;
}

interface ApiRule {
  readonly name: string;
  readonly health: string;
  readonly lastEvaluation: string;
  readonly evaluationTime: number;
  readonly alerts?: readonly unknown[] | null;
}

/** The length of each phase of a run, in evaluation intervals. */
const phases = { warmUp: 1, withoutRules: 1, loadRules: 3, withRules: 3 } as const;
const looksPerInterval = 3;
const hostsPerPush = 250;

/** Measures a contender while hosts report, first without rules and then with them. This takes eight intervals. */
export async function measure(running: Running, load: Load): Promise<Figures> {
  const ended = new AbortController();
  const reporting = report(running, load.hosts, ended.signal).catch((error) => ended.abort(error));
  try {
    return await watch(running, load, (intervals) => sleep(intervals * intervalMs, undefined, ended));
  } finally {
    ended.abort();
    await reporting;
  }
}

async function watch(
  running: Running,
  load: Load,
  pass: (intervals: number) => Promise<void>,
): Promise<Figures> {
  const cpuDuring = async (work: () => Promise<void>): Promise<number> => {
    const used = (): number => running.pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
    const [before, startMs] = [used(), performance.now()];
    await work();
    return (1_000 * (used() - before)) / (performance.now() - startMs);
  };
  await pass(phases.warmUp);
  const cpuWithoutRules = await cpuDuring(() => pass(phases.withoutRules));
  const url = await running.startRules(ruleFileOf(load.rules));
  await pass(phases.loadRules);

  const groupSeconds: number[] = [];
  const seen = { failed: 0, alerts: 0 };
  const evaluations = new Set<string>();
  const look = async (): Promise<void> => {
    const { data } = (await (await fetch(url)).json()) as { data: { groups: { rules: ApiRule[] }[] } };
    const good = data.groups
      .flatMap(({ rules }) => rules)
      .filter(({ health, lastEvaluation }) => health === "ok" && Date.parse(lastEvaluation) > 0);
    groupSeconds.push(
      ...data.groups.map(({ rules }) => rules.reduce((sum, rule) => sum + rule.evaluationTime, 0)),
    );
    for (const { name, lastEvaluation } of good) evaluations.add(`${name} ${lastEvaluation}`);
    seen.failed = Math.max(seen.failed, load.rules - good.length);
    seen.alerts = good.reduce((sum, { alerts }) => sum + (alerts?.length ?? 0), 0);
  };
  await look();
  const [evaluatedBefore, startMs] = [evaluations.size, performance.now()];
  const cpuWithRules = await cpuDuring(async () => {
    // Polling runs concurrently with the wait, so that its latency does not lengthen the measured intervals.
    for (let i = 0; i < phases.withRules * looksPerInterval; i++)
      await Promise.all([look(), pass(1 / looksPerInterval)]);
  });
  await look();
  const due = (load.rules * (performance.now() - startMs)) / intervalMs;
  const evaluatedShare = (evaluations.size - evaluatedBefore) / due;
  return {
    cpuWithoutRules,
    cpuWithRules,
    evaluatedShare,
    groupSeconds: groupSeconds.sort((a, b) => a - b),
    ...seen,
  };
}

/** Sends one report per host and interval, evenly spread, until the signal aborts. */
async function report({ push }: Running, hosts: number, signal: AbortSignal): Promise<never> {
  const all = Array.from({ length: hosts }, (_, host) => ({
    host: hostName(host),
    values: new HostValues(host),
  }));
  const startMs = performance.now();
  for (let round = 0; ; round++) {
    for (let first = 0; first < hosts; first += hostsPerPush) {
      const dueMs = startMs + (round + first / hosts) * intervalMs;
      await sleep(Math.max(0, dueMs - performance.now()), undefined, { signal });
      const reports = all
        .slice(first, first + hostsPerPush)
        .map(({ host, values }) => ({ host, values: values.next() }));
      await push(reports, Date.now());
    }
  }
}
