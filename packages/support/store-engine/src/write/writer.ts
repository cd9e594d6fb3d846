import type { SequentialMap } from "@mon/base/internal";
import type { Durability, Fragment, WriteFate } from "@mon/store";
import {
  beginsWithInstance,
  type Catalogue,
  columnsProblem,
  fieldEnd,
  hasColumns,
  lastRowOf,
  payloadBytesOf,
  type SlotAdmission,
  slotsOf,
  type WriteScreen,
  withoutSamples,
} from "@mon/store/internal";
import type { BatchLog } from "../database/batch-log.ts";
import type { Generation } from "../head/generation.ts";
import { assertInstant } from "../host-blocks.ts";
import type { HostCache } from "../hosts/host-cache.ts";
import type { Journal } from "../journal/journal.ts";
import type { Resumption } from "../retirement/resumption.ts";
import type { Retirer } from "../retirement/retirer.ts";
import type { Burst } from "./burst.ts";
import type { Flusher } from "./flusher.ts";
import { hostOf, type WriterHost } from "./writer-host.ts";

export interface WriterDeps {
  readonly catalogue: Catalogue;
  readonly hosts: SequentialMap<WriterHost>;
  readonly cache: HostCache;
  readonly journal: Journal;
  readonly durability: Durability;
  readonly batches: BatchLog;
  readonly flusher: Flusher;
  readonly burst: Burst;
  readonly resumption: Pick<Resumption, "writeRefused">;
  readonly retirer: Pick<Retirer, "beginIfGrown" | "idle">;
  readonly newGeneration: (firstSequence: number, entries: number) => Generation;
  readonly now: () => number;
  /** Aborts when the store stops accepting writes. */
  readonly signal: AbortSignal;
  readonly generationBytes: number;
  readonly generationAgeMs: number;
  /** The limit of the catalogue's memory. */
  readonly hostBytesMax: number;
  readonly maxQueuedBytes: number;
}

/** Writes wait for a flush above this many generations. Each reopening after a journal failure can leave one more. */
const generationsMax = 3;
/** The most that series definitions may enlarge a generation. Its file is read whole, and positions in it have 32 bits. */
const definedRoomMax = 2 ** 30;
/** A generation has room for this many values of each series that it defines. */
const scrapesPerGeneration = 15;
/** The least that a report takes in the journal. */
const reportBytesMin = 48;
/** The cost of a flush for this many hosts is too small to need room. */
const fewHosts = 100;

/** Adds writes to the catalogue and the journal, applies back-pressure, and starts a new generation when one is full or old. */
export class Writer {
  readonly #deps: WriterDeps;
  readonly #stored: WriteFate & { readonly status: "stored" };
  /** Resolves when paused writers may resume. */
  #paused: Promise<void> | undefined;
  /** The hosts to which the pause is limited. */
  #pausedHostIds: ReadonlySet<string> | undefined;
  /** The size of the writes that are waiting for a flush. */
  #waitingBytes = 0;

  constructor(deps: WriterDeps) {
    this.#deps = deps;
    this.#stored = Object.freeze({ status: "stored", durability: deps.durability, copies: 1 });
  }

  /** Pauses all writes, or those that have one of some hosts. @returns a function that resumes them */
  pause(hostIds?: ReadonlySet<string>): () => void {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#paused = promise;
    this.#pausedHostIds = hostIds;
    return () => {
      this.#paused = undefined;
      resolve();
    };
  }

  /** Returns the end of the pause that applies to one of some hosts, by default to any; undefined if there is none. */
  pauseOf(hostIds?: readonly string[]): Promise<void> | undefined {
    const applies = hostIds?.some((hostId) => this.#pausedHostIds?.has(hostId) ?? true) ?? true;
    return applies ? this.#paused : undefined;
  }

  /**
   * Writes fragments, and resolves when the accepted ones are durable.
   *
   * @param isLimited - whether to enforce the series limit
   */
  async write(
    fragments: readonly Fragment[],
    isLimited: boolean,
    retry: (reason: string) => WriteFate,
    screen?: WriteScreen,
  ): Promise<WriteFate[]> {
    const { catalogue, cache, resumption, retirer } = this.#deps;
    // Ended series make room before live hosts do.
    if (cache.isFull && !cache.mayRefuse) await retirer.idle();
    // The hosts of this write may then exceed the limit.
    if (cache.isFull) await cache.makeRoom(hostIdsOf(fragments), !isLimited).catch(() => {});
    const write = (some: readonly Fragment[]): Promise<WriteFate[]> =>
      this.#write(some, isLimited, retry, screen);
    const fates = await (isLimited && cache.mayRefuse
      ? this.#writeFitting(fragments, write)
      : write(fragments));
    retirer.beginIfGrown();
    if (catalogue.retired.size > 0 && fates.some((fate) => fate !== this.#stored))
      await resumption.writeRefused(fragments, fates, (again) => this.#write(again, true, retry), retry);
    return fates;
  }

  /** Rejects the fragments of the hosts that have no room in memory, without keeping anything of those hosts, and writes the others. */
  async #writeFitting(
    fragments: readonly Fragment[],
    write: (fragments: readonly Fragment[]) => Promise<WriteFate[]>,
  ): Promise<WriteFate[]> {
    const { cache } = this.#deps;
    const reason = cache.fullReason;
    const areRefused = fragments.map(({ hostId }) => cache.refusesHost(hostId));
    const written = await write(fragments.filter((_, i) => !areRefused[i]));
    let next = 0;
    return fragments.map((fragment, i) =>
      areRefused[i]
        ? { status: "rejected", reason, memoryReason: reason, refusedSamples: placesOf(fragment) }
        : written[next++]!,
    );
  }

  async #write(
    fragments: readonly Fragment[],
    isLimited: boolean,
    retry: (reason: string) => WriteFate,
    screen?: WriteScreen,
  ): Promise<WriteFate[]> {
    let refusal = this.#refusal;
    let hosts = this.#hostsFor(fragments);
    while (refusal !== undefined || hosts === undefined) {
      if (refusal !== undefined) return retried(fragments, retry(refusal));
      refusal = await this.#wait(fragments);
      hosts = this.#hostsFor(fragments);
    }
    this.#rollWhenDue();
    const nowMs = this.#deps.now();
    const known = hosts;
    const { queuedBytes } = this.#deps.journal;
    const fates = fragments.map(
      (fragment, i) =>
        screen?.(fragment, this.#deps.catalogue) ?? this.#add(fragment, known[i], isLimited, nowMs),
    );
    this.#deps.burst.add(this.#deps.journal.queuedBytes - queuedBytes, nowMs);
    try {
      await this.#deps.journal.syncPromptly();
    } catch (failure) {
      const reason = messageOf(failure);
      return fates.map((fate) => (fate.status === "stored" ? retry(reason) : fate));
    }
    return fates;
  }

  /** The reason why writes are currently refused, if they are. */
  get #refusal(): string | undefined {
    const failure =
      this.#deps.journal.failure ?? this.#deps.journal.interruption ?? this.#deps.batches.failure;
    if (failure !== undefined) return failure.message;
    if (this.#deps.signal.aborted) return "the store is being closed";
    const { queuedBytes } = this.#deps.journal;
    if (queuedBytes <= this.#deps.maxQueuedBytes) return undefined;
    return `${queuedBytes} bytes are already waiting to be written`;
  }

  /** Returns each fragment's host, with undefined for new hosts. The whole result is undefined if the write has to wait. */
  #hostsFor(fragments: readonly Fragment[]): (WriterHost | undefined)[] | undefined {
    const isPaused =
      this.#paused !== undefined && fragments.some(({ hostId }) => this.#pausedHostIds?.has(hostId) ?? true);
    return isPaused || this.isFull ? undefined : this.#deps.cache.hostsOf(fragments);
  }

  /**
   * Waits for a pause to end, for a flush to free memory, and for the fragments' hosts to be loaded.
   *
   * @returns the reason if the write has to be refused instead
   */
  async #wait(fragments: readonly Fragment[]): Promise<string | undefined> {
    await this.#paused;
    if (this.isFull) {
      this.#deps.flusher.begin();
      if (this.#deps.flusher.failure !== undefined || this.#waitingBytes > this.#deps.maxQueuedBytes) {
        return `${this.#deps.journal.head.bytes} bytes are already waiting to be flushed`;
      }
      const bytes = fragments.reduce((sum, fragment) => sum + payloadBytesOf(fragment), 0);
      this.#waitingBytes += bytes;
      await this.#deps.flusher.progress();
      this.#waitingBytes -= bytes;
    }
    try {
      await this.#deps.cache.load(hostIdsOf(fragments));
    } catch (failure) {
      return this.#refusal ?? messageOf(failure);
    }
    return this.#refusal;
  }

  /** Whether writes have to wait for a flush. */
  get isFull(): boolean {
    const { head } = this.#deps.journal;
    if (head.generations.length > generationsMax) return true;
    return head.closed !== undefined && this.#isActiveFull;
  }

  /**
   * Each generation defines its series again, queries index them again, and each flush decodes them. To amortize that, definitions
   * and their index do not count as samples. The samples of further scrapes may follow while all this takes less than half of the
   * catalogue's memory. Long labels may take up to all of it. A flush also has a cost for each host, so small hosts get room too.
   */
  get #isActiveFull(): boolean {
    const { journal, catalogue, generationBytes, hostBytesMax } = this.#deps;
    const { bytes, indexBytes, definedBytes, definedSeries, evictedBytes, hosts } = journal.head.active;
    if (evictedBytes > Math.max(generationBytes, hostBytesMax / 4)) return true;
    const roomMax = Math.min(catalogue.memoryBytes, hostBytesMax / 2, definedRoomMax);
    const seriesBytes = definedBytes + indexBytes;
    const valueBytes =
      scrapesPerGeneration *
      Math.max(Float64Array.BYTES_PER_ELEMENT * definedSeries, reportBytesMin * (hosts.size - fewHosts));
    const room = Math.max(seriesBytes, Math.min(seriesBytes + valueBytes, catalogue.memoryBytes / 2));
    return bytes + indexBytes >= generationBytes + Math.min(room, roomMax);
  }

  #rollWhenDue(): void {
    const { head } = this.#deps.journal;
    if (head.closed !== undefined) return;
    if (this.#isActiveFull || this.isOld) this.roll();
  }

  /** Whether the active generation has reached its maximum age, or the clock has jumped back by that much. */
  get isOld(): boolean {
    const { active } = this.#deps.journal.head;
    return active.count > 0 && Math.abs(this.#deps.now() - active.begunMs) >= this.#deps.generationAgeMs;
  }

  /** Closes the active generation and starts to flush it. Writes wait while too many are closed. */
  roll(): void {
    const { journal, newGeneration, flusher } = this.#deps;
    journal.roll(newGeneration(journal.nextSequence, journal.head.active.count));
    flusher.begin();
  }

  #add(fragment: Fragment, known: WriterHost | undefined, isLimited: boolean, nowMs: number): WriteFate {
    const { catalogue, journal, hosts } = this.#deps;
    const { hostId, timestampMs, layout } = fragment;
    let host: WriterHost;
    try {
      assertInstant(timestampMs);
      host = known ?? hostOf(hosts, hostId);
      // The catalogue has read it back.
      if (host.changes === 0 && catalogue.host(hostId) !== undefined) host.hasReturned = true;
    } catch (error) {
      return rejected(error);
    }
    host.change(nowMs);
    const isFull = isLimited && this.#deps.cache.refusesSeriesOf(hostId);
    if (hasColumns(fragment) || slotsOf(fragment) !== undefined || beginsWithInstance(fragment.bytes))
      return this.#addBySeries(fragment, host, isLimited, isFull);
    journal.append(host, timestampMs, fragment.bytes, layout);
    try {
      if (!isLimited) {
        host.addUnrecorded(catalogue.observe(fragment).newSeries);
        return this.#stored;
      }
      const admission = catalogue.admit(fragment, host.state, isFull);
      host.state = admission.host;
      host.addUnrecorded(admission.newSeries);
      if (admission.fragment === fragment) return this.#stored;
      journal.undo(host);
      if (admission.fragment !== undefined)
        journal.append(host, timestampMs, admission.fragment.bytes, undefined);
      return this.#limitedFate(admission, isFull);
    } catch (error) {
      journal.undo(host);
      return rejected(error);
    }
  }

  /**
   * Adds a scrape series by series. Layouts do not help, because each series names its host and scrapes are split arbitrarily.
   */
  #addBySeries(given: Fragment, host: WriterHost, isLimited: boolean, isFull: boolean): WriteFate {
    const { catalogue, journal } = this.#deps;
    const reason = hasColumns(given) ? columnsProblem(given) : undefined;
    if (reason !== undefined) return { status: "rejected", reason };
    let admission: SlotAdmission;
    try {
      admission = catalogue.admitBySeries(given, isLimited, isFull ? { isFull } : undefined);
    } catch (error) {
      return rejected(error);
    }
    const { fragment, found, refusedSamples } = admission;
    if (fragment === undefined) return this.#limitedFate(admission, isFull);
    const admitted = hasColumns(given) ? withoutSamples(given, refusedSamples) : fragment;
    journal.appendReferences(host, admitted, found);
    // The catalogue needs only the first timestamp and the last values.
    if (hasColumns(admitted)) catalogue.admitBySeries(lastRowOf(admitted), false);
    return fragment === given ? this.#stored : this.#limitedFate(admission, isFull);
  }

  /** Returns the result for a fragment of which samples were refused. */
  #limitedFate({ fragment, refusedSamples }: Omit<SlotAdmission, "found">, isFull: boolean): WriteFate {
    const reason = isFull ? this.#deps.cache.fullReason : this.#deps.catalogue.limitReason;
    const refused = { refusedSamples, ...(isFull && { memoryReason: reason }) };
    return fragment === undefined
      ? { status: "rejected", reason, ...refused }
      : { ...this.#stored, ...refused };
  }
}

function hostIdsOf(fragments: readonly Fragment[]): string[] {
  return fragments.map(({ hostId }) => hostId);
}

/** Returns the indexes of all samples of a fragment. */
function placesOf({ bytes }: Fragment): number[] {
  const places: number[] = [];
  for (let at = 0; at < bytes.length; at = fieldEnd(bytes, at)) places.push(places.length);
  return places;
}

function retried(fragments: readonly Fragment[], fate: WriteFate): WriteFate[] {
  return fragments.map(() => fate);
}

function rejected(error: unknown): WriteFate {
  return { status: "rejected", reason: messageOf(error) };
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
