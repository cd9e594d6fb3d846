/** The case with few series a host. It also measures Redis, Prometheus and the caches of results. */
import fs from "node:fs";
import path from "node:path";
import { cpuSeconds } from "../cpu-time.ts";
import { intervalMs, seriesOf } from "./corpus.ts";
import type { QueryData } from "./data.ts";
import { type Answer, type Cost, renderQueries } from "./page.ts";
import { questionsOf } from "./questions.ts";
import type { QueryServer, QueryTarget } from "./servers.ts";

/** What to run. */
export interface NarrowRun {
  readonly hosts: number;
  readonly series: number;
  readonly hours: number;
  readonly rounds: number;
  readonly targets: readonly QueryTarget[];
  /** An empty folder for the data. */
  readonly parent: string;
  readonly progress: (text: string) => void;
}

/** The number of different ranges that are timed for each query, and the number of repeats of one range for the cache. */
const repeats = 5;
/** The number of untimed ranges that first warm up the server's code, threads and files. */
const warmUps = 3;

/** The offset between ranges. All offsets together are less than the shortest step, so that no cached result can be reused. */
const shiftMs = 1_000;

/**
 * Fills and queries each target.
 *
 * @returns the results as Markdown
 */
export async function runNarrow(run: NarrowRun): Promise<string> {
  const { hosts, series, hours, targets, parent, progress } = run;
  const endMs = Math.floor(Date.now() / intervalMs) * intervalMs;
  const data = {
    hosts,
    series: seriesOf(series),
    startMs: endMs - Math.round(hours * 240) * intervalMs,
    endMs,
  };
  try {
    for (const target of targets) {
      const folder = path.join(parent, target.name);
      fs.mkdirSync(folder);
      progress(`filling ${target.name}`);
      await target.fill(folder, data);
    }
    const answers = new Map<string, Answer[]>();
    for (const target of targets) answers.set(target.name, await ask(target, data, run));
    return renderQueries({
      answers,
      data: `${hosts} hosts of ${series} series, every 15 s for ${hours} h`,
      questions: questionsOf(data).map(({ name }) => name),
    });
  } finally {
    for (const target of targets) await target.end?.();
  }
}

/** Runs all queries against a server, which is restarted for each round. */
async function ask(
  target: QueryTarget,
  data: QueryData,
  { rounds, parent, progress }: NarrowRun,
): Promise<Answer[]> {
  const costs = questionsOf(data).map(() => ({ first: [] as Cost[], again: [] as Cost[] }));
  for (let round = 0; round < rounds; round++) {
    await using server = await target.start(path.join(parent, target.name));
    await target.report?.(server.port, data);
    for (const [number, { first, again }] of costs.entries()) {
      const ranges = Array.from(
        { length: warmUps + repeats },
        (_, i) => questionsOf(data, i * shiftMs)[number]!,
      );
      for (const [i, { path: question }] of ranges.reverse().entries()) {
        const cost = await costOf(server, `${question}&nocache=1`);
        if (i >= warmUps) first.push(cost);
      }
      for (let i = 0; i < repeats; i++) again.push(await costOf(server, ranges.at(-1)!.path));
    }
    progress(`${target.name}: round ${round + 1} of ${rounds} done`);
  }
  return costs.map(({ first, again }) => ({ cold: summary(first), cached: summary(again) }));
}

async function costOf({ port, pid }: QueryServer, question: string): Promise<Cost> {
  const cpu = cpuSeconds(pid);
  const startMs = performance.now();
  const response = await fetch(`http://127.0.0.1:${port}${question}`);
  const body = await response.text();
  const ms = performance.now() - startMs;
  if (!response.ok) throw new Error(`expected an answer to ${question}, got ${response.status} ${body}`);
  return { ms, cpuMs: 1_000 * (cpuSeconds(pid) - cpu) };
}

/** Takes the median of the latency but the mean of the CPU time, which the system counts only in steps of 10 ms. */
function summary(costs: readonly Cost[]): Cost {
  return {
    ms: costs.map(({ ms }) => ms).sort((a, b) => a - b)[costs.length >> 1]!,
    cpuMs: costs.reduce((sum, { cpuMs }) => sum + cpuMs, 0) / costs.length,
  };
}
