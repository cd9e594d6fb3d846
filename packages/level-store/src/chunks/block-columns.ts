import { decodeSamples, mergeColumns, type Series, type SeriesColumn, seriesKey } from "@mon/store";
import { Layout } from "@mon/store/driver";
import { viewOf } from "../database/key.ts";
import type { WrittenFragment } from "../journal/written-fragment.ts";

/** A sample of a layout, without its value. */
interface PlannedSample {
  readonly series: SeriesColumn["series"];
  readonly flags: number;
}

/** How to read fragments of one layout without looking at more than their values. */
interface Plan {
  readonly layout: Layout;
  readonly samples: readonly PlannedSample[];
  /** Where the samples' values stand, −1 where one is left out. */
  readonly offsets: Int32Array;
  /** The same, where values stand alone. */
  readonly offsetsAlone: Int32Array;
}

/** Plans kept for each length; beyond it the oldest is dropped. */
const perLengthMax = 16;
/** Lengths that are kept; beyond it all are dropped. */
const lengthsMax = 1_024;

/** {@link Plans.trim} drops the plans when they have more samples than this, or more than one of them is large. */
const samplesKeptMax = 8_192;
const largeSamples = 256;

/** Where a fragment stands. */
export interface Place extends WrittenFragment {
  readonly view: DataView;
}

/** The place of a fragment that has its own bytes. */
export function placeOf(bytes: Uint8Array): Place {
  return { view: viewOf(bytes), offset: 0, length: bytes.length, whole: 0 };
}

/** Bytes that differ from the fragment's in values at most. */
function bytesLike({ view, whole, length }: Place): Uint8Array {
  return new Uint8Array(view.buffer, view.byteOffset + whole, length);
}

/** Finds the plan of a fragment. */
export class Plans {
  readonly #byLength = new Map<number, Plan[]>();
  readonly #byNumber: (Plan | undefined)[] = [];
  #last: Plan | undefined;
  #samples = 0;
  #largePlans = 0;

  /**
   * @param place - of a canonical fragment
   * @param layout - its number; fragments with one have the same layout. 0 when it is not known
   */
  of(place: Place, layout: number): Plan {
    const known = this.#byNumber[layout];
    if (known !== undefined) return known;
    const bytes = bytesLike(place);
    if (layout > 0) {
      const plan = this.#find(bytes);
      this.#byNumber[layout] = plan;
      return plan;
    }
    if (this.#last?.layout.fits(bytes) !== true) this.#last = this.#find(bytes);
    return this.#last;
  }

  /** Drops all plans when they are many. To be called between hosts: those of scrapes are each host's own, and only fill the heap. */
  trim(): void {
    if (this.#samples <= samplesKeptMax && this.#largePlans <= 1) return;
    this.#byLength.clear();
    this.#byNumber.length = 0;
    this.#samples = 0;
    this.#largePlans = 0;
  }

  #find(bytes: Uint8Array): Plan {
    let candidates = this.#byLength.get(bytes.length);
    const known = candidates?.find((plan) => plan.layout.fits(bytes));
    if (known !== undefined) return known;
    if (candidates === undefined) {
      if (this.#byLength.size === lengthsMax) this.#byLength.clear();
      candidates = [];
      this.#byLength.set(bytes.length, candidates);
    }
    const plan = planOf(bytes);
    this.#samples += plan.samples.length;
    if (plan.samples.length >= largeSamples) this.#largePlans++;
    if (candidates.length === perLengthMax) candidates.shift();
    candidates.push(plan);
    return plan;
  }
}

function planOf(bytes: Uint8Array): Plan {
  const layout = new Layout(bytes);
  let values = 0;
  const decoded = decodeSamples(bytes);
  const offsets = new Int32Array(decoded.length).fill(-1);
  const offsetsAlone = offsets.slice();
  const samples = decoded.map(({ name, labels, kind, value, flags }, place): PlannedSample => {
    if (!Object.is(value, 0)) {
      offsets[place] = layout.valueOffsets[values]!;
      offsetsAlone[place] = 8 * values++;
    }
    return { series: { name, labels, kind }, flags };
  });
  return { layout, samples, offsets, offsetsAlone };
}

/** Fragments of one plan at rising instants. */
interface Group {
  readonly plan: Plan;
  readonly timestampsMs: number[];
  readonly places: Place[];
}

/**
 * Gathers the fragments of one block of one host, added in order of time, and turns them into columns. Fragments of one
 * layout become columns by copying values from where they stand; those of several layouts are folded (R4).
 */
export class BlockColumns {
  readonly #plans: Plans;
  readonly #groups: Group[] = [];
  fragments = 0;

  constructor(plans: Plans) {
    this.#plans = plans;
  }

  /** @param layout - its number, as in {@link Plans.of} */
  add(timestampMs: number, place: Place, layout: number): void {
    this.fragments++;
    const plan = this.#plans.of(place, layout);
    for (const group of this.#groups) {
      if (group.plan !== plan || group.timestampsMs.at(-1)! >= timestampMs) continue;
      group.timestampsMs.push(timestampMs);
      group.places.push(place);
      return;
    }
    this.#groups.push({ plan, timestampsMs: [timestampMs], places: [place] });
  }

  /** The columns of what was added, by series key. @param wants - which series get one; all by default */
  columns(wants: (series: Series) => boolean = () => true): SeriesColumn[] {
    const [first, ...others] = this.#groups;
    if (first === undefined) return [];
    if (others.length === 0) return columnsOf(first, wants);
    const parts = new Map<string, SeriesColumn[]>();
    for (const group of this.#groups) {
      for (const column of columnsOf(group, wants)) {
        const key = seriesKey(column.series);
        const known = parts.get(key);
        if (known === undefined) parts.set(key, [column]);
        else known.push(column);
      }
    }
    return [...parts.entries()]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([, columns]) => (columns.length === 1 ? columns[0]! : mergeColumns(columns).column));
  }
}

function columnsOf(
  { plan, timestampsMs, places }: Group,
  wants: (series: Series) => boolean,
): SeriesColumn[] {
  const wanted = [...plan.samples.keys()].filter((index) => wants(plan.samples[index]!.series));
  const instants = new Float64Array(timestampsMs);
  const rows = places.length;
  // Column by column.
  const values = new Float64Array(rows * wanted.length);
  const words = new Uint32Array(values.buffer);
  for (let row = 0; row < rows; row++) {
    const { view, offset, whole } = places[row]!;
    const offsets = whole === offset ? plan.offsets : plan.offsetsAlone;
    for (let i = 0; i < wanted.length; i++) {
      const valueOffset = offsets[wanted[i]!]!;
      if (valueOffset < 0) continue;
      const at = offset + valueOffset;
      const to = i * rows + row;
      const value = view.getFloat64(at, true);
      if (!Number.isNaN(value)) values[to] = value;
      else {
        // A number may lose the payload of a NaN.
        words[2 * to] = view.getUint32(at, true);
        words[2 * to + 1] = view.getUint32(at + 4, true);
      }
    }
  }
  const unmarked = new Uint32Array(rows);
  return wanted.map((index, i) => {
    const { series, flags } = plan.samples[index]!;
    return {
      series,
      timestampsMs: instants,
      values: values.subarray(i * rows, (i + 1) * rows),
      flags: flags === 0 ? unmarked : new Uint32Array(rows).fill(flags),
    };
  });
}
