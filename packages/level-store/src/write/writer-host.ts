import { blockMs, type Series } from "@mon/store";
import type { HostRecords, HostState, Layout, SeriesDictionary } from "@mon/store/driver";
import type { Generation, GenerationHost } from "../head/generation.ts";
import { assertHostId, HostBlocks } from "../host-blocks.ts";
import type { WrittenFragment } from "../journal/written-fragment.ts";

/** A host as the writer knows it: its blocks, and its entries in the generation that it was written to last. */
export class WriterHost {
  readonly hostId: string;
  /** Series that are in the journal and have no `c` record yet. */
  unrecorded: Series[] = [];
  inGeneration: GenerationHost | undefined;
  /** As the catalogue gave it last. */
  state: HostState | undefined;
  /** When something was written to it last, by the writer's clock. */
  usedMs: number = Number.NEGATIVE_INFINITY;
  /** How often what is known of it has changed, and how often it had when that was written down last. */
  #changes = 0;
  #storedChanges = 0;
  /** Of that generation. The generation itself would stay in memory for as long as a host that fell silent is known. */
  #ordinal: number | undefined;
  readonly #blocks: HostBlocks;
  #blockStartMs = Number.NaN;
  /** The last layout and its number in the generation. */
  #layout: Layout | undefined;
  #layoutNumber = 0;
  /** Where the file of that generation defines the slots of a dictionary. */
  #definitions: { readonly dictionary: SeriesDictionary; readonly positions: Uint32Array } | undefined;

  /** @throws {RangeError} when `hostId` is none */
  constructor(hostId: string) {
    assertHostId(hostId);
    this.hostId = hostId;
    this.#blocks = new HostBlocks(hostId);
  }

  get changes(): number {
    return this.#changes;
  }

  /** Whether LevelDB has all that is known of it. */
  get isStored(): boolean {
    return this.#storedChanges === this.#changes;
  }

  /** What is known of it changes now. */
  change(nowMs: number): void {
    this.usedMs = nowMs;
    this.#changes++;
  }

  /** What was known after so many changes is durable. */
  store(changes: number): void {
    this.#storedChanges = changes;
  }

  /** Adds an entry whose fragment stands in the generation's last buffer. */
  push(
    generation: Generation,
    timestampMs: number,
    fragment: WrittenFragment,
    layout: Layout | undefined,
  ): void {
    if (this.#ordinal !== generation.ordinal) {
      this.#ordinal = generation.ordinal;
      this.#layout = undefined;
      this.#definitions?.positions.fill(0);
      this.inGeneration = generation.host(this.hostId);
    }
    // Most fragments of a host fall into the block of the one before.
    if (!(timestampMs >= this.#blockStartMs && timestampMs < this.#blockStartMs + blockMs)) {
      this.#blockStartMs = this.#blocks.startOf(timestampMs);
    }
    if (layout !== this.#layout) {
      this.#layout = layout;
      this.#layoutNumber = layout === undefined ? 0 : generation.layoutNumber(layout);
    }
    const number = layout === undefined ? 0 : this.#layoutNumber;
    generation.push(this.inGeneration!, timestampMs, fragment, number, this.#blockStartMs + blockMs);
  }

  /** By slot of its dictionary: the position of the definition in the file that it was pushed to last, or 0. */
  definitionsOf(dictionary: SeriesDictionary): Uint32Array {
    const known = this.#definitions?.dictionary === dictionary ? this.#definitions.positions : undefined;
    if (known !== undefined && known.length >= dictionary.size) return known;
    const positions = new Uint32Array(dictionary.size + (dictionary.size >> 2));
    if (known !== undefined) positions.set(known);
    this.#definitions = { dictionary, positions };
    return positions;
  }
}

/** The host of an id, made when it is new. @throws {RangeError} when the id is none */
export function hostOf(hosts: HostRecords<WriterHost>, hostId: string, hash?: number): WriterHost {
  let host = hosts.get(hostId, hash);
  if (host === undefined) {
    host = new WriterHost(hostId);
    hosts.set(host);
  }
  return host;
}
