/** `npm run bench -- queries`: the same queries on the same data, to mon, Prometheus and VictoriaMetrics. */
import fs from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { parseArgs } from "node:util";
import { root } from "../../setup.mjs";
import { cpuSeconds } from "../cpu-time.ts";
import { describeMachine, machineDoubts } from "../machine.ts";
import { UsageError } from "../options.ts";
import { describeVictoriaMetrics, findVictoriaMetrics } from "../victoria-metrics.ts";
import { intervalMs, seriesOf } from "./corpus.ts";
import type { QueryData } from "./data.ts";
import { type Answer, type Cost, renderQueries } from "./page.ts";
import { questionsOf } from "./questions.ts";
import { type QueryServer, type QueryTarget, queryTargets } from "./servers.ts";

const queriesHelp = `Asks mon, Prometheus and VictoriaMetrics the same over the same data, each host reporting every 15 s: first for ranges that
each server was not asked for before, without its cache of results, then for the same range again.

usage: npm run bench -- queries [options]

  --hosts <n>       hosts (default 100)
  --series <n>      series of each, from 20 (default 20)
  --hours <n>       how long they have reported (default 24)
  --only <names>    servers, with commas: mon,mon-redis,prometheus,victoria-metrics
  --rounds <n>      times that each server is started, of which the medians count (default 3)
  --write           also writes docs/benchmarks/queries.md
  --help            shows this

Needs Debian's victoria-metrics; Prometheus is set up. The temporary directory (TMPDIR) holds the data.`;

/** Ranges that a query is asked for, and times that it is asked for the same. */
const repeats = 5;
/** Ranges before these, for which the server gets ready: its code, its threads and its files. */
const warmUps = 3;

/** How far the ranges are apart: all together less than the shortest step, so that no server has a result for any of their instants. */
const shiftMs = 1_000;

const pageFile = path.join(root, "docs", "benchmarks", "queries.md");

export async function runQueries(argv: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...argv],
    options: {
      hosts: { type: "string", default: "100" },
      series: { type: "string", default: "20" },
      hours: { type: "string", default: "24" },
      only: { type: "string", default: queryTargets.map(({ name }) => name).join(",") },
      rounds: { type: "string", default: "3" },
      write: { type: "boolean", default: false },
      help: { type: "boolean", default: false },
    },
  });
  if (values.help) {
    console.log(queriesHelp);
    return;
  }
  const [hosts, series, hours, rounds] = [values.hosts, values.series, values.hours, values.rounds].map(
    Number,
  ) as [number, number, number, number];
  if (!(hosts >= 8 && series >= 20 && hours >= 0.1 && rounds >= 1))
    throw new UsageError("queries: expected at least 8 hosts, 20 series, 0.1 hours and 1 round");
  const names = values.only.split(",");
  const targets = queryTargets.filter(({ name }) => names.includes(name));
  if (targets.length !== names.length)
    throw new UsageError(`--only: expected names of servers, got ${values.only}`);
  const hasVictoria = names.includes("victoria-metrics");
  if (hasVictoria) findVictoriaMetrics();
  const machine = describeMachine(hasVictoria ? [describeVictoriaMetrics()] : []);
  for (const doubt of machineDoubts(machine)) progress(doubt);

  const endMs = Math.floor(Date.now() / intervalMs) * intervalMs;
  const data = {
    hosts,
    series: seriesOf(series),
    startMs: endMs - Math.round(hours * 240) * intervalMs,
    endMs,
  };
  const parent = await mkdtemp(path.join(os.tmpdir(), "mon-queries-"));
  try {
    const answers = new Map<string, Answer[]>();
    for (const target of targets) {
      const folder = path.join(parent, target.name);
      fs.mkdirSync(folder);
      progress(`filling ${target.name}`);
      await target.fill(folder, data);
    }
    for (const target of targets)
      answers.set(target.name, await ask(target, path.join(parent, target.name), data, rounds));
    const text = renderQueries({
      ...{ machine, answers },
      data: `${hosts} hosts of ${series} series, every 15 s for ${hours} h`,
      questions: questionsOf(data).map(({ name }) => name),
    });
    console.log(text);
    if (!values.write) return;
    fs.writeFileSync(
      pageFile,
      `# Queries\n\nWritten by \`npm run bench -- queries ${argv.join(" ")}\`.\n\n${text}\n`,
    );
    progress(`written to ${path.relative(root, pageFile)}`);
  } finally {
    for (const target of targets) await target.end?.();
    await rm(parent, { recursive: true });
  }
}

/** Asks all questions of a server that is started for each round. */
async function ask(target: QueryTarget, folder: string, data: QueryData, rounds: number): Promise<Answer[]> {
  const costs = questionsOf(data).map(() => ({ first: [] as Cost[], again: [] as Cost[] }));
  for (let round = 0; round < rounds; round++) {
    await using server = await target.start(folder);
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

/** The system counts processor time in steps of 10 ms, so that its median would say little. */
function summary(costs: readonly Cost[]): Cost {
  return {
    ms: costs.map(({ ms }) => ms).sort((a, b) => a - b)[costs.length >> 1]!,
    cpuMs: costs.reduce((sum, { cpuMs }) => sum + cpuMs, 0) / costs.length,
  };
}

function progress(text: string): void {
  process.stderr.write(`bench: ${text}\n`);
}
