import fs from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { until } from "../../harness/until.ts";
import { cpuSeconds, memoryBytes, parseCpuSeconds } from "../cpu-time.ts";

/** What a phase, or one round of a query, has cost. The cost of an idle broker is not subtracted. */
export interface Cost {
  /** CPU seconds of the busiest broker. */
  readonly busiest: number;
  /** CPU seconds of all brokers. */
  readonly all: number;
  /** CPU seconds of the busiest main thread, which more cores would not relieve. */
  readonly main: number;
  /** All loopback traffic, without the bodies that the benchmark has sent and received. */
  readonly innerKB: number;
  readonly wallS: number;
  /** The largest private memory of any broker. */
  readonly peakMB: number;
}

export interface Measured {
  readonly brokerPids: readonly number[];
  /** The bytes of all request and response bodies so far. */
  readonly bodyBytes: number;
  /** Replaces the plain timer, so that a wait can be aborted. */
  wait?(ms: number): Promise<void>;
}

/** Runs work, and adds its cost to its result. @throws if one of the processes has ended */
export async function measure<Result extends object>(
  measured: Measured,
  work: () => Promise<Result>,
  rounds = 1,
): Promise<Cost & Result> {
  let peakMB = 0;
  const sampleMemory = (): void => {
    try {
      peakMB = Math.max(peakMB, ...measured.brokerPids.map(privateMB));
    } catch {
      // A broker has ended. Reading its counters fails too, and that error reaches the caller.
    }
  };
  const before = countersOf(measured);
  const timer = setInterval(sampleMemory, 100);
  const result = await work().finally(() => clearInterval(timer));
  const after = countersOf(measured);
  sampleMemory();
  const used = (name: keyof typeof after): number[] =>
    after[name].map((value, i) => (value - before[name][i]!) / rounds);
  return {
    busiest: Math.max(...used("cpu")),
    all: used("cpu").reduce((sum, seconds) => sum + seconds),
    main: Math.max(...used("main")),
    innerKB: used("bytes")[0]! / 1_024,
    wallS: used("ms")[0]! / 1_000,
    peakMB,
    ...result,
  };
}

export function measureIdle(measured: Measured, ms: number): Promise<Cost> {
  return measure(measured, () => (measured.wait?.(ms) ?? delay(ms)).then(() => ({})));
}

/** Background work has ended when no broker uses more than `cpuSeconds` in `ms`. */
const quiet = { ms: 3_000, cpuSeconds: 0.45, withinMs: 600_000 } as const;

export async function untilQuiet(measured: Measured): Promise<void> {
  const isQuiet = async (): Promise<boolean> =>
    (await measureIdle(measured, quiet.ms)).busiest < quiet.cpuSeconds;
  await until("the brokers to end their background work", isQuiet, quiet.withinMs);
}

export function privateMB(pid: number): number {
  return memoryBytes(pid, "RssAnon") / 2 ** 20;
}

function countersOf({ brokerPids, bodyBytes }: Measured): Record<"cpu" | "main" | "bytes" | "ms", number[]> {
  const read = (file: string): string => fs.readFileSync(`/proc/${file}`, "latin1");
  return {
    cpu: brokerPids.map(cpuSeconds),
    main: brokerPids.map((pid) => parseCpuSeconds(read(`${pid}/task/${pid}/stat`))),
    bytes: [Number(/\blo:\s*(\d+)/.exec(read("net/dev"))![1]) - bodyBytes],
    ms: [performance.now()],
  };
}
