import { ranged, twoDigits, whole } from "../figures.ts";
import { percentile } from "../percentile.ts";
import { type Spread, spread } from "../results.ts";
import { markdownTable } from "../table.ts";
import type { CoreRound, GrowthStage, Throughput } from "./core-race.ts";
import { keyCount } from "./load.ts";
import { type Lane, lanes, type PutVisit } from "./put-race.ts";

/** How long a member took to start, by what its log held. */
export interface Restart {
  readonly entries: number;
  readonly snapshot: boolean;
  readonly openMs: number;
  readonly readyMs: number;
}

export function coreSection(rounds: readonly CoreRound[], seconds: number): string {
  const rows = rounds[0]!.mon.map(({ proposers }, at): string[] => {
    const of = (who: "mon" | "hashicorp", pick: (one: Throughput) => number): Spread | undefined => {
      const values = rounds.flatMap((round) => round[who]?.[at] ?? []).map(pick);
      return values.length === 0 ? undefined : spread(values);
    };
    const mon = of("mon", ({ perSecond }) => perSecond)!;
    const floor = spread(
      rounds.map(({ floorPerSecond, mon: lines }) => lines[at]!.perSecond / floorPerSecond),
    );
    const hashicorp = of("hashicorp", ({ perSecond }) => perSecond);
    const ratios = rounds.flatMap(({ hashicorp: lines, mon: own }) =>
      lines === undefined ? [] : own[at]!.perSecond / lines[at]!.perSecond,
    );
    return [
      String(proposers),
      ranged(mon, whole),
      ranged(of("mon", ({ cpuUs }) => cpuUs)!, twoDigits),
      ranged(of("mon", ({ p50Us }) => p50Us)!, whole),
      ranged(of("mon", ({ p99Us }) => p99Us)!, whole),
      `${(100 * floor.median).toFixed(1)} %`,
      ...(hashicorp === undefined
        ? []
        : [
            ranged(hashicorp, whole),
            ranged(of("hashicorp", ({ cpuUs }) => cpuUs)!, twoDigits),
            ranged(of("hashicorp", ({ p50Us }) => p50Us)!, whole),
            ranged(of("hashicorp", ({ p99Us }) => p99Us)!, whole),
            ranged(spread(ratios), twoDigits),
          ]),
    ];
  });
  const head = ["proposers", "entries/s", "CPU µs/entry", "p50 µs", "p99 µs", "of the floor"];
  const rival = ["hashicorp entries/s", "CPU µs/entry", "p50 µs", "p99 µs", "× hashicorp"];
  const withRival = rounds[0]!.hashicorp !== undefined;
  const floor = spread(rounds.map(({ floorPerSecond }) => floorPerSecond));
  return `## Core and driver alone

${markdownTable([...head, ...(withRival ? rival : [])], rows)}

Three members in one process, logs and network in memory, default options, entries of 256 B. A proposer waits until its entry is applied.
Medians of n = ${rounds.length} rounds of ${seconds} s, the range in brackets. The floor, ${ranged(floor, whole)} entries/s, copies an entry into a buffer and
computes its CRC-32.
${withRival ? "hashicorp/raft is Debian's, with everything in memory too; Go uses all cores, Node one.\n" : ""}`;
}

export function growthSection(
  memory: readonly GrowthStage[],
  disk: readonly GrowthStage[],
  restarts: readonly Restart[],
): string {
  const rows = memory.map(({ cpuUs, entries, perSecond }) => {
    const onDisk = disk.find((stage) => stage.entries === entries);
    return [
      whole(entries),
      twoDigits(cpuUs),
      whole(perSecond),
      onDisk === undefined ? "" : twoDigits(onDisk.cpuUs),
      onDisk === undefined ? "" : whole(onDisk.perSecond),
    ];
  });
  const restartRows = restarts.map(({ entries, openMs, readyMs, snapshot }) => [
    `${whole(entries)} entries, ${snapshot ? "after a snapshot" : "no snapshot"}`,
    whole(openMs),
    whole(readyMs),
  ]);
  return `## Length of the log

${markdownTable(["entries in the log", "memory, CPU µs/entry", "entries/s", "disk, CPU µs/entry", "entries/s"], rows)}

The memory columns have three members as above and 256 proposers, and start with an empty log. The disk columns have one member on
@mon/raft-level with a sync for each append, and 1,024 proposers. They measure the second half of the entries, except in the first row.

${markdownTable(["restart", "open ms", "ready ms"], restartRows)}

Open: everything on disk is read and checked. Ready: the member leads, has applied its log, and has committed a new entry.
`;
}

export function putSection(
  visits: readonly PutVisit[],
  { seconds, rounds }: { readonly seconds: number; readonly rounds: number },
  etcd: string,
): string {
  const counts = [...new Set(visits.map(({ clients }) => clients))];
  const rows = counts.flatMap((clients) =>
    lanes.map((lane) => putRow(lane, clients, visits)).filter((row) => row !== undefined),
  );
  const head = [
    "clients",
    "server",
    "puts/s",
    "p50 ms",
    "p99 ms",
    "server CPU s/1,000 puts",
    "failed",
    "× etcd",
  ];
  return `## Puts of 256 B, compared with etcd

${markdownTable(head, rows)}

Three local members each, default options, data on one disk: ${etcd}, and a key-value service that calls \`execute\` of \`openReplica\` for each put. Each
client sends its next put to the leader when the one before is acknowledged. Both have ${whole(keyCount)} keys from the start. Medians of n = ${rounds} rounds of ${seconds} s, the range
in brackets. etcd and "unary" get the same calls, "stream" one stream with several puts in a message. CPU is that of all members.
`;
}

function putRow(lane: Lane, clients: number, visits: readonly PutVisit[]): string[] | undefined {
  const own = visitsOf(lane, clients, visits);
  if (own.length === 0) return undefined;
  const etcd = visitsOf("etcd", clients, visits);
  const of = (pick: (visit: PutVisit) => number): Spread => spread(own.map(pick));
  const ratio = spread(own.map((visit, round) => rateOf(visit) / rateOf(etcd[round]!)));
  return [
    whole(clients),
    lane,
    ranged(of(rateOf), whole),
    ranged(
      of(({ p50Ms }) => p50Ms),
      twoDigits,
    ),
    ranged(
      of(({ p99Ms }) => p99Ms),
      twoDigits,
    ),
    of(({ puts, serverCpuSeconds }) => (1_000 * serverCpuSeconds) / puts).median.toFixed(3),
    whole(own.reduce((sum, { failed }) => sum + failed, 0)),
    ranged(ratio, twoDigits),
  ];
}

function visitsOf(lane: Lane, clients: number, visits: readonly PutVisit[]): PutVisit[] {
  return visits.filter((visit) => visit.lane === lane && visit.clients === clients);
}

function rateOf({ puts, seconds }: PutVisit): number {
  return puts / seconds;
}

export function failoverSection(taken: readonly number[]): string {
  const sorted = Float64Array.from(taken).sort();
  const at = (share: number): string => whole(percentile(sorted, share));
  const row = [String(taken.length), at(0.01), at(0.5), at(0.9), at(1)];
  return `## Failover

${markdownTable(["kills", "least ms", "median ms", "p90 ms", "worst ms"], [row])}

The leader gets SIGKILL under the load of 64 clients, with default timeouts: election 1,000 to 2,000 ms, heartbeat 100 ms. Time until a put sent
after the kill is acknowledged.
`;
}
