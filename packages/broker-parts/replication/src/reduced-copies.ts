import { blockMs, type HostRuns, type ReducedBlock } from "@mon/store";

/** What one member has of a host, perhaps in several parts. */
export type MemberParts = readonly Pick<HostRuns, "runs" | "reduced">[];

/**
 * Whether the members' copies of a host can be merged although some blocks were reduced to aggregates. Merging the aggregate of
 * one copy with the samples of another would count samples twice or miss some. So a reduced block must be the same chunk, by
 * content id, on every member that has any of it, and at least one member must have sent its data.
 */
export function haveEqualCopies(members: readonly MemberParts[]): boolean {
  const reduced = members.map(
    (parts) =>
      new Map(parts.flatMap((part) => part.reduced ?? []).map((block) => [block.blockStartMs, block])),
  );
  const isAgreed = ({ blockStartMs, idHigh, idLow }: ReducedBlock): boolean =>
    members.every((parts, member) => {
      const own = reduced[member]!.get(blockStartMs);
      if (own !== undefined) return own.idHigh === idHigh && own.idLow === idLow;
      return !parts.some(({ runs }) => runs.some(({ timestampsMs }) => overlaps(timestampsMs, blockStartMs)));
    });
  const isGiven = ({ blockStartMs }: ReducedBlock): boolean =>
    reduced.some((blocks) => blocks.has(blockStartMs) && !blocks.get(blockStartMs)!.isOmitted);
  return reduced.every((blocks) => [...blocks.values()].every((block) => isAgreed(block) && isGiven(block)));
}

function overlaps(timestampsMs: Float64Array, blockStartMs: number): boolean {
  let low = 0;
  for (let high = timestampsMs.length; low < high; ) {
    const middle = (low + high) >>> 1;
    if (timestampsMs[middle]! < blockStartMs) low = middle + 1;
    else high = middle;
  }
  return low < timestampsMs.length && timestampsMs[low]! < blockStartMs + blockMs;
}
