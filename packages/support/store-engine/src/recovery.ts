import { SequentialMap } from "@mon/base/internal";
import { StoreError } from "@mon/store";
import { allTime, Catalogue, RetiredSeries, type StoreLimits } from "@mon/store/internal";
import type { Blobs } from "./blobs/blobs.ts";
import { allChunks } from "./chunks/chunk-key.ts";
import { scanChunks } from "./chunks/stored-chunk.ts";
import type { BatchPosition } from "./database/batch-log.ts";
import type { Loss } from "./database/damage.ts";
import type { Database } from "./database/database.ts";
import { endOfSpace, hostOfKey, maxInstantMs, singleKey, space } from "./database/key.ts";
import { type Position, positionKey, positionOf, startPosition } from "./database/position.ts";
import { jsonOfPayload, unseal } from "./database/record.ts";
import { decodeVersion, newVersion, type Version, versionKey } from "./database/version.ts";
import type { DeleteRecord } from "./deletes/delete-record.ts";
import type { Generation } from "./head/generation.ts";
import { hostIdsIn, observeWritten, recoverGeneration } from "./head/recovered-generation.ts";
import { completeFromSegment } from "./hosts/host-completion.ts";
import { noteLastValues, outlineOf } from "./hosts/host-record.ts";
import { StoredHosts } from "./hosts/stored-hosts.ts";
import type { BufferPool } from "./journal/buffer-pool.ts";
import { type HighWater, readHighWater } from "./journal/high-water.ts";
import type { JournalPosition } from "./journal/journal.ts";
import { type JournalScan, scanJournal } from "./journal/journal-scan.ts";
import type { Journals } from "./journal/journals.ts";
import { noInstants, widen } from "./journal/sequence-record.ts";
import { scanSequences } from "./journal/sequence-scan.ts";
import { isWorthRetiring, type RetirementPolicy } from "./retirement/retirer.ts";
import type { TrimRecord } from "./retirement/trim-record.ts";
import { SegmentList } from "./segments/segment-list.ts";
import { sharedLoss } from "./sharing/journal-mark.ts";
import { type JournalRecord, namedRecords } from "./sharing/shared-records.ts";
import { hostOf, type WriterHost } from "./write/writer-host.ts";

/** The state that recovery has read from a directory. */
export interface Recovered {
  readonly version: Version;
  /** Whether the version is yet to be written. */
  readonly isNew: boolean;
  readonly batches: BatchPosition;
  readonly journal: JournalPosition;
  readonly lastOrdinal: number;
  readonly highWater: HighWater;
  /** All records of the journal up to this sequence are flushed. */
  readonly flushedSequence: number;
  /** The unflushed generations of the journal, in order of sequence. */
  readonly generations: readonly Generation[];
  /** Whether records can be added to the last of them. */
  readonly canContinue: boolean;
  /** The wall-clock time of the last record in those generations; 0 if there is none. */
  readonly lastWriteMs: number;
  readonly segments: SegmentList;
  /** The unflushed journals of a shared store, by name. */
  readonly sharedJournals: ReadonlyMap<string, JournalRecord>;
  readonly deletes: DeleteRecord;
  /** The cutoff of the last trim. */
  readonly trimmedMs: number;
  /** The hosts whose records have enough series to retire, such as those of earlier releases. */
  readonly retirableHostIds: readonly string[];
  readonly hosts: SequentialMap<WriterHost>;
  readonly catalogue: Catalogue;
  /** The losses that were already recorded, and those that this recovery has found. */
  readonly onRecord: readonly Loss[];
  readonly found: readonly Loss[];
  /** Descriptions of other unreadable data. */
  readonly unreadable: readonly string[];
}

export interface RecoveryDeps {
  readonly database: Database;
  readonly files: Journals;
  readonly blobs: Blobs;
  readonly location: string;
  readonly buffers: BufferPool;
  readonly nowMs: number;
  readonly limits: StoreLimits;
  readonly retirement: RetirementPolicy;
  readonly cacheBytes: number;
  readonly isShared: boolean;
  /** When reopening after a journal failure: the sequence of the last record that was acknowledged. */
  readonly acknowledged: number | undefined;
}

/** Hosts that are read back at once. */
const hostsAtOnce = 256;
/** The maximum number of stored messages about unreadable data. */
const unreadableMax = 100;

/**
 * Recovers the state of a directory. It checks that no LevelDB batch and no journal record is missing, loads the hosts of the
 * journal as of the last flush, and replays the rest of the journal. Of other hosts, it loads only an outline. If LevelDB is
 * damaged, it loads all hosts and completes the catalogue from all chunks and segments.
 *
 * @throws {StoreError} STORE_VERSION_UNKNOWN, STORE_UNAVAILABLE
 */
export async function recover(deps: RecoveryDeps): Promise<Recovered> {
  const recovery = new Recovery(deps);
  return recovery.run();
}

class Recovery {
  readonly #deps: RecoveryDeps;
  readonly #database: Database;
  readonly #catalogue: Catalogue;
  readonly #hosts = new SequentialMap<WriterHost>();
  readonly #unreadable: string[] = [];
  readonly #retirableHostIds: string[] = [];
  /** The timestamps of fragments whose series were defined in a lost record. */
  readonly #undefinedMs = noInstants();

  constructor(deps: RecoveryDeps) {
    this.#deps = deps;
    this.#database = deps.database;
    this.#catalogue = new Catalogue(deps.limits);
    for (const reason of deps.database.unreadable) this.#noteUnreadable(reason);
  }

  async run(): Promise<Recovered> {
    const { nowMs, files, acknowledged, isShared } = this.#deps;
    const { version, isNew } = await this.#version();
    const position = await this.#position();
    const lostBatches = await this.#losses(space.damage);
    const lostRecords = await this.#losses(space.journalDamage);
    const highWater = await readHighWater(files.marks);
    const sequences = await scanSequences(this.#database, {
      baseline: position.baseline,
      onRecord: lostBatches,
      highWater: highWater.level,
      nowMs,
    });
    const journal = await scanJournal(files, {
      flushed: position.settled,
      onRecord: lostRecords,
      highWater: highWater.journal,
      acknowledged,
    });
    // A shared store has its version from the start, and cannot tell unlisted blobs from replaced ones.
    let areListsDamaged = isShared && isNew;
    const onListDamage = (reason: string): void => {
      areListsDamaged = isShared;
      this.#noteUnreadable(reason);
    };
    const sharedJournals = isShared
      ? await namedRecords<JournalRecord>(this.#database, space.journal, onListDamage)
      : new Map();
    const segments = await SegmentList.load(this.#deps, this.#deps.cacheBytes, nowMs, onListDamage);
    const listLoss = sharedLoss(
      "records of the manifest are lost",
      { minMs: -maxInstantMs, maxMs: Math.ceil(nowMs) },
      nowMs,
    );
    const isListLossNew =
      areListsDamaged && !lostRecords.some((loss) => loss.firstSequence === listLoss.firstSequence);
    let deletes: DeleteRecord = {};
    for await (const [, payload] of this.#records(space.deletes, "deletes")) deletes = jsonOfPayload(payload);
    let trimmedMs = allTime.startMs;
    for await (const [, payload] of this.#records(space.trimmed, "the last trim"))
      ({ trimmedMs } = jsonOfPayload<TrimRecord>(payload));
    const writtenHostIds = new Set(journal.files.flatMap(hostIdsIn));
    await this.#load(writtenHostIds);
    await this.#readBack([...writtenHostIds]);
    const isWhole =
      sequences.found.length === 0 && this.#unreadable.length === 0 && !this.#database.tableLosses.areNew;
    if (!isWhole) {
      await this.#readBack(this.#catalogue.evicted.ids());
      await this.#completeFromChunks();
      await segments.adoptUnlisted(nowMs);
      await this.#completeFromSegments(segments);
    }
    const generations = this.#replay(journal);
    if (highWater.isDamaged) this.#noteUnreadable("HIGHWATER does not pass its checksum");
    return {
      version,
      isNew,
      batches: sequences.position,
      journal: journal.position,
      lastOrdinal: journal.lastOrdinal,
      highWater,
      flushedSequence: position.settled,
      generations,
      canContinue: journal.files.at(-1)?.file.canContinue ?? false,
      lastWriteMs: journal.lastWriteMs,
      segments,
      sharedJournals,
      deletes,
      trimmedMs,
      retirableHostIds: this.#retirableHostIds,
      hosts: this.#hosts,
      catalogue: this.#catalogue,
      onRecord: [...lostBatches, ...lostRecords],
      found: [
        ...sequences.found,
        ...(isListLossNew ? [listLoss] : []),
        ...journal.found.map((loss) => ({
          ...loss,
          startMs: Math.min(loss.startMs, this.#undefinedMs.minMs),
          endMs: Math.max(loss.endMs, this.#undefinedMs.maxMs),
        })),
      ],
      unreadable: this.#unreadable,
    };
  }

  readonly #noteUnreadable = (reason: string): void => {
    if (this.#unreadable.length < unreadableMax) this.#unreadable.push(reason);
  };

  /** Reads a key with a scan, because after a manifest was rebuilt, LevelDB's `get` may return an older entry. */
  async #get(key: Uint8Array): Promise<Uint8Array | undefined> {
    const range = { gte: key, lt: Uint8Array.of(...key, 0) };
    let found: Uint8Array | undefined;
    for await (const entries of this.#database.scan(range, { onDamage: this.#noteUnreadable })) {
      found = entries[0]![1];
    }
    return found;
  }

  async #version(): Promise<{ version: Version; isNew: boolean }> {
    const value = await this.#get(versionKey);
    const version = value === undefined ? undefined : decodeVersion(value, this.#deps.location);
    if (version !== undefined) return { version, isNew: false };
    const all = { gte: Uint8Array.of(0), lt: Uint8Array.of(0xff) };
    if ((await this.#database.firstKey(all)) !== undefined) {
      this.#noteUnreadable("the record of the format version is lost; the store has a new id");
    }
    return { version: newVersion(), isNew: true };
  }

  async #position(): Promise<Position> {
    const value = await this.#get(positionKey);
    if (value === undefined) return startPosition;
    const payload = unseal(positionKey, value);
    if (payload !== undefined) return positionOf(payload);
    this.#noteUnreadable("the record of the store's position does not pass its checksum");
    return startPosition;
  }

  async #losses(first: number): Promise<Loss[]> {
    const losses: Loss[] = [];
    for await (const [, payload] of this.#records(first, "damage")) losses.push(jsonOfPayload(payload));
    return losses;
  }

  /**
   * Loads an outline of each host, and leaves the rest on disk.
   *
   * @param skipped - hosts that are read back next, and so need no outline
   */
  async #load(skipped: ReadonlySet<string>): Promise<void> {
    const { evicted } = this.#catalogue;
    const { retirement } = this.#deps;
    for await (const [key, payload] of this.#records(space.latest, "a host's last values")) {
      if (skipped.has(hostOfKey(key))) continue;
      const { series, ended, retired, countRetirable, ...outline } = outlineOf(hostOfKey(key), payload);
      evicted.add({ ...outline, series: series.length }, series, ended);
      if (retired !== undefined) this.#catalogue.retired.set(outline.hostId, new RetiredSeries(retired));
      if (isWorthRetiring(retirement, countRetirable(retirement), series.length))
        this.#retirableHostIds.push(outline.hostId);
    }
    // Older stores did not record when metadata was set, so the default is now.
    for await (const [key] of this.#records(space.metadata, "a host's metadata"))
      if (!skipped.has(hostOfKey(key))) evicted.describe(hostOfKey(key), this.#deps.nowMs);
    for await (const [key, payload] of this.#records(space.described, "when a host was described")) {
      if (evicted.has(hostOfKey(key))) evicted.describe(hostOfKey(key), jsonOfPayload(payload));
    }
  }

  /** Reads hosts into memory. */
  async #readBack(hostIds: readonly string[]): Promise<void> {
    const { database, nowMs } = this.#deps;
    const catalogue = this.#catalogue;
    const stored = new StoredHosts({ database, now: () => nowMs, noteUnreadable: this.#noteUnreadable });
    for (let begin = 0; begin < hostIds.length; begin += hostsAtOnce) {
      const page = hostIds.slice(begin, begin + hostsAtOnce);
      const fills = await stored.fillsOf(page);
      for (const hostId of page) {
        const fill = fills.get(hostId);
        if (catalogue.evicted.has(hostId)) catalogue.restore(hostId, (host) => fill?.(catalogue, host));
        else fill?.(catalogue, catalogue.ensureHost(hostId));
      }
    }
  }

  /** Keys and payloads of a space; those that do not pass their checksum are reported and left out. */
  async *#records(first: number, what: string): AsyncGenerator<[Uint8Array, Uint8Array]> {
    const range = { gte: singleKey(first), lt: endOfSpace(first) };
    for await (const entries of this.#database.scan(range, { onDamage: this.#noteUnreadable })) {
      for (const [key, value] of entries) {
        const payload = unseal(key, value);
        if (payload === undefined) this.#noteUnreadable(`the record of ${what} does not pass its checksum`);
        else yield [key, payload];
      }
    }
  }

  async #completeFromChunks(): Promise<void> {
    for await (const chunks of scanChunks(this.#database, allChunks, this.#noteUnreadable)) {
      for (const { partition, chunk } of chunks) {
        const host = this.#catalogue.ensureHost(partition.hostId);
        hostOf(this.#hosts, host.hostId).change(this.#deps.nowMs);
        for (const [index, series] of chunk.series.entries()) {
          if (this.#catalogue.addSeries(host, series))
            hostOf(this.#hosts, host.hostId).addUnrecorded([series]);
          try {
            noteLastValues(this.#catalogue, host, chunk.column(index));
          } catch (error) {
            if (!(error instanceof StoreError)) throw error;
            this.#noteUnreadable(error.message);
          }
        }
      }
    }
  }

  async #completeFromSegments({ all }: SegmentList): Promise<void> {
    const deps = { catalogue: this.#catalogue, hosts: this.#hosts };
    for (const segment of all)
      for (const hostId of (await segment.readableDirectory())?.hosts.keys() ?? [])
        await completeFromSegment(deps, segment, hostId, this.#deps.nowMs);
  }

  #replay({ files }: JournalScan): Generation[] {
    return files.map((file) =>
      recoverGeneration(file, this.#deps.buffers, {
        hostOf: (hostId) => hostOf(this.#hosts, hostId),
        observe: (host, fragment) => {
          host.change(this.#deps.nowMs);
          const retired = this.#catalogue.retired.get(fragment.hostId);
          // An interrupted flush may have put these samples into a segment, where a new series would pass for a retired one.
          if (retired !== undefined && fragment.timestampMs <= retired.untilMs) retired.invalidateCount();
          return observeWritten(this.#catalogue, fragment, this.#noteUnreadable, (series) =>
            host.addUnrecorded(series),
          );
        },
        onLost: (timestampMs) => widen(this.#undefinedMs, { minMs: timestampMs, maxMs: timestampMs }),
      }),
    );
  }
}
