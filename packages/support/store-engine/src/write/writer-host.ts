import type { SequentialMap } from "@mon/base/internal";
import { blockMs, blockStart, type Series } from "@mon/store";
import type { HostState, Layout, SampleSlots, SeriesDictionary } from "@mon/store/internal";
import { slotNote } from "@mon/store/internal";
import type { Generation, GenerationHost } from "../head/generation.ts";
import { assertHostId } from "../host-blocks.ts";
import type { WrittenFragment } from "../journal/written-fragment.ts";

/** What a run of a fragment takes in the journal and in the head's index, and what a definition takes beside its text. */
const memoryBytes = { run: 48, definition: 44 } as const;

/** The writer's state for one host: its current block, and its entries in the generation that it was last written to. */
export class WriterHost {
  readonly hostId: string;
  /** Series that are in the journal and have no `c` record yet. */
  #unrecorded: Series[] | undefined;
  inGeneration: GenerationHost | undefined;
  /** The host's state from the last admission, which saves a lookup in the catalogue. */
  state: HostState | undefined;
  /** When something was written to it last, by the writer's clock. */
  usedMs: number = Number.NEGATIVE_INFINITY;
  /** Whether it was written to at two different times, so that it will probably report again. */
  hasReturned = false;
  /** Counts changes of the host's state. `#storedChanges` is the count that was last saved. */
  #changes = 0;
  #storedChanges = 0;
  /** The ordinal of the generation last written to. A reference would keep that generation in memory if the host fell silent. */
  #ordinal: number | undefined;
  #blockStartMs = Number.NaN;
  /** The last layout and its number in the generation. */
  #layout: Layout | undefined;
  #layoutNumber = 0;
  /** The dictionary whose notes say where its series are defined in the current journal file. */
  #defined: SeriesDictionary | undefined;
  /** The memory that scattered fragments have taken for their runs, less that of the definitions which were repeated for them. */
  #scatteredBytes = 0;

  /** @throws {RangeError} if `hostId` is invalid */
  constructor(hostId: string) {
    assertHostId(hostId);
    this.hostId = hostId;
  }

  get changes(): number {
    return this.#changes;
  }

  /** Whether the host's current state is saved in LevelDB. */
  get isStored(): boolean {
    return this.#storedChanges === this.#changes;
  }

  addUnrecorded(series: readonly Series[]): void {
    if (series.length === 0) return;
    if (this.#unrecorded === undefined) this.#unrecorded = series.slice();
    else for (const one of series) this.#unrecorded.push(one);
  }

  takeUnrecorded(): readonly Series[] {
    const series = this.#unrecorded ?? [];
    this.#unrecorded = undefined;
    return series;
  }

  /** Records that the host's state is changing. */
  change(nowMs: number): void {
    this.hasReturned ||= nowMs !== this.usedMs && this.usedMs !== Number.NEGATIVE_INFINITY;
    this.usedMs = nowMs;
    this.#changes++;
  }

  /** Records that the state as of this change count is durable. */
  store(changes: number): void {
    this.#storedChanges = changes;
  }

  /** Adds an entry whose fragment is in the generation's last buffer. */
  push(
    generation: Generation,
    timestampMs: number,
    fragment: WrittenFragment,
    layout: Layout | undefined,
  ): void {
    if (this.#ordinal !== generation.ordinal) {
      this.#ordinal = generation.ordinal;
      this.#layout = undefined;
      this.#defined = undefined;
      this.inGeneration = generation.host(this.hostId);
    }
    // Most fragments of a host fall into the block of the one before.
    if (!(timestampMs >= this.#blockStartMs && timestampMs < this.#blockStartMs + blockMs)) {
      this.#blockStartMs = blockStart(this.hostId, timestampMs);
    }
    if (layout !== this.#layout) {
      this.#layout = layout;
      this.#layoutNumber = layout === undefined ? 0 : generation.layoutNumber(layout);
    }
    const number = layout === undefined ? 0 : this.#layoutNumber;
    generation.push(this.inGeneration!, timestampMs, fragment, number, this.#blockStartMs + blockMs);
  }

  /** Drops what refers to a flushed generation. A host that has left would otherwise keep its layout, a few KiB, until it is evicted. */
  leave(generation: Generation): void {
    if (this.#ordinal !== generation.ordinal) return;
    this.#ordinal = this.#layout = this.#defined = this.inGeneration = undefined;
  }

  /** Makes a dictionary's notes of definitions those of the current journal file. */
  useDictionary(dictionary: SeriesDictionary): void {
    if (dictionary === this.#defined) return;
    this.#defined = dictionary;
    for (let slot = 0; slot < dictionary.size; slot++) dictionary.setNote(slot, slotNote.definitionStart, 0);
  }

  /**
   * Notes how many runs a fragment took. When Prometheus changes its number of shards, each sample becomes a run of its own. Once such
   * runs have cost as much as new definitions would, the series are defined again with their next samples, next to each other.
   *
   * @param length - the size of the fragment's canonical bytes
   */
  noteRuns({ dictionary, count, slots }: SampleSlots, runs: number, length: number): void {
    if (runs <= 2 || runs <= count / 4) return;
    this.#scatteredBytes += memoryBytes.run * (runs - 1);
    const cost = length + memoryBytes.definition * count;
    if (this.#scatteredBytes < cost) return;
    this.#scatteredBytes -= cost;
    for (let i = 0; i < count; i++) dictionary.setNote(slots[i]!, slotNote.definitionStart, 0);
  }
}

/** Returns the host with this id, and creates it if necessary. @throws {RangeError} if the id is invalid */
export function hostOf(hosts: SequentialMap<WriterHost>, hostId: string): WriterHost {
  let host = hosts.get(hostId);
  if (host === undefined) {
    host = new WriterHost(hostId);
    hosts.set(hostId, host);
  }
  return host;
}

/** Records that a host has to be saved again, without counting that as a use. */
export function noteChange(hosts: SequentialMap<WriterHost>, hostId: string): void {
  const host = hostOf(hosts, hostId);
  host.change(host.usedMs);
}
