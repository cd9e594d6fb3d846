import { decodeSamples } from "@mon/store";
import { type Layout, SampleFrame } from "@mon/store/driver";
import { seriesListStart } from "../keys/fragment-field.ts";
import { type SeriesEntry, seriesEntry } from "../keys/series-entry.ts";

/** Names, labels and kinds of a list of series that programs send again and again, on any number of hosts. */
export class KnownSeriesList {
  /** The first eight bytes of the SHA-256 of the frame's bytes, as characters of Latin-1. */
  readonly id: string;
  /** What its fragments have in common. */
  readonly frame: SampleFrame;
  /** They take ten times what the frame does, and are needed while hosts are new. */
  #entries: WeakRef<readonly SeriesEntry[]> | undefined;

  constructor(id: string, bytes: Uint8Array) {
    this.id = id;
    this.frame = new SampleFrame(bytes);
  }

  /** The series as a host's hash has them; in the order of the fragment. */
  get entries(): readonly SeriesEntry[] {
    const known = this.#entries?.deref();
    if (known !== undefined) return known;
    const entries = decodeSamples(this.frame.bytes).map(seriesEntry);
    this.#entries = new WeakRef(entries);
    return entries;
  }

  /** Whether a field that has values alone names this series list. */
  isNamedBy(field: Uint8Array): boolean {
    const { id } = this;
    for (let i = 0; i < id.length; i++) if (field[seriesListStart + i] !== id.charCodeAt(i)) return false;
    return true;
  }
}

/** Where values are put together. */
let scratch = new DataView(new ArrayBuffer(1_024));

/** Fragments of one series list that differ in values only. */
export class KnownLayout {
  readonly seriesList: KnownSeriesList;
  readonly layout: Layout;
  /** Undefined when samples have flags, which cannot be stored as values alone. */
  readonly #presence: Uint8Array | undefined;

  /** @param presence - which samples have a value, as `SampleFrame.fill` takes it */
  constructor(seriesList: KnownSeriesList, layout: Layout, presence: Uint8Array | undefined) {
    this.seriesList = seriesList;
    this.layout = layout;
    this.#presence = presence;
  }

  /** Whether series list and values are all there is to a fragment. */
  get isPlain(): boolean {
    return this.#presence !== undefined;
  }

  /** What `SampleFrame.fill` takes for a fragment of this layout, if it {@link isPlain}. Good until the next call. O(values). */
  valuesOf(bytes: Uint8Array): Uint8Array {
    const presence = this.#presence!;
    const size = presence.length + 8 * this.layout.valueOffsets.length;
    if (scratch.byteLength < size) scratch = new DataView(new ArrayBuffer(2 * size));
    const values = new Uint8Array(scratch.buffer, 0, size);
    values.set(presence);
    this.layout.takeValues(bytes, scratch, presence.length);
    return values;
  }
}
