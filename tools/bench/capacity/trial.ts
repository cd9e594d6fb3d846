import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import { setTimeout as delay } from "node:timers/promises";
import { freePorts } from "../../harness/free-port.ts";
import { TempDirectory } from "../../harness/temp-directory.ts";
import { Client } from "../busy/client.ts";
import { type InstalledBrokers, startBrokers } from "../install/brokers.ts";
import { intervalMs } from "../kubernetes/values.ts";
import { pathOf } from "../queries/fleet/questions.ts";
import { flushPath } from "../scale/phases.ts";
import type { RuleGroup } from "../site/rules.ts";
import type { Fleet } from "./fleets.ts";
import { senders } from "./senders.ts";

export interface Trial extends Pick<InstalledBrokers, "installed" | "cgroups" | "args"> {
  readonly fleet: Fleet;
  readonly sender: keyof typeof senders;
  readonly groups: readonly RuleGroup[];
  readonly brokers: number;
  readonly killsBroker: boolean;
  readonly progress: (text: string) => void;
}

export interface TrialResult {
  readonly series: number;
  /** Why the brokers do not hold the fleet; undefined if they do. */
  readonly problem: string | undefined;
  /** The peak of the busiest broker's resident memory; undefined after a problem. */
  readonly peakMiB: number | undefined;
}

/**
 * The numbers of the scrapes. The first three are in the past, and are sent at full speed. They must be recent, because a broker would
 * evict the hosts of older samples, and so seem to hold any number of them.
 */
const scrapes = { past: 3, beforeFlush: 2, beforeQueries: 4 } as const;
/** Brokers that need longer for the whole trial cannot keep up with the fleet. */
const trialMsMax = 600_000;
/** Queries look back for five minutes, so brokers that lag more return nothing. */
const lagMsMax = 300_000;
/** Under `faketime`, the brokers need these to share the sender's clock. */
const faketimeVariables = /^(LD_PRELOAD$|FAKETIME)/;

/** Starts empty brokers, and finds out whether they store a fleet and answer its dashboards and rules. */
export async function runTrial(trial: Trial): Promise<TrialResult> {
  const { fleet } = trial;
  await using temp = await TempDirectory.create();
  await using stack = new AsyncDisposableStack();
  const args = [...trial.args, `--prometheus-config=${writeRules(temp.path, trial.groups)}`];
  const peerPorts = await freePorts(trial.brokers);
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => faketimeVariables.test(name)),
  );
  const brokers = await startBrokers(stack, { ...trial, args, env, folder: temp.path, peerPorts }, true);
  const { series, ups } = countSeries(fleet);

  const ended = new AbortController();
  const { signal } = ended;
  const timer = setTimeout(
    () => ended.abort(new Error("the scrapes or rules have not ended in ten minutes")),
    trialMsMax,
  );
  const sender = stack.use(senders[trial.sender](fleet, brokers, signal));
  const client = stack.use(new Client(brokers[0]!.http));
  const first = Math.floor(Date.now() / intervalMs) - scrapes.past;
  let next = first;
  const sendUntil = async (isDone: () => boolean): Promise<void> => {
    while (!isDone()) {
      await sender.send(next++);
      trial.progress(`scrape ${next - first} is stored`);
    }
  };
  trial.progress("the brokers are ready");
  try {
    await sendUntil(() => next === first + scrapes.beforeFlush);
    await ask(client, "the flush", flushPath, Buffer.of());
    if (trial.killsBroker) {
      brokers.pop()!.program.kill();
      sender.dropLastBroker();
    }
    await sendUntil(() => next === first + scrapes.beforeQueries);
    const endMs = next * intervalMs - 1;
    if (Date.now() - endMs > lagMsMax - intervalMs) throw new Error("the brokers do not keep up");
    // The scrapes go on during the queries, and a failure of either ends both.
    await Promise.race([
      sendUntil(() => false),
      Promise.all([
        assertDashboards(client, fleet, endMs, ups * scrapes.beforeQueries),
        assertRules(client, trial.groups, signal),
      ]),
    ]);
    const peakMiB = Math.max(...brokers.map(({ program }) => program.peakBytes())) / 2 ** 20;
    return { series, problem: undefined, peakMiB };
  } catch (error) {
    return { series, problem: ((signal.reason ?? error) as Error).message, peakMiB: undefined };
  } finally {
    clearTimeout(timer);
    ended.abort();
    // Their data is not needed, and an overloaded broker would take long to stop.
    for (const { program } of brokers) program.kill();
  }
}

function writeRules(folder: string, groups: readonly RuleGroup[]): string {
  const [rules, config] = [path.join(folder, "rules.yml"), path.join(folder, "prometheus.yml")];
  fs.writeFileSync(rules, JSON.stringify({ groups }));
  fs.writeFileSync(config, JSON.stringify({ global: { evaluation_interval: "60s" }, rule_files: [rules] }));
  return config;
}

function countSeries({ targets }: Fleet): { series: number; ups: number } {
  const first = Math.floor(Date.now() / intervalMs);
  const counts = { series: 0, ups: 0 };
  for (const { seriesIn } of targets) {
    const all = seriesIn({ first, end: first + 1 });
    counts.series += all.length;
    counts.ups += all.filter(({ name }) => name === "up").length;
  }
  return counts;
}

/** @returns the response's body; undefined for an empty result @throws if the request fails, or its result is partial */
async function ask(client: Client, name: string, route: string, body?: Buffer): Promise<string | undefined> {
  const reply = await client.send(route, body);
  if ("chunks" in reply) return Buffer.concat(reply.chunks).toString();
  if (reply.failure !== "empty result") throw new Error(`${name}: ${reply.failure}`);
  return undefined;
}

/** @param upSamples - the samples of `up` that were acknowledged until `endMs` */
async function assertDashboards(
  client: Client,
  fleet: Fleet,
  endMs: number,
  upSamples: number,
): Promise<void> {
  for (const [name, route] of fleet.dashboards(endMs)) await ask(client, name, route);
  const query = "sum(count_over_time(up[1h]))";
  const body = await ask(client, query, pathOf({ kind: "instant", query, timeMs: endMs }));
  const found = body === undefined ? 0 : Number(JSON.parse(body).data.result[0].value[1]);
  if (found !== upSamples)
    throw new Error(`${query} is ${found}, but ${upSamples} samples were acknowledged`);
}

interface ShownRule {
  readonly name: string;
  readonly health: string;
  readonly lastError?: string;
  readonly lastEvaluation: string;
}

/** Waits until each rule has been evaluated once more. @throws if one has failed then */
async function assertRules(client: Client, groups: readonly RuleGroup[], signal: AbortSignal): Promise<void> {
  const sinceMs = Date.now();
  const names = new Set(groups.map(({ name }) => name));
  for (const expected = groups.flatMap(({ rules }) => rules).length; ; ) {
    await delay(5_000, undefined, { signal });
    const reply = await client.send("/api/v1/rules?exclude_alerts=true");
    // The list is partial while a group moves to another broker.
    if ("failure" in reply && reply.failure.startsWith("partial")) continue;
    if ("failure" in reply) throw new Error(`the list of rules: ${reply.failure}`);
    const shown: { name: string; rules: ShownRule[] }[] = JSON.parse(`${Buffer.concat(reply.chunks)}`).data
      .groups;
    const evaluated = shown
      .flatMap(({ name, rules }) => (names.has(name) ? rules : []))
      .filter(({ lastEvaluation }) => Date.parse(lastEvaluation) >= sinceMs);
    const failed = evaluated.find(({ health }) => health !== "ok");
    if (failed !== undefined) throw new Error(`the rule ${failed.name}: ${failed.lastError}`);
    if (evaluated.length === expected) return;
  }
}
