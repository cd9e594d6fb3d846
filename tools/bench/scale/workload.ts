/** The history and the queries, which are the same for every number of brokers. */
import { requestsOf } from "../queries/fleet/load.ts";
import { pathOf } from "../queries/fleet/questions.ts";
import { instanceOf, templates } from "../queries/fleet/workload.ts";

/** The size of the workload. `--help` describes each field. */
export interface Sizes {
  readonly hosts: number;
  readonly hours: number;
  readonly intervalS: number;
  readonly wideHours: number;
  readonly liveS: number;
  readonly scrapeS: number;
  readonly idleS: number;
  readonly rounds: number;
}

export interface Question {
  readonly title: string;
  readonly path: string;
  /** The time of its last step. */
  readonly endMs: number;
  readonly rounds: number;
}

export const hourMs = 3_600_000;
const queried = 'mode="idle"|^node_load1$|MemAvailable|network_receive_bytes';
const samplesPerRequest = 17_040;

/** Returns the history in two parts: the queried series, and all others at a longer interval. */
export function historyOf(
  { hosts, hours, intervalS, wideHours }: Sizes,
  endMs: number,
): { samples: number; requests: Generator<Buffer> }[] {
  return [
    { only: queried, spanMs: hours * hourMs, intervalMs: intervalS * 1_000 },
    { only: `^(?!.*(${queried}))`, spanMs: wideHours * hourMs, intervalMs: 600_000 },
  ].map(({ only, spanMs, intervalMs }) => {
    const series = templates.filter(({ text }) => new RegExp(only).test(text)).length;
    const scrapes = Math.floor(spanMs / intervalMs);
    const fleet = { hosts, scrapes, intervalMs, only, endMs, isSteady: true, prefix: "" };
    return {
      samples: hosts * series * scrapes,
      requests: requestsOf(fleet, Math.floor(samplesPerRequest / series)),
    };
  });
}

/** Returns the queries. The first two read the live samples, as rules do, and the others read the history. */
export function questionsOf({ hosts, hours, rounds }: Sizes, endMs: number, liveEndMs: number): Question[] {
  const allMs = (hours - 1) * hourMs;
  const dayMs = Math.min(24 * hourMs, allMs);
  const instant = (title: string, query: string, timeMs: number): Question => ({
    title,
    path: pathOf({ kind: "instant", query, timeMs }),
    endMs: timeMs,
    rounds,
  });
  const range = (title: string, query: string, spanMs: number, stepMs: number): Question => ({
    title,
    path: pathOf({ kind: "range", query, range: { startMs: endMs - spanMs, endMs, stepMs } }),
    endMs,
    rounds,
  });
  // CPU time is counted in ticks of 10 ms, so short queries need more rounds.
  const short = (question: Question): Question => ({ ...question, rounds: 4 * rounds });
  const idle = 'node_cpu_seconds_total{mode="idle"}';
  const ofHost = `node_cpu_seconds_total{mode="idle",instance="${instanceOf(7 % hosts)}"}`;
  return [
    instant("rule: last values", "max by (instance) (node_cpu_seconds_total)", liveEndMs),
    short(instant("rule: CPU now", `avg by (instance) (rate(${idle}[5m]))`, liveEndMs)),
    short(range("one host: CPU, day", `sum(rate(${ofHost}[5m]))`, dayMs, 120_000)),
    range("fleet: load of each host, day", "node_load1", dayMs, 300_000),
    range("fleet: CPU by region, day", `avg by (region) (rate(${idle}[5m]))`, dayMs, 60_000),
    range("long: traffic by hour", "sum(rate(node_network_receive_bytes_total[1h]))", allMs, hourMs),
    instant(
      "long: CPU of each host, one window",
      `sum by (instance) (increase(${idle}[${allMs / 1_000}s]))`,
      endMs,
    ),
  ];
}
