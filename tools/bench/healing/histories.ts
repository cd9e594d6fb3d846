/** What the brokers of the healing benchmark hold: closed hours of hosts, each packed as one chunk. */
import { blockMs, blockStart, encodeChunk, Kind, type Partition, type SeriesColumn } from "@mon/store";
import type { Piece } from "@mon/store/internal";
import { seriesOf, timestampsOf } from "../queries/fleet/workload.ts";
import { createRandom } from "../random.ts";

export interface PackedHour {
  readonly partition: Partition;
  readonly piece: Piece;
}

/** Generates hours that end before a time. The newest come first, so that last values never change. */
export type History = (bytes: number, beforeMs: number) => Generator<PackedHour>;

export const histories: Readonly<Record<string, History>> = {
  random: randomHours,
  "node-exporter": nodeExporterHours,
};

const random = { hosts: 1_000, series: 20, instants: 360 } as const;

/** 1,000 hosts with 20 series of random values, every 10 s. */
function* randomHours(bytes: number, beforeMs: number): Generator<PackedHour> {
  const { hosts, series, instants } = random;
  const next = createRandom(20_261_224);
  // The pool has more values than one hour needs, so that each hour can use a different slice.
  const values = Float64Array.from({ length: 2 * series * instants }, () => 1e6 * next());
  const flags = new Uint32Array(instants);
  const hourOf = (partition: Partition, turn: number): PackedHour => {
    const timestampsMs = Float64Array.from(
      { length: instants },
      (_, i) => partition.blockStartMs + i * (blockMs / instants),
    );
    const columns = Array.from({ length: series }, (_, i): SeriesColumn => {
      const start = (turn % (series * instants)) + i * instants;
      const own = { name: `metric_${i}`, labels: [], kind: Kind.gauge };
      return { series: own, timestampsMs, values: values.subarray(start, start + instants), flags };
    });
    return packed(partition, columns);
  };
  const bytesOfHour = hosts * hourOf({ hostId: "", blockStartMs: 0 }, 0).piece.bytes.length;
  const partitions = Array.from(
    { length: hosts * Math.max(1, Math.round(bytes / bytesOfHour)) },
    (_, i): Partition => {
      const hostId = `stored-${String(i % hosts).padStart(4, "0")}`;
      return { hostId, blockStartMs: blockStart(hostId, beforeMs - Math.ceil((i + 1) / hosts) * blockMs) };
    },
  ).sort((a, b) => b.blockStartMs - a.blockStartMs);
  for (const [turn, partition] of partitions.entries()) yield hourOf(partition, turn);
}

/** Whole days of the 200 hosts of the fleet benchmark, with 568 series every 60 s. */
function* nodeExporterHours(bytes: number, beforeMs: number): Generator<PackedHour> {
  const day = { hosts: 200, scrapes: 24 * 60, intervalMs: 60_000, prefix: "" };
  for (let days = 0, made = 0; made + made / Math.max(days, 1) / 2 < bytes; days++) {
    for (let host = 0; host < day.hosts; host++) {
      const hostId = `stored-${String(host).padStart(4, "0")}`;
      const fleet = { ...day, endMs: blockStart(hostId, beforeMs) - 24 * days * blockMs };
      const timestampsMs = timestampsOf(fleet, host);
      const hours = Array.from({ length: 24 }, (): SeriesColumn[] => []);
      for (const { labels, first, end, next } of seriesOf(fleet, host)) {
        const others = Array.from(labels.with("__name__", ""), ([name, value]) => ({ name, value }));
        const series = { name: labels.get("__name__"), labels: others, kind: Kind.gauge };
        for (let from = first; from < end; ) {
          const hour = Math.floor(from / 60);
          const to = Math.min(end, 60 * (hour + 1));
          const values = new Float64Array(to - from).map(() => next());
          hours[hour]!.push({
            series,
            timestampsMs: timestampsMs.subarray(from, to),
            values,
            flags: new Uint32Array(to - from),
          });
          from = to;
        }
      }
      for (const [back, columns] of hours.reverse().entries()) {
        const hour = packed({ hostId, blockStartMs: fleet.endMs - (back + 1) * blockMs }, columns);
        made += hour.piece.bytes.length;
        yield hour;
      }
    }
  }
}

function packed(partition: Partition, columns: readonly SeriesColumn[]): PackedHour {
  const { idHigh, idLow, joined: bytes } = encodeChunk(columns);
  return { partition, piece: { kind: "packed", timestampMs: partition.blockStartMs, idHigh, idLow, bytes } };
}
