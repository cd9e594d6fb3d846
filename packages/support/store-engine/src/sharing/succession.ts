/**
 * A process that opens a shared store again still knows its journals and segments. If the manifest has gone back meanwhile, or was
 * lost, it lists again those that exist, and records the loss of the others. It also repeats the deletes that were undone.
 */
import type { Loss } from "../database/damage.ts";
import type { Database } from "../database/database.ts";
import { maxInstantMs, space } from "../database/key.ts";
import { type KnownLosses, putLoss } from "../database/known-losses.ts";
import { jsonPayload } from "../database/record.ts";
import type { Deleter } from "../deletes/deleter.ts";
import type { HostCache } from "../hosts/host-cache.ts";
import { completeFromSegment } from "../hosts/host-completion.ts";
import { type HostWriterDeps, writeHosts } from "../hosts/host-writer.ts";
import { noInstants, widen } from "../journal/sequence-record.ts";
import { rangeOfSegment } from "../segments/format.ts";
import { putSegment, type Segment, type SegmentList, type SegmentRecord } from "../segments/segment-list.ts";
import type { DeleteHistory, PastDelete } from "./delete-history.ts";
import type { Follower } from "./follower.ts";
import { type JournalMark, sharedLoss } from "./journal-mark.ts";
import type { MemberState } from "./membership.ts";
import { type JournalRecord, journalKey, namedRecords, type Replaced } from "./shared-records.ts";
import type { Commit, LogCursor, SharedStorage } from "./shared-storage.ts";

/** What an opening leaves to the next one of its process. */
export interface Predecessor {
  readonly storeId: string;
  readonly memberId: string;
  readonly state: MemberState;
  /** The newest entry of the log that it knew. */
  readonly cursor: LogCursor;
  /** The marks of all unflushed journals, by name. */
  readonly journals: ReadonlyMap<string, JournalMark>;
  /** The acknowledged commits of its own journals, which their server may have lost. They are kept until those are flushed. */
  readonly commits: Map<string, readonly Commit[]>;
  readonly segments: readonly SegmentRecord[];
  /** What its newest segments were made from. */
  readonly replaced: readonly Replaced[];
  /** When the last delete that it knew was made. */
  readonly deletedMs: number;
}

export interface SuccessionDeps extends HostWriterDeps {
  readonly storage: SharedStorage;
  readonly database: Database;
  readonly segments: SegmentList;
  readonly cache: HostCache;
  readonly losses: KnownLosses;
  readonly deleter: Pick<Deleter, "deletedMs" | "repeat">;
  readonly history: DeleteHistory;
  readonly follower: Follower;
  readonly now: () => number;
  readonly noteUnreadable: (reason: string) => void;
  readonly exclusively: <T>(task: () => Promise<T>) => Promise<T>;
}

/** Whether the store lacks changes that a predecessor has seen. */
export async function hasGoneBack(
  storage: SharedStorage,
  storeId: string,
  former: Predecessor,
): Promise<boolean> {
  return storeId !== former.storeId || (await storage.entriesAfter(former.cursor)) === "lost";
}

/** Makes the store account for all that a predecessor knew. */
export async function succeed(deps: SuccessionDeps, former: Predecessor, isBehind: boolean): Promise<void> {
  const { database, follower, noteUnreadable, exclusively } = deps;
  const replaced = (): Promise<Map<string, Replaced>> =>
    namedRecords(database, space.replaced, noteUnreadable);
  // The adopter of a journal knows only the marks that its writer could still publish.
  const shortened = (all: ReadonlyMap<string, Replaced>): Loss[] =>
    [...former.journals]
      .filter(([name, mark]) => (all.get(name)?.journal?.lastSequence ?? Number.NaN) < mark.lastSequence)
      .map(([name, mark]) => lossOfJournal(name, mark));
  const ofJournals = (): Loss[] =>
    [...former.journals.keys()].flatMap((name) => follower.journals.get(name)?.loss ?? []);
  if (!isBehind && shortened(await replaced()).every(isEmpty)) return;
  await exclusively(async () => {
    const all = await replaced();
    const lost = isBehind ? await relist(deps, former, all) : [];
    await record(deps, [...shortened(all), ...ofJournals(), ...lost]);
  });
  for (const past of isBehind ? [...deps.history.deletes] : [])
    await deps.deleter.repeat({
      ...past,
      findCovered: async () => {
        const sourcesOf = sourcesIn(past, [...(await replaced()).values()]);
        await record(deps, [lossOfMixed(deps, past, sourcesOf)]);
        return (name) => sourcesOf(name).has("earlier");
      },
    });
}

/** Returns whether a segment was made from samples that came before a delete, after it, or both. */
type SourcesOf = (name: string) => ReadonlySet<"earlier" | "later">;

function sourcesIn({ covers }: PastDelete, replaced: readonly Replaced[]): SourcesOf {
  const sourcesOf: SourcesOf = (name) => {
    if (covers(name)) return new Set(["earlier"]);
    const { journal, segments = [] } = replaced.find(({ outputs }) => outputs.includes(name)) ?? {};
    if (journal !== undefined) return new Set([covers(journal.name) ? "earlier" : "later"]);
    return new Set(
      segments.length === 0 ? ["later"] : segments.flatMap(({ info }) => [...sourcesOf(info.name)]),
    );
  };
  return sourcesOf;
}

/** A process that never saw the delete may have merged both kinds before the others noticed. The repeat then hides later samples too. */
function lossOfMixed({ segments, now }: SuccessionDeps, past: PastDelete, sourcesOf: SourcesOf): Loss {
  const mixed = noInstants();
  for (const { info } of segments.all) {
    const { startMs, endMs } = rangeOfSegment(info);
    if (sourcesOf(info.name).size > 1) widen(mixed, { minMs: startMs, maxMs: Math.min(endMs, maxInstantMs) });
  }
  const cause = `the delete of ${new Date(past.deletedMs).toISOString()} was repeated after a failover, and may have removed later samples`;
  return sharedLoss(cause, mixed, now(), cause);
}

async function relist(
  deps: SuccessionDeps,
  former: Predecessor,
  replaced: ReadonlyMap<string, Replaced>,
): Promise<Loss[]> {
  const { storage, segments, batches, follower, deleter, cache, now } = deps;
  const known = new Set(
    [...segments.all, ...[...replaced.values()].flatMap((one) => one.segments)].map(({ info }) => info.name),
  );
  // A later delete has not hidden their samples (P9).
  const mayRelist = deleter.deletedMs <= former.deletedMs;
  const found: Segment[] = [];
  const lost = noInstants();
  const isKept = (name: string): boolean => {
    if (known.has(name)) return true;
    const sources = former.replaced.find(({ outputs }) => outputs.includes(name));
    if (sources?.journal === undefined)
      return sources?.segments.every(({ info }) => isKept(info.name)) ?? false;
    const { journal } = sources;
    const kept = follower.journals.get(journal.name) ?? replaced.get(journal.name)?.journal;
    return kept !== undefined && kept.lastSequence >= journal.lastSequence;
  };
  for (const record of former.segments.filter(({ name }) => !isKept(name))) {
    if (mayRelist && (await storage.hasBlob(record.name, record.bytes))) {
      await storage.relistBlob(record.name, record.bytes);
      found.push(segments.fromRecord(record));
    } else {
      const { startMs, endMs } = rangeOfSegment(record);
      widen(lost, { minMs: startMs, maxMs: Math.min(endMs, maxInstantMs) });
    }
  }
  const hostIds = new Set<string>();
  for (const segment of found) {
    for (const hostId of (await segment.readableDirectory())?.hosts.keys() ?? []) {
      await cache.load([hostId]);
      await completeFromSegment(deps, segment, hostId, now());
      hostIds.add(hostId);
    }
  }
  // After a crash in between, the next process that knows the segments repeats this.
  await writeHosts(deps, hostIds, true);
  const journals = [...former.journals].filter(
    ([name]) => !follower.journals.has(name) && !replaced.has(name),
  );
  segments.replace([], found);
  await batches.append((batch) => {
    for (const segment of found) putSegment(batch, segment);
    for (const [name, mark] of mayRelist ? journals : []) {
      const journal: JournalRecord = { createdMs: mark.wallMs, mark };
      batch.put(journalKey(name), jsonPayload(journal));
      follower.follow(name, journal);
    }
  });
  return [
    sharedLoss(`segments were lost with the manifest of the store ${former.storeId}`, lost, now()),
    ...(mayRelist ? [] : journals.map(([name, mark]) => lossOfJournal(name, mark))),
  ];
}

async function record({ losses, batches }: SuccessionDeps, found: readonly Loss[]): Promise<void> {
  const added = found.filter((loss) => !isEmpty(loss) && !losses.has(loss));
  await batches.append((batch) => {
    for (const loss of added) putLoss(batch, loss);
  });
  for (const loss of added) losses.follow(loss.firstSequence, loss);
}

function lossOfJournal(name: string, { all, wallMs }: JournalMark): Loss {
  return sharedLoss(`records of the journal ${name} are lost`, all, wallMs);
}

function isEmpty({ startMs, endMs }: Loss): boolean {
  return startMs > endMs;
}
