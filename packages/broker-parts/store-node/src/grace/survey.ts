import { blockMs, type HostEntry, type Partition } from "@mon/store";
import type { Inventory, PartitionLister, StatsReporter, UsageReader } from "@mon/store/internal";
import { dataRetentionOf, hostRetentionOf, type RetentionPolicy, retentionsOf } from "./policy.ts";

/** What a survey reads of a store. */
export type SurveyedStore = PartitionLister & Inventory & StatsReporter & UsageReader;

/** How old the data in a store is. */
export interface Survey {
  /** The first partitions that the store lists. The embedded store sorts its partitions by time, and Redis sorts them by host. */
  readonly partitions: readonly Partition[];
  /** Whether the store has no other partitions. */
  readonly isComplete: boolean;
  /** The first hosts; empty unless they were asked for. */
  readonly hosts: readonly Pick<HostEntry, "hostId" | "lastSeenMs">[];
  readonly bytes: number;
  readonly atMs: number;
}

/** What a shorter retention deletes of the data that is stored now. */
export interface Loss {
  /** From 0 to 1. */
  readonly share: number;
  readonly bytes: number;
  /** Hosts that are forgotten earlier than before, among those of the survey. */
  readonly hosts: number;
  /** The series that lose samples; absent if they were not counted. */
  readonly series?: number;
}

/** These bound a survey to about a second, however large the store is. */
const partitionsMax = 20_000;
const hostsMax = 10_000;
/**
 * How far data may be past its retention without implying a change. Deletion works on whole blocks, periodically, and pauses
 * during a restart.
 */
const overdueMsMax = 3 * blockMs;

/** @throws {StoreError} when the store cannot be read */
export async function surveyOf(store: SurveyedStore, withHosts: boolean, atMs: number): Promise<Survey> {
  const partitions: Partition[] = [];
  for await (const partition of store.partitions()) if (partitions.push(partition) >= partitionsMax) break;
  const hosts = withHosts ? await store.hosts({ limit: hostsMax }) : [];
  const { bytes } = await store.stats();
  return {
    partitions,
    isComplete: partitions.length < partitionsMax,
    // A host that has only metadata has no age.
    hosts: hosts.flatMap(({ hostId, lastSeenMs }) => (lastSeenMs > 0 ? { hostId, lastSeenMs } : [])),
    bytes,
    atMs,
  };
}

/**
 * Infers the earlier retention of a store without a record from data that `policy` would have deleted by `sinceMs`.
 *
 * @returns a policy that keeps that data for `graceMs` more, or undefined when there is no such data
 */
export function inferredPolicy(
  { partitions, hosts }: Survey,
  policy: RetentionPolicy,
  { sinceMs, graceMs }: { readonly sinceMs: number; readonly graceMs: number },
): RetentionPolicy | undefined {
  const keeping = (ages: readonly (readonly [ageMs: number, keptMs: number])[]): number => {
    const overdue = ages.filter(([ageMs, keptMs]) => ageMs > keptMs + overdueMsMax);
    const oldestMs = overdue.reduce((oldest, [ageMs]) => Math.max(oldest, ageMs), 0);
    return oldestMs === 0 ? 0 : Math.ceil((oldestMs + graceMs) / blockMs) * blockMs;
  };
  const retentionMs = keeping(
    [...oldestBlocksOf(partitions)].map(([hostId, startMs]) => [
      sinceMs - startMs,
      Math.min(...retentionsOf(policy, hostId)),
    ]),
  );
  const hostRetentionMs = keeping(
    hosts.map(({ hostId, lastSeenMs }) => [sinceMs - lastSeenMs, knownMsOf([policy], hostId)]),
  );
  return retentionMs + hostRetentionMs === 0 ? undefined : { retentionMs, hostRetentionMs, rules: [] };
}

/** Estimates what is deleted at `atMs` when `ending` ends and the policies `staying` remain. All partitions count as equally large. */
export function lossOf(
  survey: Survey,
  ending: RetentionPolicy,
  staying: readonly RetentionPolicy[],
  atMs: number,
): Loss {
  const oldestBlocks = oldestBlocksOf(survey.partitions);
  const deletedRanges = new Map(
    [...oldestBlocks.keys()].map((hostId) => {
      const keptMs = Math.max(...staying.map((policy) => dataRetentionOf(policy, hostId)));
      return [hostId, { fromMs: atMs - dataRetentionOf(ending, hostId), toMs: atMs - keptMs }];
    }),
  );
  // Of a large store only the oldest block of some hosts is known. These are assumed to have reported ever since.
  const spans = survey.isComplete
    ? survey.partitions.map(
        ({ hostId, blockStartMs }) => [hostId, blockStartMs, blockStartMs + blockMs] as const,
      )
    : [...oldestBlocks].map(([hostId, startMs]) => [hostId, startMs, survey.atMs] as const);
  let storedMs = 0;
  let deletedMs = 0;
  for (const [hostId, startMs, endMs] of spans) {
    const { fromMs, toMs } = deletedRanges.get(hostId)!;
    storedMs += endMs - startMs;
    deletedMs += Math.max(0, Math.min(endMs, toMs) - Math.max(startMs, fromMs));
  }
  const share = deletedMs === 0 ? 0 : deletedMs / storedMs;
  // A host that still reports will keep doing so, so its age does not grow until `atMs`.
  const forgotten = survey.hosts.filter(({ hostId, lastSeenMs }) => {
    const ageMs = (survey.atMs - lastSeenMs > blockMs ? atMs : survey.atMs) - lastSeenMs;
    return ageMs > knownMsOf(staying, hostId) && ageMs <= knownMsOf([ending], hostId);
  });
  return { share, bytes: Math.round(share * survey.bytes), hosts: forgotten.length };
}

function knownMsOf(policies: readonly RetentionPolicy[], hostId: string): number {
  return Math.max(
    ...policies.flatMap((each) => [dataRetentionOf(each, hostId), hostRetentionOf(each, hostId)]),
  );
}

/** Returns the start of each host's oldest block. */
export function oldestBlocksOf(partitions: readonly Partition[]): Map<string, number> {
  const oldest = new Map<string, number>();
  for (const { hostId, blockStartMs } of partitions)
    oldest.set(hostId, Math.min(blockStartMs, oldest.get(hostId) ?? blockStartMs));
  return oldest;
}
