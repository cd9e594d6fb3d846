import type { Fragment } from "@mon/store";
import { HostBuckets } from "../keys/host-buckets.ts";
import type { KeySpace } from "../keys/key-space.ts";
import { registryPartition } from "../keys/registry-partition.ts";
import { slotOf } from "../servers/slot.ts";
import { CommandWriter } from "../wire/command-writer.ts";
import type { EndedSeriesIds } from "./ended-series-ids.ts";
import type { GroupFragments } from "./group-fragments.ts";
import type { KnownSeries } from "./known-series.ts";
import { PointerWriter } from "./pointer-writer.ts";

/** What is loaded of a host before the first write. */
export interface LoadedHost {
  readonly atMs: number;
  /** Empty when the host is not there. */
  readonly version: string;
  readonly series: KnownSeries;
  /** Fields in its hash. */
  readonly fields: number;
}

/** What a writer knows of one host, as of a version that Redis checks with each write. */
export class WriterHost {
  readonly hostId: string;
  readonly slot: number;
  readonly partition: number;
  readonly buckets: HostBuckets;
  readonly hostKey: string;
  readonly indexKey: string;
  readonly seriesKey: string;
  readonly unpackedKey: string;
  /** By the writer's clock. */
  loadedAtMs: number;
  /** When something was last to be written to it, by the same clock. */
  usedAtMs: number;
  /** As of the last write that was sent; empty when the host is not there. */
  version: string;
  /** As of the last write that is known to be stored. */
  storedVersion: string;
  series: KnownSeries;
  /** Those of {@link series} that have ended; read only when the host would exceed its limit otherwise. */
  ended: EndedSeriesIds | undefined;
  /** Whether the host is known to have any series: those of {@link series} may be on their way. */
  hasSeries: boolean;
  /** The version that was registered last. */
  registeredVersion: string | undefined;
  /** Fields in the host's hash, about. */
  fields: number;
  /** Above so many, what it says of the newest values is condensed. */
  fieldsMax: number;
  /** Writes the latest pointers of its open block; undefined before there are any. */
  pointerWriter: PointerWriter | undefined;
  /** Units that move pointers and were sent, but not answered. */
  #underWay = 0;
  #settled: PromiseWithResolvers<void> | undefined;
  readonly #keys: KeySpace;
  #headBucketMs = Number.NaN;
  #head: Uint8Array = new Uint8Array(0);

  constructor(hostId: string, keys: KeySpace, bucketMs: number, loaded: LoadedHost) {
    this.hostId = hostId;
    this.slot = slotOf(hostId);
    this.partition = registryPartition(hostId);
    this.buckets = new HostBuckets(hostId, bucketMs);
    this.hostKey = keys.host(hostId);
    this.indexKey = keys.index(hostId);
    this.seriesKey = keys.series(hostId);
    this.unpackedKey = keys.unpacked(hostId);
    this.loadedAtMs = loaded.atMs;
    this.usedAtMs = loaded.atMs;
    this.version = loaded.version;
    this.storedVersion = loaded.version;
    this.series = loaded.series;
    this.hasSeries = loaded.series.size > 0;
    this.fields = loaded.fields;
    this.fieldsMax = fieldsMaxAfter(loaded.fields);
    this.#keys = keys;
  }

  /** Whether commands that move pointers are under way. Later ones have to wait: the earlier may be done late, or not at all. */
  get isBusy(): boolean {
    return this.#underWay > 0;
  }

  /** Resolves when that is answered. */
  get settled(): Promise<void> {
    this.#settled ??= Promise.withResolvers();
    return this.#settled.promise;
  }

  /** Counts a unit that moves pointers, as it is sent. */
  begin(): void {
    this.#underWay++;
  }

  /** It is answered, or never will be. */
  end(): void {
    if (--this.#underWay > 0) return;
    this.#settled?.resolve();
    this.#settled = undefined;
  }

  bucketKey(bucketStartMs: number): string {
    return this.#keys.metrics(this.hostId, bucketStartMs);
  }

  /** Drops a pointer writer, so that a new one replaces it. */
  leave(pointerWriter: PointerWriter): void {
    if (this.pointerWriter === pointerWriter) this.pointerWriter = undefined;
  }

  /** The beginning of an HSET of one fragment with its pointer, encoded; the arguments follow. */
  commandHead(bucketStartMs: number): Uint8Array {
    if (bucketStartMs === this.#headBucketMs) return this.#head;
    this.#head = scratch.begin(6).text("HSET").text(this.bucketKey(bucketStartMs)).take();
    this.#headBucketMs = bucketStartMs;
    return this.#head;
  }

  /**
   * The writer of a group's pointers by a script (R19): a new one for each block and link, and when a different fragment has the
   * instant of a pointer.
   */
  pointerWriterFor(incarnation: number, group: GroupFragments, admitted: readonly Fragment[]): PointerWriter {
    const blockStartMs = this.buckets.blockOf(group.bucketStartMs);
    const known = this.pointerWriter;
    const fits =
      known?.incarnation === incarnation &&
      known.blockStartMs === blockStartMs &&
      !known.isFull &&
      !known.hasRivalIn(group, admitted);
    if (fits) return known;
    this.pointerWriter = new PointerWriter(incarnation, blockStartMs, known?.id ?? "");
    return this.pointerWriter;
  }
}

const scratch = new CommandWriter();

/** Fields that are always allowed; and twice those that were left the last time. */
export function fieldsMaxAfter(fields: number): number {
  return 2 * fields + 32;
}
