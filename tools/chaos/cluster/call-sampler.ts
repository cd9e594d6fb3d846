import { setTimeout as delay } from "node:timers/promises";
import type { BrokerProcess } from "../../harness/broker-process.ts";
import type { ReportLedger } from "../redis/report-ledger.ts";
import { adminToken } from "./chaos-broker.ts";
import { metricName } from "./workload.ts";

/** The outcome of the calls of one kind. None of them was retried. */
export interface CallSample {
  readonly p99Ms: number;
  readonly failures: readonly string[];
}

const paceMs = 100;
const timeoutMs = 10_000;
/** Each write has enough hosts to involve every broker. */
const hostIds = Array.from({ length: 12 }, (_, index) => `sampled-${index}`);

/** Writes and queries through the given brokers in turn. */
export async function sampleCalls(
  brokers: readonly BrokerProcess[],
  ledger: ReportLedger,
  durationMs: number,
): Promise<Record<"writes" | "queries", CallSample>> {
  const [writes, queries] = await Promise.all([
    sample(brokers, durationMs, (broker) => write(broker, ledger)),
    sample(brokers, durationMs, query),
  ]);
  return { writes, queries };
}

async function sample(
  brokers: readonly BrokerProcess[],
  durationMs: number,
  call: (broker: BrokerProcess) => Promise<void>,
): Promise<CallSample> {
  const durationsMs: number[] = [];
  const failures: string[] = [];
  const endMs = performance.now() + durationMs;
  while (performance.now() < endMs) {
    const broker = brokers[durationsMs.length % brokers.length]!;
    const startMs = performance.now();
    await call(broker).catch((error: Error) => failures.push(`${broker.nodeId}: ${error.message}`));
    durationsMs.push(performance.now() - startMs);
    await delay(paceMs);
  }
  durationsMs.sort((a, b) => a - b);
  return { p99Ms: Math.round(durationsMs[Math.ceil(0.99 * durationsMs.length) - 1]!), failures };
}

async function write({ monitor }: BrokerProcess, ledger: ReportLedger): Promise<void> {
  const [atMs, begunMs] = [Date.now(), performance.now()];
  for (const hostId of hostIds) ledger.attempt(hostId, atMs, 1);
  const reports = hostIds.map((hostId) => ({
    hostId,
    timestampMs: BigInt(atMs),
    samples: [{ name: metricName, value: 1 }],
  }));
  const { outcome } = await monitor.push({ reports }, { timeoutMs });
  const [problem] = [...outcome!.refusals, ...outcome!.rejections];
  if (problem !== undefined) throw new Error(problem.message);
  for (const hostId of hostIds) ledger.acknowledge(hostId, atMs, begunMs);
}

/** A response with a warning counts as a failure, because it may be incomplete. */
async function query({ httpUrl }: BrokerProcess): Promise<void> {
  const search = new URLSearchParams({ query: `sum(count_over_time(${metricName}[10s]))` });
  const response = await fetch(`${httpUrl}/api/v1/query?${search}`, {
    headers: { authorization: `Bearer ${adminToken}` },
    signal: AbortSignal.timeout(timeoutMs),
  });
  const { error, warnings = [] } = (await response.json()) as { error?: string; warnings?: string[] };
  if (!response.ok || warnings.length > 0) throw new Error(error ?? warnings.join("; "));
}
