import { blockMs, type Fragment } from "@mon/store";
import { HostBuckets } from "../keys/host-buckets.ts";
import type { KeySpace } from "../keys/key-space.ts";
import { registryPartition } from "../keys/registry-partition.ts";
import { slotOf } from "../servers/slot.ts";
import { CommandWriter } from "../wire/command-writer.ts";
import type { EndedSeriesIds } from "./ended-series-ids.ts";
import type { GroupFragments } from "./group-fragments.ts";
import type { KnownSeries } from "./known-series.ts";
import { PointerWriter } from "./pointer-writer.ts";

/** The state of a host that is read from Redis before the first write. */
export interface LoadedHost {
  readonly atMs: number;
  /** The host's version; empty if the host does not exist. */
  readonly version: string;
  readonly series: KnownSeries;
  /** The number of fields in the host's hash. */
  readonly fields: number;
}

/** A writer's cached state of one host. The write script checks its version against Redis, which detects stale state. */
export class WriterHost {
  readonly hostId: string;
  readonly slot: number;
  readonly partition: number;
  readonly buckets: HostBuckets;
  readonly hostKey: string;
  readonly indexKey: string;
  readonly seriesKey: string;
  readonly unpackedKey: string;
  /** When the state was loaded, by the writer's clock. */
  loadedAtMs: number;
  /** When the last write to the host began, by the writer's clock. */
  usedAtMs: number;
  /** The host's version after the last write that was sent; empty if the host does not exist. */
  version: string;
  /** The host's version after the last write that was confirmed. */
  storedVersion: string;
  series: KnownSeries;
  /** The members of {@link series} that have ended. They are read only if the host would otherwise exceed its limit. */
  ended: EndedSeriesIds | undefined;
  /** Whether Redis is known to have any series of the host. {@link series} also includes unconfirmed ones. */
  hasSeries: boolean;
  /** The version that was registered last. */
  registeredVersion: string | undefined;
  /** How often the host has resumed, as {@link noteStored} counts it, and that number at the last registration. */
  resumptions = 0;
  registeredResumptions = 0;
  /** The approximate number of fields in the host's hash. */
  fields: number;
  /** When {@link fields} exceeds this, the host's newest fragments are condensed. */
  fieldsMax: number;
  /** Writes the latest pointers of its open block; undefined before there are any. */
  pointerWriter: PointerWriter | undefined;
  /** The number of units in flight that move pointers. */
  #underWay = 0;
  #settled: PromiseWithResolvers<void> | undefined;
  readonly #keys: KeySpace;
  #newestBlockMs = Number.NEGATIVE_INFINITY;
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

  /** Whether commands that move pointers are in flight. Later ones must wait, because these may be executed late or never. */
  get isBusy(): boolean {
    return this.#underWay > 0;
  }

  /** Resolves when no such command is in flight any more. */
  get settled(): Promise<void> {
    this.#settled ??= Promise.withResolvers();
    return this.#settled.promise;
  }

  /** Counts a unit that moves pointers, as it is sent. */
  begin(): void {
    this.#underWay++;
  }

  /** Records that such a unit was answered or has failed. */
  end(): void {
    if (--this.#underWay > 0) return;
    this.#settled?.resolve();
    this.#settled = undefined;
  }

  /** Whether the registry shows all that readers must learn from it. */
  get isRegistered(): boolean {
    return this.storedVersion === this.registeredVersion && this.resumptions === this.registeredResumptions;
  }

  /**
   * Records a stored bucket. Readers stop asking about a silent host once the block after its last one has closed, so a new block needs
   * a registration unless it is the next one and still open.
   */
  noteStored(bucketStartMs: number, nowMs: number): void {
    if (bucketStartMs < this.#newestBlockMs + blockMs) return;
    const blockStartMs = this.buckets.blockOf(bucketStartMs);
    if (blockStartMs > this.#newestBlockMs + blockMs || blockStartMs + blockMs <= nowMs) this.resumptions++;
    this.#newestBlockMs = blockStartMs;
  }

  bucketKey(bucketStartMs: number): string {
    return this.#keys.metrics(this.hostId, bucketStartMs);
  }

  /** Drops a pointer writer, so that a new one replaces it. */
  leave(pointerWriter: PointerWriter): void {
    if (this.pointerWriter === pointerWriter) this.pointerWriter = undefined;
  }

  /** Returns the encoded start of the HSET that stores one fragment and its pointer. The caller appends the four arguments. */
  commandHead(bucketStartMs: number): Uint8Array {
    if (bucketStartMs === this.#headBucketMs) return this.#head;
    this.#head = scratch.begin(6).text("HSET").text(this.bucketKey(bucketStartMs)).take();
    this.#headBucketMs = bucketStartMs;
    return this.#head;
  }

  /**
   * Returns the pointer writer for a group that the script stores (R19). It creates a new writer if the block or link has
   * changed, the current writer is full, or a different fragment has the same timestamp as a pointer.
   */
  pointerWriterFor(incarnation: number, group: GroupFragments, admitted: readonly Fragment[]): PointerWriter {
    const blockStartMs = this.buckets.blockOf(group.bucketStartMs);
    const known = this.pointerWriter;
    const fits =
      known?.incarnation === incarnation &&
      known.blockStartMs === blockStartMs &&
      !known.isFull &&
      !known.hasConflictIn(group, admitted);
    if (fits) return known;
    this.pointerWriter = new PointerWriter(incarnation, blockStartMs, known?.id ?? "");
    return this.pointerWriter;
  }
}

const scratch = new CommandWriter();

/** Returns the number of fields above which a host's hash is condensed next, given the number that it has now. */
export function fieldsMaxAfter(fields: number): number {
  return 2 * fields + 32;
}
