import { blockStart } from "@mon/store";
import type { Hash64 } from "@mon/store/driver";
import type { GenerationIndex, HostIndex, Row } from "../head/generation-index.ts";
import type { PartNumbers } from "../segments/series-parts.ts";
import { hashOfPart, SampleSum } from "./sample-sum.ts";

/** Computes the checksums of a generation's partitions when they are first needed, and later only adds the new rows. */
export class HeadHasher {
  readonly #index: GenerationIndex;
  readonly #hashOfShape: (number: number) => Hash64;
  readonly #hashOfTarget: (number: number) => Hash64;
  /** By host and by the start of the block. */
  readonly #sums = new Map<string, Map<number, SampleSum>>();

  constructor(index: GenerationIndex) {
    this.#index = index;
    this.#hashOfShape = cachedHashes(index.shapes);
    this.#hashOfTarget = cachedHashes(index.targets);
  }

  checksums(hostId: string): Iterable<SampleSum> {
    return this.#sums.get(hostId)?.values() ?? [];
  }

  /** Adds the next row of a host, if its entry is below `entries`. @returns the work in samples, or 0 if there is no such row */
  hashNext(host: HostIndex, entries: number): number {
    const row = host.takeUnhashed(entries);
    if (row === undefined) return 0;
    const blockStartMs = blockStart(host.hostId, row.timestampMs);
    const sums = this.#sums.get(host.hostId) ?? new Map<number, SampleSum>();
    const sum = sums.get(blockStartMs) ?? new SampleSum(blockStartMs);
    this.#sums.set(host.hostId, sums.set(blockStartMs, sum));
    this.#addRow(sum, host, row);
    return 1 + (row.end - row.first) * (row.columns?.timestampsMs.length ?? 1);
  }

  #addRow(
    sum: SampleSum,
    host: HostIndex,
    { list, first, end, timestampMs, view, base, offsets, columns }: Row,
  ): void {
    const { shapes, targetLabels, flags } = host.lists[list]!;
    const words =
      columns && new Int32Array(columns.values.buffer, columns.values.byteOffset, 2 * columns.values.length);
    let target: Hash64 | undefined;
    for (let place = first; place < end; place++) {
      if (target === undefined || targetLabels[place] !== targetLabels[place - 1])
        target = this.#hashOfTarget(this.#index.targetOf(host, targetLabels[place]!));
      sum.beginSeries(this.#hashOfShape(shapes[place]!), target);
      const flag = flags === undefined ? 0 : flags[place]!;
      if (columns !== undefined) {
        const { timestampsMs } = columns;
        for (
          let i = 0, at = 2 * (columns.base + columns.stride * place);
          i < timestampsMs.length;
          i++, at += 2
        )
          sum.add(timestampsMs[i]!, words![at]!, words![at + 1]!, flag);
        continue;
      }
      const offset = offsets === undefined ? 8 * place : offsets[place]!;
      if (offset < 0) sum.add(timestampMs, 0, 0, flag);
      else
        sum.add(
          timestampMs,
          view.getInt32(base + offset, true),
          view.getInt32(base + offset + 4, true),
          flag,
        );
    }
  }
}

function cachedHashes({ parts }: PartNumbers): (number: number) => Hash64 {
  const hashes: Hash64[] = [];
  return (number) => {
    hashes[number] ??= hashOfPart(parts[number]!);
    return hashes[number];
  };
}
