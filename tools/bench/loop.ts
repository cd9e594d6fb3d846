import { setTimeout as sleep } from "node:timers/promises";
import { type CorpusName, createReportTemplate } from "./corpus.ts";
import type { LatencySummary } from "./job.ts";
import { LoadProcess } from "./load-process.ts";
import { type LongTurn, longest, type TurnCause } from "./long-turn.ts";
import type { LoopDelayReading } from "./loop-delay.ts";
import { hosts as reportingHosts } from "./measure.ts";
import { type Packing, PackingLog, packEveryMs } from "./packing-log.ts";
import { type QueryTally, RangeQueries } from "./range-queries.ts";
import { type RunningBroker, startBroker } from "./server.ts";

/** A period in which the delay of the broker's event loop was measured. */
export interface LoopWindow {
  readonly delay: LoopDelayReading;
  readonly seconds: number;
  /** Whether the broker was packing at the start of the window. */
  readonly isPacking: boolean;
  /** Absent when there were no queries. */
  readonly queries: QueryTally | undefined;
}

/** A long turn and what it was spent on. */
export interface ExplainedTurn extends LongTurn, TurnCause {
  readonly window: LoopWindow;
}

/** Alternating windows without and with queries, and the latency of reports during them. */
export interface LoopPhase {
  readonly windows: readonly LoopWindow[];
  /** The longest turns of all windows, longest first. */
  readonly longTurns: readonly ExplainedTurn[];
  /** The latency of reports in all windows, from the time that a batch was due to its outcome. */
  readonly latency: LatencySummary;
  readonly reportsFailed: number;
}

/** The event loop measurements of a broker that stores a week of data. */
export interface LoopVisit {
  readonly hosts: number;
  readonly series: number;
  readonly samples: number;
  readonly loadSeconds: number;
  readonly reportsPerSecond: number;
  /** The phase while the broker packs the week, and the phase afterwards. */
  readonly phases: readonly [LoopPhase, LoopPhase];
  readonly packing: Packing;
}

/** How the main loop is watched. */
export interface LoopOptions {
  readonly corpus: CorpusName;
  /** Hosts with a week of data. */
  readonly hosts: number;
  /** Length of a window, in milliseconds. */
  readonly windowMs: number;
  /** Pairs of windows in a phase, without and with queries; fewer when they do not fit into a minute. */
  readonly pairs: number;
  readonly progress: (text: string) => void;
}

const day = 86_400_000;
const rangeMs = 7 * day;
/** The interval between a host's reports in the stored week, in milliseconds. */
const stepMs = 15_000;
/** The broker's retention. It is longer than the range, so that the first day does not expire during the run. */
const retention = "8d";

/** Reports start this long before the first window, and the windows end this long before the broker may pack again. */
const marginMs = 3_000;
const packTimeoutMs = 900_000;

/** The batch size for loading the week. It must divide the number of reports that a host has in a week. */
const loadBatchReports = 40;
const batchReports = 100;
const batchesPerSecond = 50;

/**
 * Loads a week of data into a broker, and measures its event loop delay in pairs of windows: one without queries, and one with
 * consecutive queries over the whole week. It measures once from the next start of packing, and again when the week is packed.
 * Reports arrive at a moderate rate throughout.
 *
 * @throws {Error} when a report of the week is not stored, or the week is not packed within a quarter of an hour
 */
export async function watchLoop(options: LoopOptions): Promise<LoopVisit> {
  const { corpus, hosts, windowMs, progress } = options;
  const log = new PackingLog();
  await using broker = await startBroker({
    args: ["--set", `store.retentionMs=${retention}`],
    hasLoopDelay: true,
    logged: (line) => log.take(line, performance.now()),
  });
  log.serving(performance.now());
  await using client = new LoadProcess();
  const endMs = Math.floor(Date.now() / stepMs) * stepMs;
  const range = { startMs: endMs - rangeMs, endMs };
  const week = await loadWeek(client, broker, hosts, range.startMs);
  progress(`loop: ${week.samples.toLocaleString("en")} samples loaded in ${week.loadSeconds.toFixed(0)} s`);

  const pairsMax = Math.floor((packEveryMs - marginMs) / (2 * windowMs));
  const pairs = Math.max(1, Math.min(options.pairs, pairsMax));
  using queries = new RangeQueries(broker.port, hosts, range);
  const phase = (startMs: number): Promise<LoopPhase> =>
    watchPairs({ broker, client, corpus, queries, log, windowMs, pairs, startMs });

  const packed = log.loaded(performance.now());
  const first = await phase(log.nextMs(performance.now() + marginMs));
  if (log.isPacking(performance.now())) progress("loop: waiting for the packing to end");
  const packing = await Promise.race([packed, broker.ended(), tooLate()]);
  return {
    ...week,
    reportsPerSecond: batchReports * batchesPerSecond,
    phases: [first, await phase(performance.now() + marginMs)],
    packing,
  };
}

/** Starts sending reports now, and measures the pairs of windows from `startMs`. */
async function watchPairs({
  broker,
  client,
  corpus,
  queries,
  log,
  windowMs,
  pairs,
  startMs,
}: {
  readonly broker: RunningBroker;
  readonly client: LoadProcess;
  readonly corpus: CorpusName;
  readonly queries: RangeQueries;
  readonly log: PackingLog;
  readonly windowMs: number;
  readonly pairs: number;
  readonly startMs: number;
}): Promise<LoopPhase> {
  const warmMs = startMs - performance.now();
  const reported = client.run({
    port: broker.port,
    serverPid: broker.pid,
    ack: "outcome",
    corpus,
    hosts: reportingHosts,
    reports: batchReports,
    shape: { connections: 2, streams: 4, window: 64 },
    load: { kind: "open", batchesPerSecond, warmMs, measureMs: 2 * windowMs * pairs },
  });
  // Prevents an unhandled rejection until the promise is awaited below.
  reported.catch(() => {});
  await sleep(warmMs);
  const windows: LoopWindow[] = [];
  for (let pair = 0; pair < pairs; pair++) {
    windows.push(await watchWindow(broker, log, () => sleep(windowMs)));
    windows.push(await watchWindow(broker, log, () => queries.run(windowMs)));
  }
  const { latency, reportsFailed } = await reported;
  return { windows, longTurns: await explain(broker, windows), latency: latency!, reportsFailed };
}

async function explain(
  { loopDelay }: RunningBroker,
  windows: readonly LoopWindow[],
): Promise<ExplainedTurn[]> {
  const turns = longest(
    windows.flatMap((window) => window.delay.longTurns.map((turn) => ({ ...turn, window }))),
  );
  const causes = await loopDelay!.causesOf(
    turns.map(({ startMs, endMs, cpuMs }) => ({ startMs, endMs, cpuMs })),
  );
  return turns.map((turn, index) => ({ ...turn, ...causes[index]! }));
}

async function tooLate(): Promise<never> {
  await sleep(packTimeoutMs, undefined, { ref: false });
  throw new Error(`waited ${packTimeoutMs} ms for the week to be packed`);
}

async function watchWindow(
  { loopDelay }: RunningBroker,
  log: PackingLog,
  during: () => Promise<QueryTally | undefined>,
): Promise<LoopWindow> {
  if (loopDelay === undefined) throw new Error("the broker's loop is not watched");
  const isPacking = log.isPacking(performance.now());
  await loopDelay.next();
  const startMs = performance.now();
  const queries = await during();
  const delay = await loopDelay.next();
  return { delay, seconds: (performance.now() - startMs) / 1_000, isPacking, queries };
}

async function loadWeek(
  client: LoadProcess,
  { port, pid }: RunningBroker,
  hosts: number,
  startMs: number,
): Promise<Pick<LoopVisit, "hosts" | "series" | "samples" | "loadSeconds">> {
  const { samples: series } = createReportTemplate("wide");
  const reports = hosts * (rangeMs / stepMs);
  const { reportsTaken, seconds } = await client.run({
    port,
    serverPid: pid,
    ack: "outcome",
    corpus: "wide",
    hosts,
    reports: loadBatchReports,
    shape: { connections: 2, streams: 4, window: 8 },
    load: { kind: "fixed", batches: reports / loadBatchReports },
    history: { startMs, stepMs },
  });
  if (reportsTaken !== reports) throw new Error(`only ${reportsTaken} of ${reports} reports were stored`);
  return { hosts, series: hosts * series, samples: reports * series, loadSeconds: seconds };
}
