import { crc32 } from "node:zlib";
import { blockMs, blockStart } from "../fragment/block.ts";
import type { Partition } from "../store.ts";

export const dayMs = 86_400_000;

/** The hosts of a group. A larger group makes the list of an incremental backup shorter, and a late write more expensive. */
const groupHosts = { mean: 16, max: 64 } as const;
const partitionsPerStep = 5_000;

/** Sorts partitions into the order in which stores export them fastest: by day, host and hour. It takes a number for each host and day. */
export class PartitionIndex {
  readonly #hostIds: string[] = [];
  readonly #numbers = new Map<string, number>();
  /** For each day, a sparse array by the number of the host, with a bit for each hour. */
  readonly #days = new Map<number, number[]>();

  /** Adds partitions in any order, and yields now and then. */
  async *fill(partitions: AsyncIterable<Partition>): AsyncGenerator<undefined> {
    let count = 0;
    for await (const { hostId, blockStartMs } of partitions) {
      if (!this.#numbers.has(hostId)) this.#numbers.set(hostId, this.#hostIds.push(hostId) - 1);
      const startMs = Math.floor(blockStartMs / dayMs) * dayMs;
      const hours = this.#days.get(startMs) ?? [];
      hours[this.#numbers.get(hostId)!]! |= 1 << Math.floor((blockStartMs - startMs) / blockMs);
      this.#days.set(startMs, hours);
      if (++count % partitionsPerStep === 0) yield;
    }
  }

  /** The starts of the days that have partitions, ascending. */
  get daysMs(): number[] {
    return [...this.#days.keys()].sort((a, b) => a - b);
  }

  /**
   * Yields the partitions of a day in groups of neighbouring hosts. A hash of the id decides where a group ends, so a host that comes
   * or goes leaves the other groups as they were.
   */
  *groupsOf(startMs: number): Generator<Partition[]> {
    const hours = this.#days.get(startMs) ?? [];
    let group: Partition[] = [];
    let hosts = 0;
    for (const hostId of Object.keys(hours)
      .map((number) => this.#hostIds[Number(number)]!)
      .sort()) {
      const bits = hours[this.#numbers.get(hostId)!]!;
      const firstMs = blockStart(hostId, startMs + blockMs - 1);
      for (let hour = 0; bits >>> hour !== 0; hour++)
        if ((bits >>> hour) & 1) group.push({ hostId, blockStartMs: firstMs + hour * blockMs });
      if (++hosts < groupHosts.max && crc32(hostId) % groupHosts.mean !== 0) continue;
      yield group;
      group = [];
      hosts = 0;
    }
    if (group.length > 0) yield group;
  }
}
