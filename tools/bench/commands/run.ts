import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { Visitor } from "../../../apps/dashboard/test/support/visitor.ts";
import { freePorts } from "../../harness/free-port.ts";
import { TempDirectory } from "../../harness/temp-directory.ts";
import { cpuSeconds } from "../cpu-time.ts";
import { startCluster } from "../queries/fleet/cluster.ts";
import { urlOf } from "../queries/fleet/run.ts";
import { type MonServer, startMon } from "../queries/servers.ts";
import { changingLines, readingLines } from "./command-lines.ts";
import type { Data } from "./data.ts";
import { commandSteps, writeInputs } from "./monctl.ts";
import { pageSteps } from "./pages.ts";
import {
  changingRequests,
  deletingRequests,
  readingRequests,
  request,
  requestSteps,
  writeRequest,
} from "./routes.ts";
import type { Step, Subject } from "./step.ts";

export interface Run {
  readonly data: Data;
  readonly brokers: number;
  readonly installed: string;
  /** Selects steps by their names. */
  readonly only: RegExp;
  readonly onTiming: (timing: Timing) => void;
}

export interface Timing extends Pick<Step, "name" | "isBulk"> {
  readonly ms: number;
  /** The CPU time of the busiest broker meanwhile, which includes the reports. */
  readonly cpuMs: number;
  /** The longest time that a write of another host took meanwhile. */
  readonly writeMs: number;
  readonly failure: string | undefined;
}

/** The time for the brokers to learn the hosts, and to evaluate their rules once. */
const settleMs = 20_000;
const probeEveryMs = 200;

/** Loads new brokers, and runs each step once while the data keeps arriving. Steps that change something run last. */
export async function timeSteps({ data, brokers: count, installed, only, onTiming }: Run): Promise<void> {
  await using temp = await TempDirectory.create();
  await using stack = new AsyncDisposableStack();
  const [folder, start] = [
    path.join(temp.path, "data"),
    { script: path.join(installed, "bin/mon-broker.cjs") },
  ];
  const brokers =
    count === 1
      ? [stack.use(await startMon(folder, [], start))]
      : stack.use(await startCluster(folder, await freePorts(count), [], start)).members;
  const httpUrl = urlOf(brokers[0]!);
  await data.loadHistory(httpUrl);
  const done = new AbortController();
  const reporting = data.report(httpUrl, done.signal);
  // The failure is thrown when the steps have run.
  reporting.catch(() => {});
  stack.defer(() => {
    done.abort();
    return reporting;
  });
  await delay(settleMs);
  const { hosts }: { hosts: { hostId: string }[] } = JSON.parse(
    await request("GET", `${httpUrl}/api/v1/hosts`),
  );
  const subject: Subject = {
    ...data,
    httpUrl,
    grpcUrl: `http://127.0.0.1:${brokers[0]!.grpcPort}`,
    isCluster: count > 1,
    host: hosts.find(({ hostId }) => !hostId.startsWith("broker-"))!.hostId,
    installed,
    folder: temp.path,
  };
  writeInputs(subject);
  for (const step of stepsOf(subject, stack.use(await Visitor.start())))
    if (only.test(step.name)) onTiming(await time(step, brokers));
}

function* stepsOf(subject: Subject, visitor: Visitor): Generator<Step> {
  yield* commandSteps(subject, readingLines);
  yield* requestSteps(subject, readingRequests);
  yield* pageSteps(subject, visitor);
  yield* requestSteps(subject, changingRequests);
  yield* commandSteps(subject, changingLines);
  yield* requestSteps(subject, deletingRequests);
}

async function time({ name, isBulk, run }: Step, brokers: readonly MonServer[]): Promise<Timing> {
  const done = new AbortController();
  const probing = longestWrite(urlOf(brokers.at(-1)!), done.signal);
  const before = brokers.map(({ pid }) => cpuSeconds(pid));
  const beganMs = performance.now();
  let failure: string | undefined;
  const ownMs = await run().catch((error: Error) => {
    failure = error.message.trim().replace(/\s+/g, " ").slice(0, 200);
  });
  const ms = ownMs ?? performance.now() - beganMs;
  const cpuMs = 1_000 * Math.max(...brokers.map(({ pid }, i) => cpuSeconds(pid) - before[i]!));
  done.abort();
  return { name, isBulk, ms, cpuMs, writeMs: await probing, failure };
}

/** Writes one sample after another. @returns the longest time until one was acknowledged, including retries */
async function longestWrite(url: string, signal: AbortSignal): Promise<number> {
  const write = (): Promise<unknown> => request("POST", `${url}/api/v1/write`, writeRequest("probe"));
  const pause = (): Promise<void> => delay(probeEveryMs, undefined, { signal }).catch(() => {});
  let longestMs = 0;
  for (await pause(); !signal.aborted; await pause()) {
    const beganMs = performance.now();
    while ((await write().catch(() => undefined)) === undefined && !signal.aborted) await pause();
    longestMs = Math.max(longestMs, performance.now() - beganMs);
  }
  return longestMs;
}
