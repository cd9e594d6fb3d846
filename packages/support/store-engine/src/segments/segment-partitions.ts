import { setImmediate as nextTurn } from "node:timers/promises";
import { blockMs, type Label, type Partition } from "@mon/store";
import { comparePartitions } from "@mon/store/internal";
import { hourOf } from "./format.ts";
import { NumberTable } from "./number-table.ts";
import type { Segment } from "./segment-list.ts";
import { TargetTable } from "./target-table.ts";
import { visibleHours } from "./visibility.ts";

/** The hosts that are examined between two turns of the event loop. */
const hostsPerTurn = 5_000;
const noLabels: readonly Label[] = [];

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
    const found = new HourPartitions(hour);
    let examined = 0;
    for (const segment of segments) {
      const own = hour - segment.info.startHour;
      if (own < 0 || own >= segment.info.hours) continue;
      for (const host of (await segment.readableDirectory())?.hosts.withHours(1 << own) ?? []) {
        if (++examined % hostsPerTurn === 0) await nextTurn();
        const partition = { hostId: host.hostId, blockStartMs: host.firstBlockMs + own * blockMs };
        if (after !== undefined && comparePartitions(partition, after) <= 0) continue;
        if ((visibleHours(host, segment) >>> own) & 1) found.add(partition);
      }
    }
    for (const partition of found.inOrder()) yield partition;
  }
}

/** The distinct partitions that start in one hour. It has no object for a partition, because an hour can have millions. */
class HourPartitions {
  readonly #hourMs: number;
  readonly #hosts = new TargetTable();
  readonly #offsetsMs = new NumberTable(1);

  constructor(hour: number) {
    this.#hourMs = hour * blockMs;
  }

  add({ hostId, blockStartMs }: Partition): void {
    const offsetsMs = this.#offsetsMs;
    if (this.#hosts.numberOf(hostId, noLabels) === offsetsMs.size)
      offsetsMs.set(offsetsMs.add(), 0, blockStartMs - this.#hourMs);
  }

  *inOrder(): Generator<Partition> {
    const count = this.#offsetsMs.size;
    // Plain numbers sort much faster than a comparison function does.
    const keys = new Float64Array(count).map((_, host) => this.#offsetsMs.get(host, 0) * count + host).sort();
    let together: Partition[] = [];
    for (const key of keys) {
      const blockStartMs = this.#hourMs + Math.floor(key / count);
      if (blockStartMs !== together[0]?.blockStartMs) {
        yield* together.sort(comparePartitions);
        together = [];
      }
      together.push({ hostId: this.#hosts.at(key % count).name, blockStartMs });
    }
    yield* together.sort(comparePartitions);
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
