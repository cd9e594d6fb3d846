import fs from "node:fs";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { cpuSeconds, memoryBytes } from "../../cpu-time.ts";
import { cpuSecondsUntilIdle } from "../../idle.ts";
import { percentile } from "../../percentile.ts";
import type { QueryServer } from "../servers.ts";
import {
  type Difference,
  differenceOf,
  referenceValues,
  sourceOf,
  type Values,
  valuesOfResponse,
} from "./answers.ts";
import { fetchAgain } from "./fetch-again.ts";
import { load, scrapeLive } from "./load.ts";
import { pathOf, type Question, questionsOf } from "./questions.ts";
import type { Fleet } from "./workload.ts";

/** A server in the comparison. */
export interface Contender {
  readonly name: string;
  /** Where it keeps its data. */
  readonly folder: string;
  /** By how much a value may differ from the reference, relative to it. */
  readonly tolerance: number;
  /** Starts it without a cache of results. */
  start(): Promise<QueryServer>;
  /** Absent unless it keeps its data in Redis. */
  redisMemory?(): Promise<RedisMemory>;
  /** What its folder already holds, if that is a copy of a kept history. Nothing is loaded then. */
  readonly history?: Fleet;
}

/** The memory that Redis has allocated. */
export interface RedisMemory {
  readonly usedBytes: number;
  readonly peakBytes: number;
}

/** What to run. */
export interface FleetRun {
  readonly fleet: Fleet;
  /** Copies of all series under other names, which no question selects. */
  readonly unrelatedCopies: number;
  readonly rounds: number;
  readonly contenders: readonly Contender[];
  /** Whether the servers are loaded at the same time, so that other load on the machine affects them alike. */
  readonly loadsTogether?: boolean;
  readonly progress: (text: string) => void;
}

/** What loading cost a server, until its background work had ended. */
export interface LoadCost {
  readonly cpuSeconds: number;
  readonly residentBytesMax: number;
  readonly diskBytes: number;
}

/** How a server answered a question. */
export interface Timing {
  readonly firstMs: number;
  readonly medianMs: number;
  /** The CPU time of all rounds together. */
  readonly cpuSeconds: number;
  readonly difference: Difference;
}

/** The timings, indexed by question and then by contender. */
export type Timings = readonly (readonly Timing[])[];

/** What is measured only if the run loads the data itself. */
export interface LoadResults {
  /** The cost for each contender. */
  readonly costs: readonly LoadCost[];
  /** The Redis memory of the first contender, once its background work has ended. */
  readonly redisMemory?: RedisMemory | undefined;
  readonly timings: Timings;
}

export interface FleetResults {
  readonly loaded: LoadResults | undefined;
  /** How long each contender took from its restart until it was ready. */
  readonly startsMs: readonly number[];
  readonly restarted: Timings;
  readonly receiving: Timings;
}

/** Asks all questions of the contenders' servers. */
type Ask = (phase: string, servers: readonly QueryServer[]) => Promise<Timings>;

/** While samples arrive, each host is scraped this often. */
export const liveIntervalMs = 5_000;

/** Loads the fleet into each contender, and asks the questions: after loading, after a restart, and while samples arrive. */
export async function runFleet(run: FleetRun): Promise<FleetResults> {
  const { fleet, contenders } = run;
  const ask = await prepareQuestions(run);
  const loaded = contenders[0]!.history === undefined ? await loadAndAsk(run, ask) : undefined;

  await using stack = new AsyncDisposableStack();
  const again: QueryServer[] = [];
  const startsMs: number[] = [];
  // mon starts last, so that it cannot use the start of its peer to prepare for the first query.
  for (const contender of contenders.toReversed()) {
    const beforeMs = performance.now();
    again.unshift(stack.use(await contender.start()));
    startsMs.unshift(performance.now() - beforeMs);
  }
  const restarted = await ask("after a restart", again);

  const ended = new AbortController();
  const scrapes = 3_600_000 / liveIntervalMs;
  const live = {
    ...fleet,
    prefix: "live_",
    intervalMs: liveIntervalMs,
    scrapes,
    endMs: Date.now() + 3_600_000,
  };
  const [receiving] = await Promise.all([
    delay(2 * liveIntervalMs)
      .then(() => ask("while samples arrive", again))
      .finally(() => ended.abort()),
    ...again.map((server) => scrapeLive(urlOf(server), live, ended.signal)),
  ]);
  return { loaded, startsMs, restarted, receiving };
}

/** Returns the timings of each question in each phase. */
export function allTimings({ loaded, restarted, receiving }: FleetResults): Timings {
  return [...(loaded?.timings ?? []), ...restarted, ...receiving];
}

async function prepareQuestions({ fleet, contenders, rounds, progress }: FleetRun): Promise<Ask> {
  progress("computing the reference answers");
  const checked = new Map<string, Omit<Visit, "server" | "tolerance">[]>();
  for (const { history = fleet } of contenders) {
    if (checked.has(JSON.stringify(history))) continue;
    const source = sourceOf(history);
    // A kept history may have been extended. The questions cover only its end then.
    const questions = questionsOf({ ...fleet, endMs: history.endMs }).map(async ({ requests }) => ({
      requests,
      references: await Promise.all(requests.map((request) => referenceValues(source, request))),
    }));
    checked.set(JSON.stringify(history), await Promise.all(questions));
  }
  return async (phase, servers) => {
    progress(`asking ${phase}`);
    const timings: Timing[][] = [];
    for (const at of questionsOf(fleet).keys()) {
      const visits = contenders.map(({ tolerance, history = fleet }, i) => ({
        ...checked.get(JSON.stringify(history))![at]!,
        server: servers[i]!,
        tolerance,
      }));
      timings.push(await timeInTurns(visits, rounds));
    }
    return timings;
  };
}

async function loadAndAsk(
  { fleet, unrelatedCopies, contenders, loadsTogether = false, progress }: FleetRun,
  ask: Ask,
): Promise<LoadResults> {
  await using stack = new AsyncDisposableStack();
  const servers = await startAll(contenders, stack);
  const loadOne = (server: QueryServer, i: number) => {
    progress(`loading ${contenders[i]!.name}`);
    return load(urlOf(server), fleet, unrelatedCopies);
  };
  if (loadsTogether) await Promise.all(servers.map(loadOne));
  else for (const [i, server] of servers.entries()) await loadOne(server, i);
  progress("waiting until merging has ended");
  const costs = await Promise.all(servers.map((server, i) => loadCost(server, contenders[i]!.folder)));
  const redisMemory = await contenders[0]!.redisMemory?.();
  return { costs, redisMemory, timings: await ask("after loading", servers) };
}

async function startAll(
  contenders: readonly Contender[],
  stack: AsyncDisposableStack,
): Promise<QueryServer[]> {
  const servers: QueryServer[] = [];
  for (const contender of contenders) servers.push(stack.use(await contender.start()));
  return servers;
}

/** The requests of one question to one server, and the values that each must return. */
export interface Visit extends Pick<Question, "requests">, Pick<Contender, "tolerance"> {
  readonly server: QueryServer;
  readonly references: readonly Values[];
}

/** Each round visits the servers in turn, so that a change of the machine's speed affects all of them alike. */
export async function timeInTurns(visits: readonly Visit[], rounds: number): Promise<Timing[]> {
  const records = visits.map((visit) => ({
    ...visit,
    timesMs: [] as number[],
    cpu: { seconds: 0 },
    bodies: [] as string[],
  }));
  for (let round = 0; round < rounds; round++) {
    for (const { server, requests, timesMs, cpu, bodies } of records) {
      const cpuBefore = cpuSecondsOf(server);
      const startMs = performance.now();
      for (const [at, request] of requests.entries()) bodies[at] = await get(urlOf(server) + pathOf(request));
      timesMs.push(performance.now() - startMs);
      cpu.seconds += cpuSecondsOf(server) - cpuBefore;
    }
  }
  return records.map(({ references, tolerance, timesMs, cpu, bodies }) => {
    const parts = bodies.map((body, at) => differenceOf(references[at]!, valuesOfResponse(body), tolerance));
    const sum = (field: keyof Difference): number => parts.reduce((total, part) => total + part[field], 0);
    return {
      firstMs: timesMs[0]!,
      medianMs: percentile(
        timesMs.toSorted((a, b) => a - b),
        0.5,
      ),
      cpuSeconds: cpu.seconds,
      difference: { values: sum("values"), different: sum("different") },
    };
  });
}

function cpuSecondsOf({ pid, otherPids = [] }: QueryServer): number {
  return [pid, ...otherPids].reduce((sum, one) => sum + cpuSeconds(one), 0);
}

/** Waits until a server has ended its background work, and returns what it has used since its start. */
export async function loadCost({ pid, otherPids = [] }: QueryServer, folder: string): Promise<LoadCost> {
  const pids = [pid, ...otherPids];
  const cpuSeconds = await cpuSecondsUntilIdle(pids);
  const residentBytesMax = pids.reduce((sum, one) => sum + memoryBytes(one, "VmHWM"), 0);
  return { cpuSeconds, residentBytesMax, diskBytes: diskBytesOf(folder) };
}

export function diskBytesOf(folder: string): number {
  return fs
    .readdirSync(folder, { recursive: true, encoding: "utf8" })
    .map((name) => fs.statSync(path.join(folder, name), { throwIfNoEntry: false })?.blocks ?? 0)
    .reduce((bytes, blocks) => bytes + 512 * blocks, 0);
}

export function urlOf({ port }: Pick<QueryServer, "port">): string {
  return `http://127.0.0.1:${port}`;
}

export async function get(url: string): Promise<string> {
  const response = await fetchAgain(url);
  const body = await response.text();
  if (!response.ok) throw new Error(`${url} failed: ${response.status} ${body}`);
  return body;
}
