import { blockMs, type HostRuns, type ReducedBlock } from "@mon/store";

/** What one member has of a host, perhaps in several parts. */
export type MemberParts = readonly Pick<HostRuns, "runs" | "reduced">[];

/**
 * Whether what members have of a host can be folded although some have reduced blocks. A sum of one copy and the samples of another
 * would be counted twice, or miss a report. So a block that a member has reduced must be the same chunk, by its content id, at every
 * member that has anything of it. One of them must have given its samples.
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
