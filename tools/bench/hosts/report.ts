import { ranged, twoDigits, whole } from "../figures.ts";
import { spread } from "../results.ts";
import { markdownTable } from "../table.ts";
import type { ScanRace, ScanResults, ScanVisit } from "./scan.ts";
import type { WatchReading } from "./watcher.ts";
import { speed, type WriteResults, type WrittenMinute } from "./writes.ts";

/** The readings of a process that watches no hosts, and of one that does. */
export interface WatchPair {
  readonly idle: WatchReading;
  readonly busy: WatchReading;
}

const probesCounted = 10_000;
const MiB = 2 ** 20;
const minutesARow = 5;

export function scanSection({ addresses, concurrency, ratePerSecond, atRate, races }: ScanResults): string {
  const rowOf = (title: string, visits: readonly ScanVisit[]): string[] => {
    const of = (pick: (visit: ScanVisit) => number, format = twoDigits): string =>
      ranged(spread(visits.map(pick)), format);
    return [
      title,
      of(({ seconds }) => seconds),
      of(({ probes, seconds }) => probes / seconds, whole),
      of(({ cpuSeconds, probes }) => (cpuSeconds / probes) * probesCounted),
      of(({ found }) => found.length, whole),
    ];
  };
  const ratio = (pick: (visit: ScanVisit) => number): string =>
    ranged(spread(races.map(({ ours, nmap }) => pick(ours) / pick(nmap))), twoDigits);
  const rows = [
    rowOf(`${whole(ratePerSecond)} probes/s, as configured`, [atRate]),
    rowOf(
      "no limit",
      races.map(({ ours }) => ours),
    ),
    rowOf(
      "`nmap -sT -n -Pn`",
      races.map(({ nmap }) => nmap),
    ),
  ];
  const kept = (100 * atRate.probes) / atRate.seconds / ratePerSecond;
  const same = races.filter(isSame).length;
  return `## A scan

${markdownTable(["pace", "time s", "probes/s", `CPU s per ${whole(probesCounted)}`, "agents found"], rows)}

${whole(addresses)} loopback addresses are scanned, 16 of which have an agent. Probes were sent at ${kept.toFixed(1)} % of the configured rate. Without a limit
${concurrency} probes are in flight at a time, as in \`nmap\`. That took ${ratio(({ seconds }) => seconds)} times as long as \`nmap\`, and ${ratio(({ cpuSeconds }) => cpuSeconds)} times its
CPU time. Both found the same agents in ${same} of ${races.length} rounds.
`;
}

function isSame({ ours, nmap }: ScanRace): boolean {
  return ours.found.join() === nmap.found.join();
}

export function watchSection(pairs: readonly WatchPair[], hosts: number): string {
  const columns: readonly (readonly [title: string, pick: (reading: WatchReading) => number])[] = [
    ["CPU, % of a core", ({ cpuShare }) => 100 * cpuShare],
    ["heap MiB", ({ heapBytes }) => heapBytes / MiB],
    ["resident MiB", ({ residentBytes }) => residentBytes / MiB],
    ["loop delay p99 ms", ({ delayP99Ms }) => delayP99Ms],
    ["at most ms", ({ delayMaxMs }) => delayMaxMs],
  ];
  const rowOf = (title: string, of: (pair: WatchPair, pick: (reading: WatchReading) => number) => number) => [
    title,
    ...columns.map(([, pick]) => ranged(spread(pairs.map((pair) => of(pair, pick))), twoDigits)),
  ];
  const rows = [
    rowOf("none", ({ idle }, pick) => pick(idle)),
    rowOf(whole(hosts), ({ busy }, pick) => pick(busy)),
    rowOf("difference", ({ idle, busy }, pick) => pick(busy) - pick(idle)),
  ];
  const of = (pick: (reading: WatchReading) => number): string =>
    ranged(spread(pairs.map(({ busy }) => pick(busy))), whole);
  const lost = whole(pairs.reduce((sum, { busy }) => sum + busy.lost, 0));
  return `## Watching hosts

${markdownTable(["hosts", ...columns.map(([title]) => title)], rows)}

Each host is checked by TCP every 30 s, ${of(({ checksPerSecond }) => checksPerSecond)} checks a second in all. They began ${of(({ latenessP99Ms }) => latenessP99Ms)} ms late at the 99th
percentile, ${of(({ latenessMaxMs }) => latenessMaxMs)} ms at most; ${lost} were skipped or timed out. A process without hosts and one with them ran
alternately, ${pairs.length} times each.
`;
}

export function writesSection({ hosts, flapping, minutes }: WriteResults): string {
  const rows: string[][] = [];
  for (let first = 0; first < minutes.length; first += minutesARow) {
    const some = minutes.slice(first, first + minutesARow);
    const mean = (pick: (minute: WrittenMinute) => number): string =>
      (some.reduce((sum, minute) => sum + pick(minute), 0) / some.length).toFixed(1);
    rows.push([
      `${first + 1} to ${first + some.length}`,
      mean(({ commands }) => commands),
      mean(({ bytes }) => bytes / 1_024),
    ]);
  }
  return `## Writes to Raft

${markdownTable(["minutes", "commands a minute", "KiB a minute"], rows)}

These are the writes of one broker that gets ${whole(hosts)} hosts at once, of which ${whole(flapping)} are down for 100 s of every 3 minutes. Its clock runs
${speed} times as fast.
`;
}
