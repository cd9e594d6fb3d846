import type { Matcher } from "../matcher/matcher.ts";
import type { TimeRange } from "../sample/time-range.ts";

/** The samples that one selector of a query reads. */
export interface RangeSelection {
  readonly matchers: readonly Matcher[];
  readonly range: TimeRange;
}

/** The hosts for which one broker evaluates a part of a query. No two shares of a part have a host or an instance in common. */
export interface HostShare {
  readonly nodeId: string;
  /** Sorted. */
  readonly hostIds: readonly string[];
  /** The values of `instance` that PromQL shows for their series. Any other was first written after the query began. */
  readonly instances: readonly string[];
  /** It is absent where brokers share a store. */
  readonly copy?: ShareCopy | undefined;
}

/** Describes when a broker's own store has all acknowledged samples of a share. */
export interface ShareCopy {
  /** The epoch under which the copies were compared. */
  readonly epoch: number;
  /** Identifies the opening of the store that was compared. It is empty if `differing` covers the whole query. */
  readonly storeMark: string;
  /** Earlier samples are past their retention, and were not compared. */
  readonly keptFromMs: number;
  /** In this range, other brokers may have further samples. */
  readonly differing: TimeRange | undefined;
}

/** Says from which brokers the selected hosts have to be listed. */
export interface HostDivision {
  /** The epoch under which the copies were compared. */
  readonly epoch: number;
  /** The hosts of which a member has a complete copy. No host is in two lists. */
  readonly byMember: ReadonlyMap<string, readonly string[]>;
  /** The hosts whose copies differ, and all have to be read. */
  readonly differing: readonly string[];
}

/** Returns the sorted ids of the hosts that a member has to list. */
export function hostsToList({ byMember, differing }: HostDivision, nodeId: string): string[] {
  return [...(byMember.get(nodeId) ?? []), ...differing].sort();
}

/** Requests checksums by which two stores can compare many partitions at once. */
export interface ChecksumRequest {
  readonly hostIds: readonly string[];
  /** Ascending. Period `i` has the partitions that start from `boundsMs[i]` to before `boundsMs[i + 1]`. */
  readonly boundsMs: readonly number[];
  readonly signal?: AbortSignal | undefined;
}

/** The checksum of a period that the store cannot provide without decoding its samples. That of an empty period is 0. */
export const unknownChecksum: bigint = 2n ** 64n - 1n;
