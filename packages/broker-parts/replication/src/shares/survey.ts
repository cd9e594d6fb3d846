/** Before a query is divided, each member reports which of the selected hosts it has, with checksums of its copies. */
import { blockMs, type TimeRange } from "@mon/store";
import type { QueryShortcuts, RangeSelection } from "@mon/store/internal";
import type { OfEpoch, PeerReply } from "../peer.ts";
import type { ReplicaStore } from "../replica-store.ts";
import { HostInstances } from "./host-instances.ts";

export interface SurveyRequest extends OfEpoch {
  readonly selections: readonly RangeSelection[];
  /** The bounds of the periods that get a checksum; see `ChecksumRequest`. */
  readonly boundsMs: readonly number[];
  readonly signal: AbortSignal;
}

export interface Survey {
  /** Changes whenever the member's store is opened, because it may have fewer samples afterwards. */
  readonly storeMark: string;
  /** The hosts that may have selected samples, each with the values of `instance` of these. */
  readonly hosts: readonly (readonly [hostId: string, instances: readonly string[]])[];
  /** For each host, the checksum of each period. */
  readonly checksums: BigUint64Array;
}

export interface SurveyPeer {
  /** The value is undefined if the member cannot take part in a divided query, for example because its survey is too large. */
  survey(request: SurveyRequest): Promise<PeerReply<Survey | undefined>>;
}

export type SurveyedStore = Pick<QueryShortcuts, "targets"> & Pick<ReplicaStore, "checksums">;

/** A survey has to fit into one message. */
const hostsPerMessageMax = 100_000;
/** The memory that the planning broker needs for each host of each survey. */
const surveyedHostBytes = 350;
/** A member lists no more targets than this for each host that its survey may have. */
const targetsPerHostMax = 2;

/** Returns the most hosts in a member's survey, so that the surveys of all members take at most a quarter of the memory for queries. */
export function surveyedHostsMax(queryBytesMax: number, members: number): number {
  return Math.min(hostsPerMessageMax, Math.floor(queryBytesMax / 4 / surveyedHostBytes / members));
}

/**
 * Returns the bounds of periods that cover the partitions of a range. Each is twice as long as the next, because copies mostly differ in
 * their newest samples. A year thus needs 14 checksums for each host.
 */
export function periodBounds({ startMs, endMs }: TimeRange): number[] {
  const firstMs = startMs - blockMs + 1;
  const boundsMs = [endMs + 1];
  for (let lengthMs = blockMs; boundsMs[0]! > firstMs; lengthMs *= 2)
    boundsMs.unshift(Math.max(firstMs, boundsMs[0]! - lengthMs));
  return boundsMs;
}

/** Surveys a store from its indexes. @returns undefined if it has none for these selections, or they have too many hosts */
export async function surveyStore(
  store: SurveyedStore,
  { selections, boundsMs, signal }: SurveyRequest,
  hostsMax: number,
): Promise<Omit<Survey, "storeMark"> | undefined> {
  const found = new HostInstances();
  const targetsMax = targetsPerHostMax * hostsMax;
  for (const selection of selections) {
    const targets = await store.targets({ ...selection, signal, isApproximate: true, targetsMax });
    if (targets === undefined) return undefined;
    for (const target of targets) found.addTarget(target.hostId, target);
    if (found.byHost.size > hostsMax) return undefined;
  }
  const checksums = await store.checksums({ hostIds: [...found.byHost.keys()], boundsMs, signal });
  return { hosts: [...found.byHost], checksums };
}
