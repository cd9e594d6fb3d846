import { setImmediate as nextTurn } from "node:timers/promises";
import type { Fragment, StoreError } from "@mon/store";
import type { SampleSlots } from "@mon/store/internal";
import type { Loss } from "../database/damage.ts";
import { hostOfKey, numberOfKey, space } from "../database/key.ts";
import type { KnownLosses } from "../database/known-losses.ts";
import type { DeleteRecord } from "../deletes/delete-record.ts";
import type { Deleter } from "../deletes/deleter.ts";
import { pagesOf } from "../deletes/update-hosts.ts";
import type { Trimmer } from "../expiry/trimmer.ts";
import type { Generation } from "../head/generation.ts";
import type { Head } from "../head/head.ts";
import { observeWritten } from "../head/recovered-generation.ts";
import type { BufferPool } from "../journal/buffer-pool.ts";
import type { TrimRecord } from "../retirement/trim-record.ts";
import type { RemovalRecord, SegmentList, SegmentRecord } from "../segments/segment-list.ts";
import type { WriteTimes } from "../write/write-times.ts";
import type { Writer } from "../write/writer.ts";
import { hostOf } from "../write/writer-host.ts";
import { FollowedJournal, type JournalListener } from "./followed-journal.ts";
import { type HostReloadDeps, reloadHosts } from "./host-reload.ts";
import { journalName, writerOf } from "./journal-mark.ts";
import { Rounds } from "./rounds.ts";
import type { Change, JournalPositions, SharedLog } from "./shared-log.ts";
import type { JournalRecord, Replaced } from "./shared-records.ts";
import type { Commit, SharedStorage } from "./shared-storage.ts";

export interface FollowerDeps extends Omit<HostReloadDeps, "generations" | "observe"> {
  readonly storage: SharedStorage;
  readonly memberId: string;
  readonly log: SharedLog;
  readonly head: Head;
  readonly buffers: BufferPool;
  readonly segments: SegmentList;
  readonly losses: KnownLosses;
  readonly writer: Pick<Writer, "pauseOf">;
  readonly writeTimes: WriteTimes;
  readonly deleter: Pick<Deleter, "follow">;
  readonly trimmer: Pick<Trimmer, "trimmedMs">;
  readonly now: () => number;
  readonly isLocked: () => boolean;
  readonly noteUnreadable: (reason: string) => void;
  /** Is told of the samples that others have written; without them, anything may have changed. */
  readonly onChange: (samples?: readonly Pick<Fragment, "timestampMs">[]) => void;
  /** Ends the use of the store, and returns the error to throw. */
  readonly fail: (cause: "refused" | "dropped") => StoreError;
}

/** The bytes of journals that are replayed between two turns of the event loop. */
const bytesPerTurn = 256 * 1024;
/** A host's record may be newer than the last change that was read, so the log is read again after a reload, up to this often. */
const passesMax = 4;

/**
 * Keeps the contents of a process up to date with the others of a shared store. It adds every entry of their journals to the head and
 * the catalogue, and applies their changes of records in order.
 */
export class Follower {
  /** The journals of other members, present or former, that are not flushed. */
  readonly journals: Map<string, FollowedJournal> = new Map();
  /** The commits of this process's earlier journals. Each is removed when its journal is dropped. */
  readonly #remembered: Map<string, readonly Commit[]>;
  readonly #deps: FollowerDeps;
  readonly #rounds = new Rounds(() => this.#round());
  /** The hosts that have to be reloaded. */
  readonly #outdated = new Map<string, JournalPositions>();
  readonly #listener: JournalListener;
  #replayedBytes = 0;

  constructor(
    deps: FollowerDeps,
    journals: ReadonlyMap<string, JournalRecord>,
    remembered: Map<string, readonly Commit[]>,
  ) {
    this.#deps = deps;
    this.#remembered = remembered;
    this.#listener = {
      catalogue: deps.catalogue,
      admit: (...record) => this.#admit(...record),
      observe: (fragment) => {
        hostOf(deps.hosts, fragment.hostId).change(deps.now());
        return this.#observe(fragment);
      },
    };
    for (const [name, record] of journals) this.follow(name, record);
  }

  /** Applies all that the others have committed before the call. */
  catchUp(): Promise<void> {
    return this.#rounds.run();
  }

  idle(): Promise<void> {
    return this.#rounds.idle();
  }

  /** The losses in journals that no process has adopted yet. */
  get losses(): Loss[] {
    return [...this.journals.values()].flatMap(({ loss }) => loss ?? []);
  }

  /** Returns how far the catalogue has the journals. */
  positions(): JournalPositions {
    return Object.fromEntries(
      Array.from(this.#generations(), ([name, { tail }]) => [name, tail?.position ?? 0]),
    );
  }

  #generations(): Map<string, Generation> {
    const { head, memberId } = this.#deps;
    const all = new Map(head.generations.map((one) => [journalName(memberId, one), one]));
    for (const { name, generation } of this.journals.values()) if (generation) all.set(name, generation);
    return all;
  }

  follow(name: string, { createdMs, mark }: JournalRecord): FollowedJournal {
    const journal =
      this.journals.get(name) ?? new FollowedJournal(this.#deps, name, createdMs, this.#listener);
    if (!this.journals.has(name)) journal.remember(this.#remembered.get(name) ?? []);
    this.journals.set(name, journal);
    if (mark !== undefined) journal.noteMark(mark);
    return journal;
  }

  /** Drops a journal whose samples are in the list of segments. */
  drop({ name, generation }: FollowedJournal): void {
    const { head, buffers } = this.#deps;
    this.journals.delete(name);
    this.#remembered.delete(name);
    if (generation === undefined) return;
    head.followed.delete(generation);
    generation.whenUnread(() => buffers.give(generation.buffers));
  }

  async #round(): Promise<void> {
    const { log } = this.#deps;
    // The known journals are read while the log is, which saves a round trip.
    const reads = new Map(Array.from(this.journals.values(), (journal) => [journal, this.#read(journal)]));
    try {
      for (let pass = 0; pass < passesMax; pass++) {
        await log.read((change) => this.#apply(change, reads));
        for (const journal of this.journals.values())
          if (!reads.has(journal)) reads.set(journal, this.#read(journal));
        for (const journal of [...this.journals.values()]) await reads.get(journal);
        if (this.#outdated.size === 0) break;
        await this.#reload();
      }
    } finally {
      await Promise.allSettled(reads.values());
    }
  }

  #read(journal: FollowedJournal): Promise<void> {
    const read = journal.read().then(() => {
      if (journal.loss !== undefined) this.#deps.onChange();
    });
    // The round awaits it later, unless the journal has been flushed.
    read.catch(() => {});
    return read;
  }

  async #admit(generation: Generation, hostIdsOf: () => string[], add: () => number): Promise<void> {
    const { catalogue, cache, writer, head, writeTimes, now, onChange } = this.#deps;
    if (this.#replayedBytes >= bytesPerTurn) {
      this.#replayedBytes = 0;
      await nextTurn();
    }
    while (catalogue.evicted.size > 0 || writer.pauseOf() !== undefined) {
      const hostIds = hostIdsOf();
      const paused = writer.pauseOf(hostIds);
      if (paused === undefined && !hostIds.some((hostId) => catalogue.evicted.has(hostId))) break;
      await (paused ?? cache.load(hostIds));
    }
    const { bytes } = generation;
    const samples: Pick<Fragment, "timestampMs">[] = [];
    for (let entry = add(); entry < generation.count; entry++)
      for (const timestampMs of Array.from(generation.timestampsOf(entry))) samples.push({ timestampMs });
    this.#replayedBytes += generation.bytes - bytes;
    if (samples.length === 0) return;
    head.followed.add(generation);
    writeTimes.note(samples, now());
    onChange(samples);
  }

  #observe(fragment: Fragment): SampleSlots | undefined {
    return observeWritten(this.#deps.catalogue, fragment, this.#deps.noteUnreadable);
  }

  async #apply(change: Change, reads: ReadonlyMap<FollowedJournal, Promise<void>>): Promise<void> {
    const { segments, losses, deleter, trimmer, isLocked, onChange, fail } = this.#deps;
    if (change.isBatch && isLocked()) throw fail("refused");
    const listed = new Map<string, SegmentRecord | undefined>();
    const removals: RemovalRecord[] = [];
    const flushed: FollowedJournal[] = [];
    let deletes: DeleteRecord | undefined;
    // The payloads have the types of their spaces.
    for (const [text, payload] of change.records) {
      const key = Buffer.from(text, "latin1");
      const name = hostOfKey(key);
      if (key[0] === space.segment) listed.set(name, (payload ?? undefined) as SegmentRecord | undefined);
      else if (key[0] === space.journalDamage) {
        losses.follow(numberOfKey(key)!, (payload ?? undefined) as Loss | undefined);
      } else if (payload === null) continue;
      else if (key[0] === space.removal) removals.push(payload as RemovalRecord);
      else if (key[0] === space.journal && writerOf(name) === this.#deps.memberId) throw fail("refused");
      else if (key[0] === space.journal) this.follow(name, payload as JournalRecord);
      else if (key[0] === space.deletes) deletes = payload as DeleteRecord;
      else if (key[0] === space.trimmed) trimmer.trimmedMs = (payload as TrimRecord).trimmedMs;
      else if (key[0] === space.metadata)
        await this.#describe(name, payload as Record<string, string>, change);
      else if (key[0] === space.replaced && change.records.some(([other]) => other === `w${name}`))
        flushed.push(await this.#finish((payload as Replaced).journal!, reads));
    }
    segments.follow(listed, removals);
    // A delete counts as known only together with its tombstones.
    if (deletes !== undefined) deleter.follow(deletes);
    if (change.affectsReads) onChange();
    for (const journal of flushed) this.drop(journal);
    for (const hostId of change.hostIds) this.#outdated.set(hostId, change.covered);
  }

  /** Reads the rest of a flushed journal. The catalogue needs it, although the segments have its samples. */
  async #finish(
    { name, lastSequence }: NonNullable<Replaced["journal"]>,
    reads: ReadonlyMap<FollowedJournal, Promise<void>>,
  ): Promise<FollowedJournal> {
    const { memberId, now, fail } = this.#deps;
    if (writerOf(name) === memberId) throw fail("refused");
    // A journal is unknown if it was flushed while the store was opened.
    const journal = this.follow(name, { createdMs: now() });
    await reads.get(journal)?.catch(() => {});
    if (journal.lastSequence < lastSequence) await journal.read();
    const isEmpty = lastSequence === 0 && !journal.generation?.count;
    if (!isEmpty && (journal.lastSequence !== lastSequence || journal.hasGaps)) throw fail("dropped");
    return journal;
  }

  async #describe(hostId: string, metadata: Record<string, string>, { records }: Change): Promise<void> {
    const { catalogue, cache } = this.#deps;
    const describedMs = records.findLast(([key]) => key === `h${hostId}`)![1] as number;
    await cache.settled([hostId]);
    const host = catalogue.host(hostId);
    if (host === undefined) return catalogue.evicted.describe(hostId, describedMs);
    host.metadata = metadata;
    host.describedMs = describedMs;
  }

  async #reload(): Promise<void> {
    const deps = {
      ...this.#deps,
      generations: () => this.#generations(),
      observe: (fragment: Fragment) => void this.#observe(fragment),
    };
    for (const page of pagesOf(deps.catalogue, [...this.#outdated.keys()])) {
      await reloadHosts(deps, new Map(page.map((hostId) => [hostId, this.#outdated.get(hostId)!])));
      for (const hostId of page) this.#outdated.delete(hostId);
    }
  }
}
