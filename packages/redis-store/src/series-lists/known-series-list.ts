import { decodeSamples } from "@mon/store";
import { type Layout, SampleFrame } from "@mon/store/driver";
import { seriesListStart } from "../keys/fragment-field.ts";
import { type SeriesEntry, seriesEntry } from "../keys/series-entry.ts";

/** A series list: the names, labels and kinds that a program repeats in every report. Any number of hosts may share it. */
export class KnownSeriesList {
  /** The first eight bytes of the SHA-256 of the frame's bytes, as a Latin-1 string. */
  readonly id: string;
  /** The canonical samples with all values 0. Filling in values rebuilds a fragment. */
  readonly frame: SampleFrame;
  /** Held weakly, because the entries take ten times the memory of the frame and are needed only for new hosts. */
  #entries: WeakRef<readonly SeriesEntry[]> | undefined;

  constructor(id: string, bytes: Uint8Array) {
    this.id = id;
    this.frame = new SampleFrame(bytes);
  }

  /** The entries of these series for a host's series hash, in the order of the fragment's samples. */
  get entries(): readonly SeriesEntry[] {
    const known = this.#entries?.deref();
    if (known !== undefined) return known;
    const entries = decodeSamples(this.frame.bytes).map(seriesEntry);
    this.#entries = new WeakRef(entries);
    return entries;
  }

  /** Whether the field name of a values-only fragment refers to this series list. */
  isNamedBy(field: Uint8Array): boolean {
    const { id } = this;
    for (let i = 0; i < id.length; i++) if (field[seriesListStart + i] !== id.charCodeAt(i)) return false;
    return true;
  }
}

/** The buffer that {@link KnownLayout.valuesOf} reuses. */
let scratch = new DataView(new ArrayBuffer(1_024));

/** Describes the fragments of one series list whose bytes differ only in their values. */
export class KnownLayout {
  readonly seriesList: KnownSeriesList;
  readonly layout: Layout;
  /** Undefined when samples have flags, which cannot be stored as values alone. */
  readonly #presence: Uint8Array | undefined;

  /** @param presence - a bitmap of the samples with a non-zero value, in the form that `SampleFrame.fill` expects */
  constructor(seriesList: KnownSeriesList, layout: Layout, presence: Uint8Array | undefined) {
    this.seriesList = seriesList;
    this.layout = layout;
    this.#presence = presence;
  }

  /** Whether the series list and the values fully describe a fragment, so that it can be stored as values only. */
  get isPlain(): boolean {
    return this.#presence !== undefined;
  }

  /**
   * Returns the values-only encoding of a fragment, which `SampleFrame.fill` reverses. The layout must be {@link isPlain}. The
   * result is valid until the next call. O(values).
   */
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
