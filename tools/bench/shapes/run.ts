import { setTimeout as delay } from "node:timers/promises";
import { cpuSeconds, memoryBytes } from "../cpu-time.ts";
import type { ShapeRequests } from "./requests.ts";
import { type Destination, sendRounds } from "./sender.ts";
import type { Shape, ShapeSize } from "./shapes.ts";

/** A server or a cluster under the load. */
export interface Subject {
  readonly url: string;
  readonly pids: readonly number[];
  readonly destination: Destination;
}

/** What a run has cost one subject. In a cluster, each figure is that of the broker for which it is largest. */
export interface ShapeCost {
  /** By the name of the phase or query. */
  readonly cpuSeconds: Map<string, number>;
  /** The peak of the resident memory, after the writes and after the queries. */
  readonly peakMiB: number[];
  /** Failed queries, and differences between the acknowledged and the stored samples. */
  readonly problems: string[];
}

const idleMs = 10_000;
/** It only ends the wait for a server that hangs, because both have a timeout of their own. */
const queryTimeoutMs = 300_000;

/** Sends a load to all subjects at once, and then queries and audits one after another. */
export async function runShape(
  requests: ShapeRequests,
  subjects: readonly Subject[],
  { rounds, intervalMs }: ShapeSize,
): Promise<ShapeCost[]> {
  const costs = subjects.map((): ShapeCost => ({ cpuSeconds: new Map(), peakMiB: [], problems: [] }));
  const measure = async (
    name: string,
    measured: readonly Subject[],
    work: () => Promise<unknown>,
  ): Promise<void> => {
    const before = measured.map(({ pids }) => pids.map(cpuSeconds));
    await work();
    for (const [i, subject] of measured.entries()) {
      const used = subject.pids.map((pid, j) => cpuSeconds(pid) - before[i]![j]!);
      costs[subjects.indexOf(subject)]!.cpuSeconds.set(name, Math.max(...used));
    }
  };
  const notePeaks = (): void => {
    for (const [i, { pids }] of subjects.entries())
      costs[i]!.peakMiB.push(Math.max(...pids.map((pid) => memoryBytes(pid, "VmHWM"))) / 2 ** 20);
  };
  const startMs = Date.now();
  const destinations = subjects.map(({ destination }) => destination);
  const send = (first: number, end: number): Promise<void> =>
    sendRounds(requests, destinations, { first, end, startMs, intervalMs });
  await measure("first round", subjects, () => send(0, 1));
  await measure("steady writes", subjects, () => send(1, rounds));
  await delay(idleMs);
  notePeaks();
  const time = Math.ceil((startMs + rounds * intervalMs) / 1_000);
  for (const [name, path] of queriesOf(requests.shape, time))
    for (const [i, subject] of subjects.entries())
      await measure(name, [subject], () =>
        ask(subject.url, path).catch((error: Error) => costs[i]!.problems.push(`${name}: ${error.message}`)),
      );
  for (const [i, subject] of subjects.entries())
    await measure("audit", [subject], async () =>
      costs[i]!.problems.push(...(await audit(requests.shape, subject, time))),
    );
  notePeaks();
  return costs;
}

function queriesOf(shape: Shape, time: number): [name: string, path: string][] {
  const [metric, second] = shape.metrics;
  const labels = Object.entries(shape.labelsOf(7, 7)).map(([name, value]) => `${name}="${value}"`);
  const range = `start=${time - 900}&end=${time}&step=15`;
  return [
    ["one series", instantPath(`${metric}{${labels}}`, time)],
    ["`sum by`", instantPath(`sum by (${shape.groupLabel}) (${metric})`, time)],
    ["join", instantPath(`count(${metric} / ${second})`, time)],
    ["graph", `query_range?query=${encodeURIComponent(`sum(max_over_time(${metric}[5m]))`)}&${range}`],
    ["label names", "labels"],
    ["values of `instance`", "label/instance/values"],
    ["TSDB status", "status/tsdb"],
  ];
}

function instantPath(query: string, time: number): string {
  return `query?query=${encodeURIComponent(query)}&time=${time}`;
}

interface QueryResponse {
  readonly data: { readonly result?: readonly { readonly value: readonly [number, string] }[] };
  readonly error?: string;
  readonly warnings?: readonly string[];
}

/** @throws if the query fails, or its result is incomplete */
async function ask(url: string, path: string): Promise<QueryResponse["data"]> {
  const response = await fetch(`${url}/api/v1/${path}`, { signal: AbortSignal.timeout(queryTimeoutMs) });
  const { data, error, warnings } = (await response.json()) as QueryResponse;
  if (error !== undefined || warnings !== undefined) throw new Error(error ?? warnings!.join("; "));
  return data;
}

/** Compares the count and the sum of each metric's samples with those that were acknowledged. @returns the differences */
export async function audit(
  shape: Shape,
  { url, destination }: Omit<Subject, "pids">,
  time: number,
): Promise<string[]> {
  const problems: string[] = [];
  let samples = 0;
  for (const [index, metric] of shape.metrics.entries()) {
    for (const figure of ["count", "sum"] as const) {
      const query = `sum(${figure}_over_time(${metric}[30h]))`;
      const [min, max] = [destination.totals[index]![figure], destination.totalsMax[index]![figure]];
      try {
        const found = Number((await ask(url, instantPath(query, time))).result![0]?.value[1] ?? 0);
        if (figure === "count") samples += found;
        if (found < min || found > max) problems.push(`${query} is ${found}, but ${min} was acknowledged`);
      } catch (error) {
        problems.push(`${query}: ${(error as Error).message}`);
      }
    }
  }
  if (problems.length === 0 && samples < destination.acknowledged)
    problems.push(`${samples} samples are stored, but ${destination.acknowledged} were acknowledged`);
  return problems;
}
