import { twoDigits, whole } from "../figures.ts";
import { markdownTable } from "../table.ts";
import type { Load } from "./history.ts";
import { type Comparison, type Footprint, idleMs, tolerances } from "./measure.ts";
import { fleetOf, samplesOf } from "./workload.ts";

/** The results for one history. */
export interface HistoryResults {
  readonly name: "month" | "year" | "day";
  /** Those of mon and of VictoriaMetrics. */
  readonly loads: readonly Load[];
  /** Empty for the day. */
  readonly queries: readonly Comparison[];
  /** Those with the year and with one day of it. Empty for the other histories. */
  readonly footprints: readonly Footprint[];
}

/** A figure of mon, and the figure that it is compared with. */
type Row = readonly [title: string, figures: readonly number[]];

const MiB = 1_048_576;

export function renderLong(all: readonly HistoryResults[], rounds: number): string {
  return [
    `Both servers get the same history by remote write, in requests of about 17,000 samples of one host. They have their default limits and
no cache of results. Times are medians of ${rounds} rounds after a restart, each of which asks both servers in turn.`,
    markdownTable(["", "mon", "compared with", "ratio"], all.flatMap(summaryOf).map(cellsOf)),
    `mon is compared with VictoriaMetrics, except for start-up time and idle memory, which are compared with a broker that has one day of the
same hosts. Brokers run from their sources. Idle memory is the resident size ${idleMs / 1_000} s after the broker has verified its data.`,
    ...all.flatMap(sectionOf),
  ].join("\n\n");
}

function summaryOf({ name, loads, queries, footprints }: HistoryResults): Row[] {
  if (name === "day") return [["the day: disk, MiB", loads.map(({ diskBytes }) => diskBytes / MiB)]];
  const means = (["mon", "peer"] as const).map((server) =>
    Math.exp(queries.reduce((sum, query) => sum + Math.log(query[server].medianMs), 0) / queries.length),
  );
  if (name === "year") {
    return [
      ["the year: geometric mean of the queries, ms", means],
      ["the year: start-up time, ms", footprints.map(({ startMs }) => startMs)],
      ["the year: idle memory, MiB", footprints.map(({ idleBytes }) => idleBytes / MiB)],
    ];
  }
  return [
    ["the month: geometric mean of the queries, ms", means],
    ...queries
      .filter(({ isInstant }) => isInstant)
      .map(
        ({ name, mon, peer }): Row => [`the month: ${name} over 29 days, ms`, [mon.medianMs, peer.medianMs]],
      ),
    ["the month: loading, CPU seconds", loads.map(({ cpuSeconds }) => cpuSeconds)],
  ];
}

function sectionOf({ name, loads, queries }: HistoryResults): string[] {
  const fleet = fleetOf(name, 0);
  const samples = samplesOf(fleet);
  const rows: Row[] = [
    ...queries.map(({ name, mon, peer }): Row => [`${name}, ms`, [mon.medianMs, peer.medianMs]]),
    ["loading and merging, CPU seconds", loads.map(({ cpuSeconds }) => cpuSeconds)],
    ["loading and merging, peak resident MiB", loads.map(({ residentBytesMax }) => residentBytesMax / MiB)],
    ["disk, MiB", loads.map(({ diskBytes }) => diskBytes / MiB)],
  ];
  const reuse = loads.some(({ isReused }) => isReused)
    ? "\nThe figures for loading and disk are from the earlier run that loaded the data."
    : "";
  const differing = (server: "mon" | "peer"): string => {
    const sum = (field: "different" | "values"): string =>
      whole(queries.reduce((total, query) => total + query[server].difference[field], 0));
    return `${sum("different")} of ${sum("values")} values differ by more than ${tolerances[server]}`;
  };
  const agreement = `Relative to an evaluation of the generated samples, ${differing("mon")} in mon, and\n${differing("peer")} in VictoriaMetrics. No response of mon was refused or partial.`;
  return [
    `## The ${name}`,
    `${fleet.hosts} hosts have ${samples / fleet.hosts / fleet.scrapes} series each, scraped every ${fleet.intervalMs / 1_000} s: ${whole(samples)} samples.${reuse}`,
    markdownTable(["", "mon", "VictoriaMetrics", "ratio"], rows.map(cellsOf)),
    ...(queries.length > 0 ? [agreement] : []),
  ];
}

function cellsOf([title, [own, other]]: Row): string[] {
  return [title, whole(own!), whole(other!), twoDigits(own! / other!)];
}
