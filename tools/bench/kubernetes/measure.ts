import { setTimeout as delay } from "node:timers/promises";
import { cpuSeconds, memoryBytes } from "../cpu-time.ts";
import { cpuSecondsUntilIdle } from "../idle.ts";
import { percentile } from "../percentile.ts";
import { differenceOf, valuesOfResponse } from "../queries/fleet/answers.ts";
import { pathOf } from "../queries/fleet/questions.ts";
import { get, type RedisMemory, urlOf } from "../queries/fleet/run.ts";
import type { QueryServer } from "../queries/servers.ts";
import { type Cluster, scrapesPerHour, type Target, targetsOf } from "./cluster.ts";
import { pathAt, queries } from "./queries.ts";
import { historyRequests, liveRequests, sendToAll } from "./requests.ts";
import { forever } from "./series-group.ts";
import { intervalMs } from "./values.ts";

export interface Rule {
  readonly name: string;
  readonly expr: string;
}

export interface Run extends Cluster {
  readonly hours: number;
  readonly liveMinutes: number;
  /** How often all pods were replaced before the history. Default 0. */
  readonly endedGenerations?: number;
  /** Whether the history and the live scrapes each end only when the background work that they caused has. */
  readonly waits?: boolean;
  /** At least 2. The first round is reported on its own. */
  readonly rounds: number;
  readonly rules: readonly Rule[] | undefined;
  /** Whether mon's results must equal the peer's. */
  readonly comparesResults: boolean;
  /** The number of mon's brokers. Default 1. */
  readonly brokers?: number;
}

/** A value of mon, and that of its peer. */
export type Pair<Value = number> = readonly [mon: Value, peer: Value];

export interface QueryCost {
  readonly name: string;
  readonly firstMs: Pair;
  /** The median time and the mean CPU time of the later rounds. */
  readonly medianMs: Pair;
  readonly cpuSeconds: Pair;
  /** The CPU time of all rounds together. */
  readonly allCpuSeconds: Pair;
}

export interface Results {
  readonly liveSeries: number;
  /** The series of the earlier generations of pods. */
  readonly endedSeries: number;
  /** Present if mon keeps its data in Redis. */
  readonly redisMemory?: RedisMemory | undefined;
  readonly samples: number;
  readonly historyCpuSeconds: Pair;
  readonly loadCpuSeconds: Pair;
  readonly loadPeakBytes: Pair;
  readonly queries: readonly QueryCost[];
  readonly rulesCpuSeconds: Pair | undefined;
  readonly peakBytes: Pair;
  /** Describes the failed requests, and the responses that were partial or differed. */
  readonly problems: readonly string[];
}

interface Reply {
  readonly ms: number;
  readonly cpuSeconds: number;
  readonly body: string | Error;
}

/** VictoriaMetrics acknowledges samples a few seconds before queries can see them. */
const settleMs = 5_000;
const tolerance = 1e-9;

/** Loads both servers, and then measures the queries and the rules without a restart. */
export async function measure(
  run: Run,
  servers: Pair<QueryServer>,
  progress: (text: string) => void,
): Promise<Results> {
  const usedCpu = (): Pair => both(servers, (server) => sumOf(server, cpuSeconds));
  const peakBytes = (): Pair => both(servers, (server) => sumOf(server, (pid) => memoryBytes(pid, "VmHWM")));
  // The live scrapes are in the past too, so that they can be sent at full speed.
  const end = Math.floor(Date.now() / intervalMs) - 2;
  const live = { first: end - (run.liveMinutes * scrapesPerHour) / 60, end };
  const history = { first: live.first - run.hours * scrapesPerHour, end: live.first };
  const targets = targetsOf(run);
  const urls = servers.map(urlOf);
  const finishBackgroundWork = async (): Promise<void> => {
    if (!run.waits) return;
    progress("waiting for background work");
    await cpuSecondsUntilIdle(servers.flatMap(({ pid, otherPids = [] }) => [pid, ...otherPids]));
  };
  let samples = 0;
  let endedSeries = 0;
  for (let generation = run.endedGenerations ?? 0; generation > 0; generation--) {
    progress(`loading ended pods: ${generation} generations are left`);
    const first = history.first - generation * Math.ceil((100 * scrapesPerHour) / run.churnPercent);
    samples += await sendToAll(urls, historyRequests(targets, { first, end: first + 1 }));
    endedSeries += endingIn(targets, first);
  }
  progress("loading the history");
  samples += await sendToAll(urls, historyRequests(targets, history));
  await finishBackgroundWork();
  const historyCpuSeconds = usedCpu();
  progress("sending the live scrapes");
  samples += await sendToAll(urls, liveRequests(targets, live));
  const liveSeries = targets
    .flatMap(({ seriesIn }) => seriesIn({ first: end - 1, end }))
    .filter(({ lifetime }) => lifetime.end >= end).length;
  await delay(settleMs);
  await finishBackgroundWork();
  const loaded = {
    liveSeries,
    endedSeries,
    samples,
    historyCpuSeconds,
    loadCpuSeconds: usedCpu(),
    loadPeakBytes: peakBytes(),
  };

  const problems = new Set<string>();
  const askBoth = async (name: string, path: string, compares: boolean): Promise<Pair<Reply>> => {
    const replies = [await ask(servers[0], path), await ask(servers[1], path)] as const;
    const problem = problemOf(
      both(replies, ({ body }) => body),
      compares,
    );
    if (problem !== undefined) problems.add(`${name}: ${problem}`);
    return replies;
  };
  const timeMs = end * intervalMs - 10_000;
  const costs: QueryCost[] = [];
  for (const query of queries) {
    progress(query.name);
    // Prometheus lists the label values of whole blocks, whatever the range.
    const compares = run.comparesResults && query.kind !== "label values";
    const rounds: Pair<Reply>[] = [];
    // Each round moves the range by a second, so that no earlier result can be reused.
    for (let round = 0; round < run.rounds; round++)
      rounds.push(await askBoth(query.name, pathAt(query, timeMs - round * 1_000, run.hours), compares));
    const later = bySide(rounds.slice(1));
    costs.push({
      name: query.name,
      firstMs: both(rounds[0]!, ({ ms }) => ms),
      medianMs: both(later, (replies) => percentile(Float64Array.from(replies, ({ ms }) => ms).sort(), 0.5)),
      cpuSeconds: both(later, (replies) => totalCpu(replies) / replies.length),
      allCpuSeconds: both(bySide(rounds), totalCpu),
    });
  }

  if (run.rules !== undefined) progress("rule expressions");
  const evaluations: Pair<Reply>[] = [];
  for (const { name, expr } of run.rules ?? [])
    evaluations.push(
      await askBoth(name, pathOf({ kind: "instant", query: expr, timeMs }), run.comparesResults),
    );
  const rulesCpuSeconds = run.rules && both(bySide(evaluations), totalCpu);
  return { ...loaded, queries: costs, rulesCpuSeconds, peakBytes: peakBytes(), problems: [...problems] };
}

/** Counts the series of a scrape that do not last for ever. */
function endingIn(targets: readonly Target[], scrape: number): number {
  return targets
    .flatMap(({ seriesIn }) => seriesIn({ first: scrape, end: scrape + 1 }))
    .filter(({ lifetime }) => lifetime.end > scrape && lifetime.end !== forever.end).length;
}

/** Adds up a figure of all processes of a server. */
function sumOf({ pid, otherPids = [] }: QueryServer, figureOf: (pid: number) => number): number {
  return [pid, ...otherPids].reduce((sum, one) => sum + figureOf(one), 0);
}

async function ask(server: QueryServer, path: string): Promise<Reply> {
  const cpuBefore = sumOf(server, cpuSeconds);
  const startMs = performance.now();
  const body = await get(urlOf(server) + path).catch((error: Error) => error);
  return { ms: performance.now() - startMs, cpuSeconds: sumOf(server, cpuSeconds) - cpuBefore, body };
}

/** Describes what is wrong with two responses to one request, if anything. */
export function problemOf([own, other]: Pair<string | Error>, compares: boolean): string | undefined {
  const reasonOf = ({ message }: Error): string => message.replace(/^http\S+ failed: /, "").slice(0, 300);
  if (own instanceof Error) return `mon failed: ${reasonOf(own)}`;
  if (other instanceof Error) return `the peer failed: ${reasonOf(other)}`;
  const { warnings = [] }: { warnings?: string[] } = JSON.parse(own);
  if (warnings.length > 0) return `mon warned: ${warnings.join("; ")}`;
  if (!compares) return undefined;
  const { values, different } = differenceOf(valuesOfResponse(other), valuesOfResponse(own), tolerance);
  return different === 0 ? undefined : `${different} of ${values} values differ`;
}

export function both<From, To>([mon, peer]: Pair<From>, change: (value: From) => To): Pair<To> {
  return [change(mon), change(peer)];
}

function bySide(pairs: readonly Pair<Reply>[]): Pair<Reply[]> {
  return [pairs.map(([mon]) => mon), pairs.map(([, peer]) => peer)];
}

function totalCpu(replies: readonly Reply[]): number {
  return replies.reduce((sum, reply) => sum + reply.cpuSeconds, 0);
}
