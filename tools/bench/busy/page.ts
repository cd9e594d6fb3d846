import { ranged, twoDigits, whole } from "../figures.ts";
import { seriesPerHost } from "../queries/fleet/workload.ts";
import { spread } from "../results.ts";
import { markdownTable } from "../table.ts";
import { samplesPerWrite, scrapeIntervalMs } from "./live-fleet.ts";
import type { BusyOptions, Variant } from "./options.ts";
import type { PhaseResult, RunResult } from "./run.ts";
import { type Latencies, type Phase, requestKinds } from "./traffic.ts";

/** All runs of one server. */
export interface Measured extends Pick<Variant, "kind" | "title"> {
  readonly runs: readonly RunResult[];
}

/** A figure that is compared with that of VictoriaMetrics. */
interface Ratio {
  readonly title: string;
  /** Returns undefined if its phase did not run. */
  readonly figure: (run: RunResult) => number | undefined;
}

const ratios: readonly Ratio[] = [
  ratioIn("warm-up", "p99 of writes", ({ writes }) => writes.p99Ms),
  ratioIn("fleet dashboards", "p99 of writes", ({ writes }) => writes.p99Ms),
  ratioIn("fleet dashboards", "queries completed", ({ queries }) => queries.done),
  ratioIn("fleet dashboards", "p99 of panels", ({ panels }) => panels.p99Ms),
  ratioIn("calm", "median of panels", ({ panels }) => panels.p50Ms),
  ratioIn("calm", "CPU", ({ cores }) => cores),
  {
    title: "highest private memory",
    figure: ({ phases }) => Math.max(...Object.values(phases).map((phase) => phase.privateBytesMax)),
  },
];

function ratioIn(phase: Phase, title: string, of: (result: PhaseResult) => number): Ratio {
  return { title: `${phase}: ${title}`, figure: ({ phases }) => phases[phase] && of(phases[phase]) };
}

/** Returns the results as Markdown. */
export function renderBusy(options: BusyOptions, servers: readonly Measured[]): string {
  const { hosts, hours, liveHosts, clusterHosts, seconds, rounds, phases } = options;
  const history = hours === 0 ? "an empty store" : `a stored history of ${hours} h of ${whole(hosts)} hosts`;
  const durability = servers.some(({ kind }) => kind === "redis")
    ? "The CPU time and memory of mon on Redis include those of Redis, which saves nothing to disk."
    : "mon syncs a write to disk before it responds, and the other servers do not.";
  return [
    `Each server runs alone, on ${history}, with its result cache off. ${whole(liveHosts)} hosts send ${seriesPerHost} series every
${scrapeIntervalMs / 1_000} s, in remote writes of ${whole(samplesPerWrite)} samples. Ten panels a second each show six hours of one host. Both follow a fixed schedule, without
retries. In "fleet dashboards" eight more clients query six hours of all hosts, and in "expensive queries" two query 23 hours. A phase
lasts ${seconds} s. ${durability}`,
    rounds === 1
      ? "The figures are from one round."
      : `Figures are medians of ${rounds} rounds, with their range. Failures are totals.`,
    "## Failures",
    `An empty or partial response counts as failed, and latencies leave failed requests out. Only the last
column covers the warm-up, during which the panels of new hosts are still empty.`,
    failureTable(servers, phases),
    ...ratioSection(servers),
    ...servers
      .filter(({ kind }) => kind === "cluster")
      .flatMap(({ runs }) => clusterSection(runs, clusterHosts)),
    "## Phases",
    ...(["warm-up", ...phases] as const).map((phase) => phaseTable(phase, servers)),
  ].join("\n\n");
}

/** Describes a phase for the progress output. */
export function phaseText(result: PhaseResult): string {
  const kinds = requestKinds.flatMap((kind) => {
    const { done, failed, p50Ms, p99Ms, reasons } = result[kind];
    if (done + failed === 0) return [];
    const counts = `  ${kind}: ${done} done, ${failed} failed, p50 ${milliseconds(p50Ms)} ms, p99 ${milliseconds(p99Ms)} ms`;
    return [counts, ...reasons.map((reason) => `    ${reason}`)];
  });
  return [`${twoDigits(result.cores)} cores, ${mebibytes(result.privateBytesMax)} MiB`, ...kinds].join("\n");
}

function failureTable(servers: readonly Measured[], later: readonly Phase[]): string {
  const failures = (all: readonly Latencies[]): string =>
    `${total(all, ({ failed }) => failed)} of ${total(all, ({ done, failed }) => done + failed)}`;
  const rows = servers.map(({ title, runs }) => [
    title,
    ...requestKinds.map((kind) =>
      failures(runs.flatMap(({ phases }) => later.map((phase) => phases[phase]![kind]))),
    ),
    `${total(runs, ({ wrong }) => wrong.length)} of ${total(runs, ({ checked }) => checked)}`,
    failures(runs.map(({ phases }) => phases["warm-up"]!.writes)),
  ]);
  return markdownTable(
    ["server", ...requestKinds, "checked responses with wrong values", "writes of the warm-up"],
    rows,
  );
}

/** Each ratio is taken within a round, because the machine's speed changes between rounds. */
function ratioSection(servers: readonly Measured[]): string[] {
  const peer = servers.find(({ kind }) => kind === "victoria-metrics");
  const others = servers.filter(({ kind }) => kind !== "victoria-metrics" && kind !== "cluster");
  if (peer === undefined || others.length === 0) return [];
  const measured = ratios.filter(({ figure }) => figure(peer.runs[0]!) !== undefined);
  const rows = measured.map(({ title, figure }) => [
    title,
    ...others.map(({ runs }) =>
      cell(
        runs.map((run, round) => figure(run)! / figure(peer.runs[round]!)!),
        twoDigits,
      ),
    ),
  ]);
  return [
    "## Ratios to VictoriaMetrics",
    markdownTable(["figure", ...others.map(({ title }) => title)], rows),
  ];
}

function clusterSection(runs: readonly RunResult[], hosts: number): string[] {
  const slowdowns = runs.map(
    ({ phases }) => Number(phases["fleet dashboards"]?.writes.p50Ms) / Number(phases.calm?.writes.p50Ms),
  );
  const rows = [
    ["median of writes: fleet dashboards / calm", cell(slowdowns, twoDigits)],
    ["elections", total(runs, (run) => run.elections)],
    ["hosts falsely down", total(runs, (run) => run.hostsFalselyDown)],
  ];
  return [
    "## Three brokers",
    `The cluster has ${whole(hosts)} live hosts. One broker gets all requests, and CPU and memory are sums over all three.`,
    markdownTable(["figure", "result"], rows),
  ];
}

function phaseTable(phase: Phase, servers: readonly Measured[]): string {
  const row = (
    title: string,
    figure: (result: PhaseResult) => number,
    format: (value: number) => string,
  ): string[] => [
    title,
    ...servers.map(({ runs }) =>
      cell(
        runs.map(({ phases }) => figure(phases[phase]!)),
        format,
      ),
    ),
  ];
  const kinds = requestKinds.filter(
    (kind) => kind !== "queries" || (phase !== "calm" && phase !== "warm-up"),
  );
  return markdownTable(
    [phase, ...servers.map(({ title }) => title)],
    [
      ...kinds.flatMap((kind) => [
        row(`${kind}: completed`, (result) => result[kind].done, whole),
        row(`${kind}: median, ms`, (result) => result[kind].p50Ms, milliseconds),
        row(`${kind}: p99, ms`, (result) => result[kind].p99Ms, milliseconds),
      ]),
      row("cores", (result) => result.cores, twoDigits),
      row("cores of the load generator", (result) => result.generatorCores, twoDigits),
      row("highest private memory, MiB", (result) => result.privateBytesMax, mebibytes),
    ],
  );
}

/** A figure is missing if all requests of a round have failed, or if its phase did not run. */
function cell(values: readonly number[], format: (value: number) => string): string {
  return values.every(Number.isFinite) ? ranged(spread(values), format) : "n/a";
}

function total<T>(items: readonly T[], count: (item: T) => number): string {
  return whole(items.reduce((sum, item) => sum + count(item), 0));
}

function milliseconds(ms: number): string {
  return ms < 100 ? ms.toFixed(1) : whole(ms);
}

function mebibytes(bytes: number): string {
  return whole(bytes / 2 ** 20);
}
