import type { MessageInitShape } from "@bufbuild/protobuf";
import type { ListUsageResponse, ListUsageResponseSchema } from "@mon/proto/internal";
import { decodeSamples } from "@mon/store";
import { encodeSamples, type HostUsage, type SeriesUsage } from "@mon/store/internal";

type Message = MessageInitShape<typeof ListUsageResponseSchema>;

/** Some series of a host. */
interface Part extends HostUsage {
  readonly series: SeriesUsage[];
}

/** Maximum number of series per message, and maximum total length of their labels. */
const messageMax = { series: 2_000, length: 200_000 } as const;

/** Divides large hosts among several messages. @param joinsHosts - whether small hosts may share a message */
export async function* usageMessages(
  hosts: AsyncIterable<HostUsage>,
  joinsHosts: boolean,
): AsyncGenerator<Message> {
  let parts: Part[] = [];
  let size = { series: 0, length: 0 };
  const take = (): Message => {
    const message = messageOf(parts);
    [parts, size] = [[], { series: 0, length: 0 }];
    return message;
  };
  for await (const host of hosts) {
    // Only the first host of a message can name what is missing.
    if (parts.length > 0 && (!joinsHosts || host.missing.length > 0)) yield take();
    let part: Part | undefined;
    for (let i = 0; i < Math.max(1, host.series.length); i++) {
      if (size.series >= messageMax.series || size.length >= messageMax.length) yield take();
      if (part === undefined || parts.length === 0) {
        part = { ...host, series: [] };
        parts.push(part);
      }
      size.series++;
      const row = host.series[i];
      if (row === undefined) continue;
      part.series.push(row);
      const { name, labels } = row.series;
      size.length += labels.reduce((sum, label) => sum + label.name.length + label.value.length, name.length);
    }
  }
  if (parts.length > 0) yield take();
}

function messageOf(parts: readonly Part[]): Message {
  const rows = parts.flatMap(({ series }) => series);
  let index = 0;
  const [first, ...furtherHosts] = parts.map(({ hostId, series, recentMs }) => ({
    hostId,
    recentMs,
    series: encodeSamples(
      series.map(({ series: { name, labels, kind } }) => ({ name, labels, kind, value: index++, flags: 0 })),
    ),
  }));
  return {
    ...first,
    furtherHosts,
    missing: [...parts[0]!.missing],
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

export function hostsOfMessage(message: ListUsageResponse): Part[] {
  return [message, ...message.furtherHosts].map(({ hostId, series, recentMs }, place) => ({
    hostId,
    recentMs,
    missing: place === 0 ? message.missing : [],
    series: (series.length === 0 ? [] : decodeSamples(series)).map(({ name, labels, kind, value: i }) => ({
      series: { name, labels, kind },
      bytes: message.bytes[i]!,
      recentSamples: message.recentSamples[i]!,
      hasToday: message.today[i]!,
      hasYesterday: message.yesterday[i]!,
      packedBytes: message.packedBytes[i],
      packedMs: message.packedMs[i],
      firstMs: message.firstMs[i],
      lastMs: message.lastMs[i],
    })),
  }));
}
