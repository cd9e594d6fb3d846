import { decodeSamples, type Kind, type Label, type Series } from "@mon/store";
import { type Catalogue, fieldEnd, type SampleSlots, tag, varintEnd } from "@mon/store/internal";
import { viewOf } from "../database/key.ts";
import { NumberTable } from "../segments/number-table.ts";
import { haveSameTarget } from "../segments/series-parts.ts";
import { SeriesDecoder } from "./series-decoder.ts";

/** The offset of each value in a whole fragment, and in its values-only form; −1 for +0. */
interface ValueOffsets {
  readonly whole: Int32Array;
  readonly alone: Int32Array;
}

/** The columns of a list. Its places and its runs end where those of the next list begin. */
const ofList = { firstPlace: 0, firstRun: 1, traits: 2 } as const;
const trait = { isShared: 1, hasSeveralTargets: 2 } as const;
/** The columns of a run of places with the same metric name. */
const ofRun = { name: 0, end: 1 } as const;

/** The memory of an element of an array, with its share of the spare capacity. */
const elementBytes = 10;

/**
 * The series of one generation, in lists. A list has the series of a layout, which hosts share, or consecutive definitions of one
 * host. A series in a list is identified by its place, a number that is unique in the generation. Only the last list can grow.
 *
 * The lists refer to the series of the catalogue instead of copying their labels. Those objects never change, so a list stays valid
 * when the catalogue evicts, retires or renumbers its series.
 */
export class SeriesLists {
  /** The numbers of the metric names. */
  readonly names: Map<string, number> = new Map();
  /** By place. These are the catalogue's own objects, where it had the series with the same kind when they were added. */
  readonly series: Series[] = [];
  /** By place, for the few samples that have flags. */
  readonly flags: Map<number, number> = new Map();
  /** For each list, the labels that all its series have. A selector that one of them fails skips the list. */
  readonly common: (readonly Label[])[] = [];
  readonly #lists = new NumberTable(Object.keys(ofList).length);
  readonly #runs = new NumberTable(Object.keys(ofRun).length);
  /** For each place, the position of its definition in the journal's file. */
  readonly #positions = new NumberTable(1);
  /** By shared list. */
  readonly #values = new Map<number, ValueOffsets>();
  #lastShared = -1;
  readonly #catalogue: Catalogue | undefined;
  readonly #decoder = new SeriesDecoder();

  /** @param catalogue - without it, all series are decoded */
  constructor(catalogue: Catalogue | undefined) {
    this.#catalogue = catalogue;
  }

  get size(): number {
    return this.#lists.size;
  }

  get memoryBytes(): number {
    const tables = this.#lists.memoryBytes + this.#runs.memoryBytes + this.#positions.memoryBytes;
    return tables + elementBytes * (this.series.length + this.size) + this.#decoder.memoryBytes;
  }

  firstPlaceOf(list: number): number {
    return list < this.size ? this.#lists.get(list, ofList.firstPlace) : this.series.length;
  }

  firstRunOf(list: number): number {
    return list < this.size ? this.#lists.get(list, ofList.firstRun) : this.#runs.size;
  }

  /** Returns the number of a run's metric name. */
  nameOf(run: number): number {
    return this.#runs.get(run, ofRun.name);
  }

  /** Returns the place that follows a run. */
  endOf(run: number): number {
    return this.#runs.get(run, ofRun.end);
  }

  /** Whether a list is that of a layout, which other hosts may have too. */
  isShared(list: number): boolean {
    return (this.#lists.get(list, ofList.traits) & trait.isShared) !== 0;
  }

  /** Whether all series of a list have the same target labels. */
  hasOneTarget(list: number): boolean {
    return (this.#lists.get(list, ofList.traits) & trait.hasSeveralTargets) === 0;
  }

  /** Returns the offsets of the values of a shared list, from its first place on. */
  valuesOf(list: number): ValueOffsets {
    return this.#values.get(list)!;
  }

  /** Returns the position of a definition in the journal's file. */
  positionOf(place: number): number {
    return this.#positions.get(place, 0) >>> 0;
  }

  /** Adds the list of a whole fragment's layout. */
  addShared(fragment: Uint8Array): number {
    const list = this.#create(trait.isShared);
    this.#append(fragment, undefined);
    const count = this.series.length - this.firstPlaceOf(list);
    const values = { whole: new Int32Array(count).fill(-1), alone: new Int32Array(count).fill(-1) };
    for (let i = 0, start = 0, valueCount = 0; i < count; i++, start = fieldEnd(fragment, start)) {
      const at = fieldEnd(fragment, varintEnd(fragment, start + 1));
      if (at === fieldEnd(fragment, start) || fragment[at] !== tag.value) continue;
      values.whole[i] = at + 1;
      values.alone[i] = 8 * valueCount++;
    }
    this.#values.set(list, values);
    this.#lastShared = list;
    return list;
  }

  /** Adds an empty list for {@link define}. */
  addOwn(): number {
    return this.#create(0);
  }

  /** Appends definitions of a host to the last list. @param definitions - canonical samples */
  define(definitions: Uint8Array, positions: readonly number[], hostId: string): void {
    const first = this.series.length;
    this.#append(definitions, this.#catalogue?.host(hostId)?.dictionary?.find(definitions));
    for (let i = 0; i < positions.length; i++) this.#positions.set(first + i, 0, positions[i]!);
  }

  /** Removes the lists that follow the last shared one. */
  removeOwn(): void {
    const size = this.#lastShared + 1;
    const places = this.firstPlaceOf(size);
    if (this.flags.size > 0)
      for (let place = places; place < this.series.length; place++) this.flags.delete(place);
    this.#runs.size = this.firstRunOf(size);
    this.#positions.size = this.series.length = places;
    this.#lists.size = this.common.length = size;
  }

  #create(traits: number): number {
    const list = this.#lists.add();
    this.#lists.set(list, ofList.firstPlace, this.series.length);
    this.#lists.set(list, ofList.firstRun, this.#runs.size);
    this.#lists.set(list, ofList.traits, traits);
    this.common.push(noLabels);
    return list;
  }

  #append(bytes: Uint8Array, found: SampleSlots | undefined): void {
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
        this.flags.set(this.series.length, sample.flags);
      }
      const slot = found === undefined ? -1 : found.slots[index]!;
      const known = slot < 0 ? undefined : this.#catalogue!.table.at(found!.dictionary.numberAt(slot));
      if (known === undefined) {
        view ??= viewOf(bytes);
        this.#add(this.#decoder.decode(bytes, view, start, end, kind));
      } else this.#add(known.kind === kind ? known : { name: known.name, labels: known.labels, kind });
      start = end;
    }
  }

  #add(one: Series): void {
    const list = this.size - 1;
    const runs = this.#runs;
    const { name, labels } = one;
    const place = this.series.push(one) - 1;
    this.#positions.add();
    const previous = place === this.firstPlaceOf(list) ? undefined : this.series[place - 1];
    if (previous?.name !== name) {
      if (!this.names.has(name)) this.names.set(name, this.names.size);
      runs.set(runs.add(), ofRun.name, this.names.get(name)!);
    }
    runs.set(runs.size - 1, ofRun.end, place + 1);

    if (previous === undefined) this.common[list] = labels;
    else if (labels !== previous.labels) {
      this.common[list] = commonOf(this.common[list]!, labels);
      if (this.hasOneTarget(list) && !haveSameTarget(labels, previous.labels))
        this.#lists.set(list, ofList.traits, this.#lists.get(list, ofList.traits) | trait.hasSeveralTargets);
    }
  }
}

const noLabels: readonly Label[] = [];

/** Returns those of some labels that are also in a second list, or the same array if all are. Equal labels are mostly the same object. */
function commonOf(common: readonly Label[], labels: readonly Label[]): readonly Label[] {
  for (let i = 0; i < common.length; i++)
    if (!labels.includes(common[i]!)) return common.filter((label) => labels.includes(label));
  return common;
}
