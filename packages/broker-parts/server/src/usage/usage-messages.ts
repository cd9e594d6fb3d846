import type { MessageInitShape } from "@bufbuild/protobuf";
import type { ListUsageResponse, ListUsageResponseSchema } from "@mon/proto/internal";
import { HostPacker, type PackedHost, type PackedHosts, unpackHosts } from "@mon/rpc";
import { decodeSamples } from "@mon/store";
import { encodeSamples, type HostUsage, type SeriesUsage } from "@mon/store/internal";

type Message = MessageInitShape<typeof ListUsageResponseSchema>;

/** Some series of a host. */
interface Part extends HostUsage {
  readonly series: SeriesUsage[];
}

/** The offsets of a series' numbers in `figures`. */
const figure = {
  bytes: 0,
  recentSamples: 1,
  today: 2,
  yesterday: 3,
  packedBytes: 4,
  packedMs: 5,
  firstMs: 6,
  lastMs: 7,
  recentMs: 8,
} as const;
const figureCount = 9;

/** Sends the usage of hosts in messages of bounded size. What is missing has a message of its own. */
export async function* packedUsageMessages(hosts: AsyncIterable<HostUsage>): AsyncGenerator<Message> {
  const packer = new HostPacker();
  const figures: number[] = [];
  const messageOf = (packed: PackedHosts): Message => ({
    packed,
    figures: new Uint8Array(Float64Array.from(figures.splice(0)).buffer),
  });
  for await (const { hostId, series, recentMs, missing } of hosts) {
    if (missing.length > 0) {
      if (figures.length > 0) yield messageOf(packer.take());
      yield { hostId, recentMs, missing: [...missing] };
    }
    for (const row of series) {
      figures.push(
        row.bytes,
        row.recentSamples,
        Number(row.hasToday),
        Number(row.hasYesterday),
        row.packedBytes ?? 0,
        row.packedMs ?? 0,
        row.firstMs ?? Number.POSITIVE_INFINITY,
        row.lastMs ?? Number.NEGATIVE_INFINITY,
        recentMs,
      );
      for (const packed of packer.addSeries(hostId, [row.series])) yield messageOf(packed);
    }
  }
  if (figures.length > 0) yield messageOf(packer.take());
}

/** Maximum number of series per message, and maximum total length of their labels. */
const messageMax = { series: 2_000, length: 200_000 } as const;

/** Sends the usage in the form of 0.5.0, in which a message has one host, or a part of a large one. */
export async function* usageMessages(hosts: AsyncIterable<HostUsage>): AsyncGenerator<Message> {
  for await (const host of hosts) {
    let rows: SeriesUsage[] = [];
    let length = 0;
    for (const row of host.series) {
      if (rows.length >= messageMax.series || length >= messageMax.length) {
        yield plainMessageOf(host, rows);
        [rows, length] = [[], 0];
      }
      rows.push(row);
      const { name, labels } = row.series;
      length += labels.reduce((sum, label) => sum + label.name.length + label.value.length, name.length);
    }
    yield plainMessageOf(host, rows);
  }
}

function plainMessageOf({ hostId, recentMs, missing }: HostUsage, rows: readonly SeriesUsage[]): Message {
  return {
    hostId,
    recentMs,
    series: encodeSamples(
      rows.map(({ series: { name, labels, kind } }, value) => ({ name, labels, kind, value, flags: 0 })),
    ),
    missing: [...missing],
    bytes: rows.map((row) => row.bytes),
    recentSamples: rows.map((row) => row.recentSamples),
    today: rows.map((row) => row.hasToday),
    yesterday: rows.map((row) => row.hasYesterday),
    packedBytes: rows.map((row) => row.packedBytes ?? 0),
    packedMs: rows.map((row) => row.packedMs ?? 0),
    firstMs: rows.map((row) => row.firstMs ?? Number.POSITIVE_INFINITY),
    lastMs: rows.map((row) => row.lastMs ?? Number.NEGATIVE_INFINITY),
  };
}

/** Reads a message of either form. */
export function hostsOfMessage(message: ListUsageResponse): Part[] {
  const { hostId, recentMs, missing, series, packed, figures } = message;
  if (packed !== undefined) return unpackedParts(packed, figures);
  const rows = (series.length === 0 ? [] : decodeSamples(series)).map(({ name, labels, kind, value: i }) => ({
    series: { name, labels, kind },
    bytes: message.bytes[i]!,
    recentSamples: message.recentSamples[i]!,
    hasToday: message.today[i]!,
    hasYesterday: message.yesterday[i]!,
    packedBytes: message.packedBytes[i],
    packedMs: message.packedMs[i],
    firstMs: message.firstMs[i],
    lastMs: message.lastMs[i],
  }));
  return [{ hostId, recentMs, missing, series: rows }];
}

function unpackedParts(packed: PackedHosts, bytes: Uint8Array): Part[] {
  const hosts: PackedHost[] = [];
  unpackHosts(packed, hosts);
  // The copy is aligned for doubles, which the bytes of a message are not.
  const figures = new Float64Array(new Uint8Array(bytes).buffer);
  let at = -figureCount;
  return hosts.map(({ hostId, runs }) => {
    const rows = runs.map(({ series }) => {
      at += figureCount;
      return {
        series,
        bytes: figures[at + figure.bytes]!,
        recentSamples: figures[at + figure.recentSamples]!,
        hasToday: figures[at + figure.today] === 1,
        hasYesterday: figures[at + figure.yesterday] === 1,
        packedBytes: figures[at + figure.packedBytes],
        packedMs: figures[at + figure.packedMs],
        firstMs: figures[at + figure.firstMs],
        lastMs: figures[at + figure.lastMs],
      };
    });
    return { hostId, series: rows, recentMs: figures[at + figure.recentMs]!, missing: [] };
  });
}
