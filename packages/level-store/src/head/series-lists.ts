import { decodeSamples, type Kind, type Label, type Series } from "@mon/store";
import { type Catalogue, fieldEnd, tag, varintEnd } from "@mon/store/driver";
import { viewOf } from "../database/key.ts";
import { PartNumbers, partOf, targetLabels } from "../segments/series-parts.ts";
import { SeriesDecoder } from "./series-decoder.ts";

/** The series of canonical samples in the journal, by their place in the fragment. */
export interface SeriesList {
  /** The catalogue's own objects, where it had the series with the same kind when the list was made. */
  readonly series: readonly Series[];
  /** For each metric name, its number and the end of its places. Canonical samples are sorted by name. */
  readonly names: Int32Array;
  /** The labels that all series have. A selector that one of them fails skips the list. */
  readonly common: readonly Label[];
  /** Indexes into {@link SeriesLists.targetLabels}: one for all series, or one for each. See {@link targetLabelsAt}. */
  readonly targetLabels: number | Int32Array;
  /** Undefined when no sample has flags. */
  readonly flags: Uint32Array | undefined;
  /** The offset of each value in the whole fragment, and in its values-only form; −1 for +0. Undefined if all values are +0. */
  readonly values: { readonly whole: Int32Array; readonly alone: Int32Array } | undefined;
  /** Whether other hosts may have the same list. */
  readonly isShared: boolean;
}

export function targetLabelsAt({ targetLabels }: SeriesList, place: number): number {
  return typeof targetLabels === "number" ? targetLabels : targetLabels[place]!;
}

/** The approximate memory of a list without series, and of each place with its name and its offsets. */
const listBytes = 700;
const placeBytes = 24;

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
  #lastCommon: readonly Label[] = [];
  #listBytes = 0;

  /** @param catalogue - without it, all series are decoded */
  constructor(catalogue: Catalogue | undefined) {
    this.#catalogue = catalogue;
  }

  get memoryBytes(): number {
    return this.#listBytes + this.#decoder.memoryBytes;
  }

  /** @param hostId - the host whose definitions these are; undefined for a layout, which hosts share */
  listOf(bytes: Uint8Array, hostId: string | undefined): SeriesList {
    const view = viewOf(bytes);
    const found = hostId === undefined ? undefined : this.#catalogue?.host(hostId)?.dictionary?.find(bytes);
    let count = 0;
    for (let at = 0; at < bytes.length; count++) at = fieldEnd(bytes, at);
    const series = new Array<Series>(count);
    let flags: Uint32Array | undefined;
    let values: SeriesList["values"];
    for (let place = 0, start = 0, valueCount = 0; place < count; place++) {
      const end = fieldEnd(bytes, start);
      let at = fieldEnd(bytes, varintEnd(bytes, start + 1));
      if (at < end && bytes[at] === tag.value) {
        values ??= { whole: new Int32Array(count).fill(-1), alone: new Int32Array(count).fill(-1) };
        values.whole[place] = at + 1;
        values.alone[place] = 8 * valueCount++;
        at += 9;
      }
      while (at < end && bytes[at] === tag.labels) at = fieldEnd(bytes, at);
      // The journal holds only valid kinds.
      let kind = (at + 2 === end && bytes[at] === tag.kind ? bytes[at + 1]! : 0) as Kind;
      if (at < end && kind === 0) {
        const sample = decodeSamples(bytes.subarray(start, end))[0]!;
        kind = sample.kind;
        flags ??= new Uint32Array(count);
        flags[place] = sample.flags;
      }
      const slot = found === undefined ? -1 : found.slots[place]!;
      const known = slot < 0 ? undefined : this.#catalogue!.table.at(found!.dictionary.numberAt(slot));
      if (known === undefined) series[place] = this.#decoder.decode(bytes, view, start, end, kind);
      else series[place] = known.kind === kind ? known : { name: known.name, labels: known.labels, kind };
      start = end;
    }
    this.#listBytes += listBytes + placeBytes * count;
    return {
      series,
      names: this.#namesOf(series),
      common: this.#commonOf(series),
      targetLabels: this.#targetLabelsOf(series),
      flags,
      values,
      isShared: hostId === undefined,
    };
  }

  #namesOf(series: readonly Series[]): Int32Array {
    const names: number[] = [];
    for (let place = 0; place < series.length; place++) {
      const { name } = series[place]!;
      if (place + 1 < series.length && series[place + 1]!.name === name) continue;
      if (!this.names.has(name)) this.names.set(name, this.names.size);
      names.push(this.names.get(name)!, place + 1);
    }
    return new Int32Array(names);
  }

  #commonOf(series: readonly Series[]): readonly Label[] {
    let common = series[0]?.labels ?? [];
    for (let place = 1; place < series.length && common.length > 0; place++) {
      const { labels } = series[place]!;
      if (labels !== series[place - 1]!.labels && !common.every((label) => labels.includes(label)))
        common = common.filter((label) => labels.includes(label));
    }
    if (!areSame(common, this.#lastCommon)) this.#lastCommon = common;
    return this.#lastCommon;
  }

  #targetLabelsOf(series: readonly Series[]): number | Int32Array {
    const first = this.#targetLabelsNumber(series[0]?.labels ?? []);
    let numbers: Int32Array | undefined;
    for (let place = 1, number = first; place < series.length; place++) {
      const { labels } = series[place]!;
      if (labels !== series[place - 1]!.labels) number = this.#targetLabelsNumber(labels);
      if (number !== first) numbers ??= new Int32Array(series.length).fill(first);
      if (numbers !== undefined) numbers[place] = number;
    }
    return numbers ?? first;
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

function areSame(a: readonly Label[], b: readonly Label[]): boolean {
  return a.length === b.length && a.every((label, i) => label === b[i]);
}
