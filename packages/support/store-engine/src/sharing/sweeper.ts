import { StoreError } from "@mon/store";
import { Catalogue } from "@mon/store/internal";
import type { BatchLog } from "../database/batch-log.ts";
import type { Database } from "../database/database.ts";
import { space } from "../database/key.ts";
import type { BufferPool } from "../journal/buffer-pool.ts";
import type { MergeInput } from "../merge/merge-segments.ts";
import type { Merger } from "../merge/merger.ts";
import type { SegmentInfo } from "../segments/format.ts";
import { unreadableFile } from "../segments/segment-file.ts";
import { deleteSegment, putSegment, type Segment, type SegmentList } from "../segments/segment-list.ts";
import { FollowedJournal } from "./followed-journal.ts";
import type { Session } from "./session.ts";
import { namedRecords, putReplaced, type Replaced, replacedKey } from "./shared-records.ts";
import type { SharedStorage } from "./shared-storage.ts";

export interface SweeperDeps {
  readonly storage: SharedStorage;
  readonly session: Session;
  readonly database: Database;
  readonly batches: BatchLog;
  readonly segments: SegmentList;
  readonly merger: Merger;
  readonly buffers: BufferPool;
  readonly now: () => number;
  readonly noteUnreadable: (reason: string) => void;
  readonly onChange: () => void;
  readonly signal: AbortSignal;
}

/** A blob that no record names is left over from an interrupted job once it is this many times as old as replaced ones get. */
const unlistedKeptTimes = 5;
/** The listed segments whose blobs one call of `check` looks for. */
const checkedMax = 16;

/**
 * Deletes the journals and segments that were replaced. They are on other servers than what has replaced them, so a failover can
 * lose the new data after the old has gone. They are therefore kept for a while, and until their outputs are seen to exist. An output
 * that is lost by then is made again.
 */
export class Sweeper {
  readonly #deps: SweeperDeps;
  #nextChecked = 0;

  constructor(deps: SweeperDeps) {
    this.#deps = deps;
  }

  /** Looks for the blobs of the next few segments, so that a loss shows before a query reads them. */
  async check(): Promise<void> {
    const { all } = this.#deps.segments;
    if (this.#nextChecked >= all.length) this.#nextChecked = 0;
    const some = all.slice(this.#nextChecked, this.#nextChecked + checkedMax);
    this.#nextChecked += checkedMax;
    for (const segment of some) await this.#isSound(segment).catch(skipUnavailable);
  }

  /** The contents must be up to date. */
  async sweep(): Promise<void> {
    const { session, batches, segments, signal } = this.#deps;
    const { others } = await session.membership.beat();
    const pinned = new Set([segments.stillRead, ...Array.from(others.values(), (one) => one.pinned)].flat());
    const names = await segments.blobs.list();
    const swept: Replaced[] = [];
    const all = await this.#replaced();
    for (const replaced of all) {
      signal.throwIfAborted();
      if (await this.#remove(replaced, all, pinned).catch(skipUnavailable)) swept.push(replaced);
    }
    if (swept.length > 0) {
      await session.locked(() =>
        batches.append((batch) => {
          for (const replaced of swept) batch.delete(replacedKey(replaced));
        }),
      );
    }
    const gone = new Set(swept.flatMap((replaced) => replaced.segments.map(({ info }) => info.name)));
    await this.#removeUnlisted(names.filter((name) => !gone.has(name)));
  }

  /** @returns whether its time has come */
  async #remove(replaced: Replaced, all: readonly Replaced[], pinned: ReadonlySet<string>): Promise<boolean> {
    const { storage, segments, now } = this.#deps;
    if (!(await this.#secureOutputs(replaced, all))) return false;
    if (Math.abs(now() - replaced.sinceMs) < storage.times.keptMs) return false;
    if (replaced.segments.some(({ info }) => pinned.has(info.name))) return false;
    // An output that was merged since may be needed to make the result of that merge again.
    for (const { info } of all.flatMap((other) => other.segments))
      if (replaced.outputs.includes(info.name) && !(await storage.hasBlob(info.name, info.bytes)))
        return false;
    if (replaced.journal !== undefined) await storage.removeJournal(replaced.journal.name);
    for (const { info } of replaced.segments) await segments.blobs.remove(info.name);
    return true;
  }

  /** Reads the records, and then the log, so that the list of segments has all their outputs. */
  async #replaced(): Promise<Replaced[]> {
    const { session, database, noteUnreadable } = this.#deps;
    const all = await namedRecords<Replaced>(database, space.replaced, noteUnreadable);
    await session.catchUp();
    return [...all.values()];
  }

  /** Makes the lost outputs again, where that is possible. @returns false if the record has changed */
  async #secureOutputs(replaced: Replaced, all: readonly Replaced[]): Promise<boolean> {
    for (const segment of this.#deps.segments.all.filter(({ info }) => replaced.outputs.includes(info.name)))
      if (!(await this.#isSound(segment)) && (await this.#repair(replaced, all, segment))) return false;
    return true;
  }

  async #isSound(segment: Segment): Promise<boolean> {
    const { storage, session, segments, onChange } = this.#deps;
    const { name, bytes } = segment.info;
    if (segment.isDamaged) return false;
    if (await storage.hasBlob(name, bytes)) return true;
    // Another process may have replaced it long ago.
    await session.catchUp();
    if (!segments.all.includes(segment)) return true;
    segment.noteDamage(unreadableFile(name).message);
    onChange();
    return false;
  }

  /** Replaces a segment by a new one from the same sources, with all that was hidden in it since. @returns whether it could */
  async #repair(replaced: Replaced, all: readonly Replaced[], lost: Segment): Promise<boolean> {
    const { session, batches, segments, merger, now, onChange } = this.#deps;
    const info = await this.#rebuild(all, lost.info);
    if (info === undefined) return false;
    await session.locked(async () => {
      if (!segments.all.includes(lost)) return await merger.removeUnlisted([info]);
      await session.assertStored([info]);
      const segment = segments.create(info, lost.info.lastWriteMs!);
      segment.trimmedMs = lost.trimmedMs;
      segment.tombstones = lost.tombstones;
      for (const [hostId, hours] of lost.removed) segment.remove(hostId, hours);
      segments.replace([lost], [segment]);
      onChange();
      await batches.append((batch) => {
        putSegment(batch, segment);
        deleteSegment(batch, lost);
        session.keepReplaced(batch, [lost], []);
        const outputs = replaced.outputs.map((name) => (name === lost.info.name ? info.name : name));
        putReplaced(batch, { ...replaced, sinceMs: now(), outputs });
      });
    });
    return true;
  }

  /** Writes a segment again, without listing it. @returns undefined if its sources are lost too */
  async #rebuild(all: readonly Replaced[], lost: SegmentInfo): Promise<SegmentInfo | undefined> {
    const sources = all.find(({ outputs }) => outputs.includes(lost.name));
    if (sources === undefined) return undefined;
    const infos = await (sources.journal === undefined
      ? this.#mergeAgain(all, sources.segments, lost)
      : this.#flushAgain(sources.journal, lost));
    const info = infos.find(({ startHour }) => startHour === lost.startHour);
    await this.#deps.merger.removeUnlisted(infos.filter((other) => other !== info));
    return info;
  }

  /** A merge often follows a flush at once, so the same failover may have taken one of its inputs. */
  async #mergeAgain(
    all: readonly Replaced[],
    sources: Replaced["segments"],
    lost: SegmentInfo,
  ): Promise<readonly SegmentInfo[]> {
    const { storage, merger } = this.#deps;
    const inputs: MergeInput[] = [];
    const rebuilt: SegmentInfo[] = [];
    try {
      for (const { info: old, trimmedMs = Number.NEGATIVE_INFINITY, removed, deletions } of sources) {
        const info = (await storage.hasBlob(old.name, old.bytes)) ? old : await this.#rebuild(all, old);
        if (info === undefined) return [];
        if (info !== old) rebuilt.push(info);
        inputs.push({ info, hidden: { trimmedMs, removed: new Map(removed) }, deletions });
      }
      return await merger.buildMerged(inputs, lost.level);
    } finally {
      await merger.removeUnlisted(rebuilt);
    }
  }

  async #flushAgain(
    journal: NonNullable<Replaced["journal"]>,
    lost: SegmentInfo,
  ): Promise<readonly SegmentInfo[]> {
    const { merger, buffers } = this.#deps;
    const source = new FollowedJournal(this.#deps, journal.name, 0, {
      catalogue: new Catalogue(),
      admit: async (_generation, _hostIds, add) => void add(),
    });
    await source.read();
    const { generation } = source;
    if (generation === undefined) return [];
    const isWhole = source.lastSequence === journal.lastSequence && !source.hasGaps;
    const infos = isWhole ? await merger.build(generation, lost.hours) : [];
    buffers.give(generation.buffers);
    return infos;
  }

  async #removeUnlisted(names: readonly string[]): Promise<void> {
    const { storage, session, segments, now } = this.#deps;
    const unlisted = async (some: readonly string[]): Promise<string[]> => {
      const replaced = (await this.#replaced()).flatMap((one) => one.segments);
      const known = new Set([...segments.all, ...replaced].map(({ info }) => info.name));
      return some.filter((name) => !known.has(name));
    };
    // A flush may take a while, whatever the delay for replaced blobs is.
    const ageMsMin = Math.max(unlistedKeptTimes * storage.times.keptMs, 600_000);
    const old: string[] = [];
    for (const name of await unlisted(names)) {
      const stat = await segments.blobs.stat(name).catch(() => undefined);
      if (stat !== undefined && now() - stat.modifiedMs >= ageMsMin) old.push(name);
    }
    if (old.length === 0) return;
    await session.locked(async () => {
      const { others } = session.membership.roster;
      if (session.isMerging || [...others.values()].some(({ isMerging }) => isMerging)) return;
      for (const name of await unlisted(old)) await segments.blobs.remove(name).catch(skipUnavailable);
    });
  }
}

/** A server that is down must not hold up the work on the others. The next round tries again. */
function skipUnavailable(error: unknown): undefined {
  if (!(error instanceof StoreError && error.code === "STORE_UNAVAILABLE")) throw error;
  return undefined;
}
