import { blockMs, type Partition } from "@mon/store";
import { comparePartitions } from "@mon/store/internal";
import { hourOf } from "./format.ts";
import type { Segment } from "./segment-list.ts";
import { visibleHours } from "./visibility.ts";

/** Lists the partitions of segments, each once and in the order of `comparePartitions`; when one is given, only those after it. */
export async function* partitionsOfSegments(
  segments: readonly Segment[],
  after: Partition | undefined,
): AsyncGenerator<Partition> {
  const firstHour = after === undefined ? Number.NEGATIVE_INFINITY : hourOf(after.blockStartMs);
  const hours = new Set(
    segments.flatMap(({ info }) => Array.from({ length: info.hours }, (_, i) => info.startHour + i)),
  );
  for (const hour of [...hours].filter((one) => one >= firstHour).sort((a, b) => a - b)) {
    const found = new Map<string, Partition>();
    for (const segment of segments) {
      const own = hour - segment.info.startHour;
      if (own < 0 || own >= segment.info.hours) continue;
      for (const host of (await segment.readableDirectory())?.hosts.values() ?? []) {
        if ((visibleHours(host, segment) >>> own) & 1)
          found.set(host.hostId, { hostId: host.hostId, blockStartMs: host.firstBlockMs + own * blockMs });
      }
    }
    const later = [...found.values()].filter(
      (one) => after === undefined || comparePartitions(one, after) > 0,
    );
    yield* later.sort(comparePartitions);
  }
}

/** Merges two ordered lists of partitions, and gives each partition once. */
export async function* mergedPartitions(
  first: AsyncIterable<Partition>,
  second: AsyncIterable<Partition>,
): AsyncGenerator<Partition> {
  const others = second[Symbol.asyncIterator]();
  let next: IteratorResult<Partition> | undefined;
  for await (const partition of first) {
    for (next ??= await others.next(); !next.done; next = await others.next()) {
      const order = comparePartitions(next.value, partition);
      if (order > 0) break;
      if (order < 0) yield next.value;
    }
    yield partition;
  }
  for (next ??= await others.next(); !next.done; next = await others.next()) yield next.value;
}
