import { fieldEnd, SampleFrame, tag, varintEnd } from "@mon/store/internal";
import { seriesListStart } from "../keys/fragment-field.ts";
import { type SeriesEntry, seriesEntries } from "../keys/series-entry.ts";

/** A series list: the names, labels and kinds that a program repeats in every report. Any number of hosts may share it. */
export class KnownSeriesList {
  /** The first eight bytes of the SHA-256 of the frame's bytes, as a Latin-1 string. */
  readonly id: string;
  /** The canonical samples with all values 0. Filling in values rebuilds a fragment. */
  readonly frame: SampleFrame;
  /** Held weakly, because the entries take several times the memory of the frame and are needed only for new hosts. */
  #entries: WeakRef<readonly SeriesEntry[]> | undefined;

  constructor(id: string, bytes: Uint8Array) {
    this.id = id;
    this.frame = new SampleFrame(bytes);
  }

  /** The entries of these series for a host's series hash, in the order of the fragment's samples. */
  get entries(): readonly SeriesEntry[] {
    const known = this.#entries?.deref();
    if (known !== undefined) return known;
    const entries = seriesEntries(this.frame.bytes);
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
let scratch = new Uint8Array(1_024);

/** Describes the fragments of one series list whose bytes differ only in their values. */
export class KnownLayout {
  readonly seriesList: KnownSeriesList;
  /** Whether the fragments have samples and no flags, so that they can be stored as values only. */
  readonly isPlain: boolean;

  constructor(seriesList: KnownSeriesList, isPlain: boolean) {
    this.seriesList = seriesList;
    this.isPlain = isPlain;
  }

  /**
   * Returns the values-only encoding of a fragment, which `SampleFrame.fill` reverses. The layout must be {@link isPlain}. The
   * result is valid until the next call. O(samples).
   */
  valuesOf(bytes: Uint8Array): Uint8Array {
    const { length } = this.seriesList.frame;
    if (scratch.length < 9 * length) scratch = new Uint8Array(18 * length);
    const values = scratch;
    let to = (length + 7) >>> 3;
    for (let i = 0, start = 0; i < length; i++) {
      if ((i & 7) === 0) values[i >>> 3] = 0;
      const nameEnd = fieldEnd(bytes, varintEnd(bytes, start + 1));
      start = fieldEnd(bytes, start);
      if (nameEnd === start || bytes[nameEnd] !== tag.value) continue;
      values[i >>> 3]! |= 0x80 >>> (i & 7);
      for (let from = nameEnd + 1; from <= nameEnd + 8; from++) values[to++] = bytes[from]!;
    }
    return values.subarray(0, to);
  }
}
