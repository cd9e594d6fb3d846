import { setTimeout as delay } from "node:timers/promises";
import { SeededRandom } from "@mon/raft/testing";
import { PlainRedisStore, RedisStore } from "@mon/redis-store";
import type { RedisLayout } from "@mon/redis-store/internal";
import { StoreError } from "@mon/store";
import { type RedisDeployment, serversOf } from "../../harness/redis/deployment.ts";
import { BrokerStore } from "./broker-store.ts";
import { admin, type FaultContext } from "./fault-context.ts";
import { firstDeath } from "./moving.ts";
import { ReportLedger } from "./report-ledger.ts";
import { readReports } from "./report-reader.ts";
import type { ReportedStore } from "./reported-store.ts";
import { type ScenarioName, scenarios } from "./scenario.ts";
import { SingleBroker } from "./single-broker.ts";
import { type Plant, Workload, type WorkloadCounts } from "./workload.ts";

export interface RoundOptions {
  readonly scenario: ScenarioName;
  /** Default `packed`. */
  readonly layout?: RedisLayout;
  readonly seed: number;
  /** How long the load runs before the fault, and after recovery. */
  readonly calmMs: number;
  readonly plant?: Plant | undefined;
  readonly log: (line: string) => void;
}

/** What came of a round. */
export interface RoundResult extends WorkloadCounts {
  readonly scenario: ScenarioName;
  readonly seed: number;
  readonly lost: readonly string[];
  readonly doubled: readonly string[];
  /** Other violations, such as rejected reports or reported damage. */
  readonly alarms: readonly string[];
  /** Why the round did not finish, or undefined if it did. */
  readonly unfinished: string | undefined;
  /** Acknowledged reports per second, over the whole load. */
  readonly rate: number;
  /** The number of required reports that the final check found. */
  readonly verified: number;
  /** The number of injected faults, by name. */
  readonly faults: Readonly<Record<string, number>>;
  readonly tookMs: number;
}

/** The minimum number of acknowledged reports per second for a valid round. */
const rateMin = 50;
/** The load continues after the fault until this many more reports are acknowledged, however slow the machine is. */
const reportsAfterFaultMin = 1_000;

const hosts = 96;
const lanes = 4;
const pauseMs = 10;
const hourMs = 3_600_000;

/** Returns whether the round had enough load to count. */
export function isValid({ rate, reads }: RoundResult): boolean {
  return rate >= rateMin && reads > 0;
}

/** What is wrong in a round, or undefined. */
export function failureOf({ alarms, doubled, lost, unfinished }: RoundResult): string | undefined {
  if (lost.length > 0) return `${lost.length} lost: ${lost.slice(0, 3).join("; ")}`;
  if (doubled.length > 0) return `${doubled.length} doubled: ${doubled.slice(0, 3).join("; ")}`;
  if (alarms.length > 0) return alarms.slice(0, 3).join("; ");
  return unfinished;
}

/** Runs a scenario against a deployment under load, and compares the stored reports with the writer's ledger. */
export async function runRound(deployment: RedisDeployment, options: RoundOptions): Promise<RoundResult> {
  const scenario = scenarios[options.scenario];
  if ("runOnBroker" in scenario) {
    await using broker = await SingleBroker.create();
    await broker.start(firstDeath);
    const open = async (): Promise<BrokerStore> => new BrokerStore(broker.grpcPort);
    return await underLoad(deployment, options, open, (context) => scenario.runOnBroker(context, broker));
  }
  const open = async (prefix: string, warn: (text: string) => void): Promise<FaultContext["store"]> => {
    const Store = options.layout === "plain" ? PlainRedisStore : RedisStore;
    const store = new Store({
      servers: { ...serversOf(deployment), commandTimeoutMs: 2_000 },
      now: Date.now,
      logger: { warn: (_facts, message) => warn(message) },
      // Retention is unlimited, so that no report expires during a round.
      options: { prefix, copies: scenario.copies, retentionMs: Number.POSITIVE_INFINITY },
      engine: { times: scenario.times ?? {} },
    });
    await store.open();
    return store;
  };
  return await underLoad(deployment, options, open, scenario.run);
}

/** @param openStore - opens the store under test with a key prefix and a callback for warnings */
async function underLoad<Store extends ReportedStore>(
  deployment: RedisDeployment,
  options: RoundOptions,
  openStore: (prefix: string, warn: (text: string) => void) => Promise<Store>,
  run: (context: FaultContext<Store>) => Promise<void>,
): Promise<RoundResult> {
  const { calmMs, layout = "packed", log, plant, scenario, seed } = options;
  const { hoursBack = 2, mayEmpty = false, prefix = `chaos-${seed}`, prepare } = scenarios[scenario];
  const begunMs = performance.now();
  const seeded = new SeededRandom(seed, scenario);
  const random = (): number => seeded.next();
  const ledger = new ReportLedger();
  const alarms: string[] = [];
  const warnings: string[] = [];
  const faults: Record<string, number> = {};
  const alarm = (text: string): void => {
    alarms.push(text);
    log(text);
  };
  const note = (what: string, count = 1): void => {
    faults[what] = (faults[what] ?? 0) + count;
  };
  await prepare?.({ deployment, ledger, random, note });
  const open = (): Promise<Store> => openStore(prefix, (text) => void warnings.push(text));
  await using store = await open();
  const startMs = Date.now() - hoursBack * hourMs;
  const loadMs = performance.now();
  const stepMs = 10_000;
  const workload = new Workload(store, ledger, `h${seed}`, {
    hosts,
    lanes,
    pauseMs,
    startMs,
    stepMs,
    plant,
    alarm,
  });
  let unfinished: string | undefined;
  try {
    await workload.flows("the start");
    await delay(calmMs);
    const context: FaultContext<Store> = {
      deployment,
      layout,
      prefix,
      store,
      ledger,
      workload,
      random,
      note,
      alarm,
      warnings,
    };
    await run(context);
    await workload.flows("the fault's end");
    await Promise.all([delay(calmMs), ledger.reaches(ledger.acknowledged + reportsAfterFaultMin)]);
  } catch (error) {
    unfinished = error instanceof Error ? error.message : String(error);
  } finally {
    await workload.stop();
  }
  const loadSeconds = (performance.now() - loadMs) / 1_000;
  const verdict = await examine(open, ledger)
    .catch(async (error: unknown) => {
      // Sentinels close the connections of each server that they reconfigure, which may go on after writes have resumed.
      const isUnavailable = error instanceof StoreError && error.code === "STORE_UNAVAILABLE";
      if (deployment.kind !== "sentinel" || !isUnavailable) throw error;
      log(`reading the store again: ${error.message}`);
      await delay(calmMs);
      return await examine(open, ledger);
    })
    .catch((error: unknown) => {
      unfinished ??= `the store cannot be read: ${String(error)}`;
      return { lost: [], doubled: [], verified: 0 };
    });
  const { damage } = await store.stats().catch(() => ({ damage: [] as string[] }));
  if (!mayEmpty) for (const text of damage) alarm(`the store says: ${text}`);
  const { counts } = workload;
  // An open store would write again what it has in memory.
  await store[Symbol.asyncDispose]();
  for (const server of deployment.servers) {
    // Replicas refuse the command, but their primary's flush empties them too.
    await admin(server, "FLUSHALL").catch(() => {});
  }
  return {
    ...counts,
    ...verdict,
    scenario,
    seed,
    alarms,
    unfinished,
    faults,
    rate: Math.round(counts.acknowledged / loadSeconds),
    tookMs: Math.round(performance.now() - begunMs),
  };
}

/** Reads all hosts through a newly opened store, which has no cached state. */
async function examine(
  open: () => Promise<ReportedStore>,
  ledger: ReportLedger,
): Promise<Pick<RoundResult, "lost" | "doubled" | "verified">> {
  await using store = await open();
  const lost: string[] = [];
  const doubled: string[] = [];
  let verified = 0;
  const listed = new Set((await store.hosts({ limit: 1_000_000 })).map(({ hostId }) => hostId));
  for (const hostId of ledger.hostIds) {
    const required = ledger.requiredOf(hostId);
    const verdict = ledger.judge(hostId, await readReports(store, hostId), required);
    lost.push(...verdict.lost);
    doubled.push(...verdict.doubled);
    verified += required.length - verdict.lost.length;
    if (required.length === 0) continue;
    if (!listed.has(hostId)) lost.push(`${hostId}: not among the hosts`);
    const [latest] = await store.latest([hostId]);
    const newestMs = Math.max(...required);
    if (latest === undefined || latest.lastSeenMs < newestMs)
      lost.push(`${hostId}: newest at ${latest?.lastSeenMs} instead of ${newestMs}`);
  }
  return { lost, doubled, verified };
}
