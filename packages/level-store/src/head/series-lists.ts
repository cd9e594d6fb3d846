import { decodeSamples, type Kind, type Label, type Series } from "@mon/store";
import { type Catalogue, fieldEnd, type SampleSlots, tag, varintEnd } from "@mon/store/internal";
import { viewOf } from "../database/key.ts";
import { PartNumbers, partOf, targetLabels } from "../segments/series-parts.ts";
import { SeriesDecoder } from "./series-decoder.ts";

/** The series of a layout, or consecutive definitions of one host. The latter kind of list grows, but its places never change. */
export interface SeriesList {
  /** The catalogue's own objects, where it had the series with the same kind when they were added. */
  readonly series: Series[];
  /** For each run of places with the same metric name, the number of the name and the end of the run. */
  readonly names: number[];
  /** The labels that all series have. A selector that one of them fails skips the list. */
  common: readonly Label[];
  /** Indexes into {@link SeriesLists.targetLabels}: one for all series, or one for each. See {@link targetLabelsAt}. */
  targetLabels: number | number[];
  /** By place. It is undefined when no sample has flags. */
  flags: Map<number, number> | undefined;
  /** The offset of each value in the whole fragment, and in its values-only form; −1 for +0. Undefined if all values are +0. */
  values: { readonly whole: Int32Array; readonly alone: Int32Array } | undefined;
  /** Whether it is the list of a layout, which other hosts may have too. */
  readonly isShared: boolean;
}

export function targetLabelsAt({ targetLabels }: SeriesList, place: number): number {
  return typeof targetLabels === "number" ? targetLabels : targetLabels[place]!;
}

/** The approximate memory of a list without series, and of each place with its name and its position in the journal. */
const listBytes = 500;
const placeBytes = 36;

/**
 * Makes the lists of one generation. They refer to the series of the catalogue instead of copying their labels. Those objects never
 * change, so a list stays valid when the catalogue evicts, retires or renumbers its series.
 */
export class SeriesLists {
  /** The numbers of the metric names. */
  readonly names: Map<string, number> = new Map();
  /** The distinct sets of target labels, as parts without a name. */
  readonly targetLabels: PartNumbers = new PartNumbers();
  readonly #catalogue: Catalogue | undefined;
  readonly #decoder = new SeriesDecoder();
  #lastTarget = partOf("", []);
  #listBytes = 0;

  /** @param catalogue - without it, all series are decoded */
  constructor(catalogue: Catalogue | undefined) {
    this.#catalogue = catalogue;
  }

  get memoryBytes(): number {
    return this.#listBytes + this.#decoder.memoryBytes;
  }

  /** Returns the list of a whole fragment's layout. */
  sharedListOf(fragment: Uint8Array): SeriesList {
    const list = this.#create(true);
    this.#append(list, fragment, undefined);
    const count = list.series.length;
    for (
      let place = 0, start = 0, valueCount = 0;
      place < count;
      place++, start = fieldEnd(fragment, start)
    ) {
      const at = fieldEnd(fragment, varintEnd(fragment, start + 1));
      if (at === fieldEnd(fragment, start) || fragment[at] !== tag.value) continue;
      list.values ??= { whole: new Int32Array(count).fill(-1), alone: new Int32Array(count).fill(-1) };
      list.values.whole[place] = at + 1;
      list.values.alone[place] = 8 * valueCount++;
    }
    return list;
  }

  /** Returns an empty list for {@link define}. */
  createOwn(): SeriesList {
    return this.#create(false);
  }

  /** Appends definitions of a host, given as canonical samples. */
  define(list: SeriesList, definitions: Uint8Array, hostId: string): void {
    this.#append(list, definitions, this.#catalogue?.host(hostId)?.dictionary?.find(definitions));
  }

  #create(isShared: boolean): SeriesList {
    this.#listBytes += listBytes;
    return {
      series: [],
      names: [],
      common: [],
      targetLabels: 0,
      flags: undefined,
      values: undefined,
      isShared,
    };
  }

  #append(list: SeriesList, bytes: Uint8Array, found: SampleSlots | undefined): void {
    let view: DataView | undefined;
    for (let index = 0, start = 0; start < bytes.length; index++) {
      const end = fieldEnd(bytes, start);
      let at = fieldEnd(bytes, varintEnd(bytes, start + 1));
      if (at < end && bytes[at] === tag.value) at += 9;
      while (at < end && bytes[at] === tag.labels) at = fieldEnd(bytes, at);
      // The journal holds only valid kinds.
      let kind = (at + 2 === end && bytes[at] === tag.kind ? bytes[at + 1]! : 0) as Kind;
      if (at < end && kind === 0) {
        const sample = decodeSamples(bytes.subarray(start, end))[0]!;
        kind = sample.kind;
        list.flags = (list.flags ?? new Map()).set(list.series.length, sample.flags);
      }
      const slot = found === undefined ? -1 : found.slots[index]!;
      const known = slot < 0 ? undefined : this.#catalogue!.table.at(found!.dictionary.numberAt(slot));
      if (known === undefined) {
        view ??= viewOf(bytes);
        this.#add(list, this.#decoder.decode(bytes, view, start, end, kind));
      } else this.#add(list, known.kind === kind ? known : { name: known.name, labels: known.labels, kind });
      start = end;
    }
  }

  #add(list: SeriesList, one: Series): void {
    const { series, names } = list;
    const { name, labels } = one;
    const previous = series.at(-1);
    const place = series.push(one) - 1;
    this.#listBytes += placeBytes;
    if (previous?.name === name) names[names.length - 1] = place + 1;
    else {
      if (!this.names.has(name)) this.names.set(name, this.names.size);
      names.push(this.names.get(name)!, place + 1);
    }
    if (previous === undefined) list.common = labels;
    else if (labels !== previous.labels) list.common = commonOf(list.common, labels);
    const target =
      labels === previous?.labels ? targetLabelsAt(list, place - 1) : this.#targetLabelsNumber(labels);
    if (place === 0) list.targetLabels = target;
    else if (typeof list.targetLabels !== "number") list.targetLabels.push(target);
    else if (target !== list.targetLabels)
      list.targetLabels = [...new Array<number>(place).fill(list.targetLabels), target];
  }

  #targetLabelsNumber(labels: readonly Label[]): number {
    const last = this.#lastTarget.labels;
    let count = 0;
    let isSame = true;
    for (let i = 0; i < labels.length; i++) {
      if (!isTargetLabel(labels[i]!)) continue;
      isSame &&= count < last.length && last[count] === labels[i];
      count++;
    }
    if (!isSame || count !== last.length) this.#lastTarget = partOf("", labels.filter(isTargetLabel));
    return this.targetLabels.numberOf(this.#lastTarget);
  }
}

function isTargetLabel({ name }: Label): boolean {
  return targetLabels.has(name);
}

/** Returns those of some labels that are also in a second list, or the same array if all are. Equal labels are mostly the same object. */
function commonOf(common: readonly Label[], labels: readonly Label[]): readonly Label[] {
  for (let i = 0; i < common.length; i++)
    if (!labels.includes(common[i]!)) return common.filter((label) => labels.includes(label));
  return common;
}
