import { decodeSamples, type Kind, type Label } from "@mon/store";
import { fieldEnd, tag, varintEnd } from "@mon/store/driver";
import { type PartNumbers, shapeOf, targetLabels } from "../segments/series-parts.ts";

/** The part of a {@link SeriesList} that similar hosts share. */
interface SharedList {
  readonly shapes: Int32Array;
  readonly kinds: Uint32Array;
  /** The numbers of its metric names. The series of `names[i]` are at the places from `nameStarts[i]` to before `nameStarts[i + 1]`. */
  readonly names: Int32Array;
  readonly nameStarts: Int32Array;
}

/** The series of canonical samples in the journal, by their position in the fragment. */
export interface SeriesList extends SharedList {
  /** Indexes into {@link SeriesLists.targetLabels}. */
  readonly targetLabels: Int32Array;
  /** Undefined when no sample has flags. */
  readonly flags: Uint32Array | undefined;
  /** The offset of each value in the whole fragment, and in its values-only form; −1 for +0. Undefined if all values are +0. */
  readonly values: { readonly whole: Int32Array; readonly alone: Int32Array } | undefined;
}

/** A metric name of a generation, with the numbers of its shapes. */
export interface MetricName {
  readonly number: number;
  readonly shapes: number[];
}

/** The names of target labels as fields, by their length. No two of them have the same length. */
const targetFields: (Uint8Array | undefined)[] = [];
for (const name of targetLabels)
  targetFields[name.length] = Uint8Array.of(tag.labelName, name.length, ...Buffer.from(name));

/** Splits canonical samples into shapes and target labels. Each distinct shape is decoded once. */
export class SeriesLists {
  readonly targetLabels: (readonly Label[])[] = [];
  readonly names: Map<string, MetricName> = new Map();
  /** By a hash of their shapes. */
  readonly #shared = new Map<number, SharedList>();
  readonly #nameOfShape: number[] = [];
  readonly #shapes: PartNumbers;
  /** These two maps are keyed by the encoded fields. */
  readonly #shapeNumbers = new Map<string, number>();
  readonly #targetNumbers = new Map<string, number>();
  #shape = Buffer.alloc(0);
  #target = Buffer.alloc(0);

  constructor(shapes: PartNumbers) {
    this.#shapes = shapes;
  }

  listOf(bytes: Uint8Array): SeriesList {
    const offsets = [0];
    for (let at = 0; at < bytes.length; offsets.push(at)) at = fieldEnd(bytes, at);
    const count = offsets.length - 1;
    const shapes = new Int32Array(count);
    const targets = new Int32Array(count);
    const kinds = new Uint32Array(count);
    let flags: Uint32Array | undefined;
    let values: SeriesList["values"];
    let lastTargetLength = -1;
    for (let place = 0, valueCount = 0; place < count; place++) {
      const start = offsets[place]!;
      const end = offsets[place + 1]!;
      if (this.#shape.length < end - start) {
        this.#shape = Buffer.alloc(2 * (end - start));
        this.#target = Buffer.alloc(2 * (end - start));
        lastTargetLength = -1;
      }
      const shape = this.#shape;
      const target = this.#target;
      let shapeLength = 0;
      let targetLength = 0;
      let targetChanges = 0;
      let at = varintEnd(bytes, start + 1);
      for (const nameEnd = fieldEnd(bytes, at); at < nameEnd; at++) shape[shapeLength++] = bytes[at]!;
      if (at < end && bytes[at] === tag.value) {
        values ??= { whole: new Int32Array(count).fill(-1), alone: new Int32Array(count).fill(-1) };
        values.whole[place] = at + 1;
        values.alone[place] = 8 * valueCount++;
        at += 9;
      }
      while (at < end && bytes[at] === tag.labels) {
        const labelEnd = fieldEnd(bytes, at);
        if (!isTargetLabel(bytes, at)) for (; at < labelEnd; at++) shape[shapeLength++] = bytes[at]!;
        for (; at < labelEnd; at++) {
          targetChanges |= target[targetLength]! ^ bytes[at]!;
          target[targetLength++] = bytes[at]!;
        }
      }
      if (at + 2 === end && bytes[at] === tag.kind) kinds[place] = bytes[at + 1]!;
      else if (at < end) {
        const sample = decodeSamples(bytes.subarray(start, end))[0]!;
        kinds[place] = sample.kind satisfies Kind;
        flags ??= new Uint32Array(count);
        flags[place] = sample.flags;
      }
      shapes[place] = this.#shapeNumber(shape.toString("latin1", 0, shapeLength), bytes, start, end);
      targets[place] =
        targetChanges === 0 && targetLength === lastTargetLength
          ? targets[place - 1]!
          : this.#targetNumber(target.toString("latin1", 0, targetLength), bytes, start, end);
      lastTargetLength = targetLength;
    }
    return { targetLabels: targets, flags, values, ...this.#share(shapes, kinds) };
  }

  #share(shapes: Int32Array, kinds: Uint32Array): SharedList {
    let hash = 0;
    for (let i = 0; i < shapes.length; i++) hash = (Math.imul(31, hash) + shapes[i]!) | 0;
    const known = this.#shared.get(hash);
    if (
      known?.shapes.length === shapes.length &&
      shapes.every((shape, i) => shape === known.shapes[i] && kinds[i] === known.kinds[i])
    )
      return known;
    const list = { shapes, kinds, ...this.#namesOf(shapes) };
    this.#shared.set(hash, list);
    return list;
  }

  /** Canonical samples are sorted by name, so the series of a metric follow each other. */
  #namesOf(shapes: Int32Array): Pick<SeriesList, "names" | "nameStarts"> {
    const names: number[] = [];
    const starts: number[] = [];
    for (let place = 0; place < shapes.length; place++) {
      const name = this.#nameOfShape[shapes[place]!]!;
      if (name === names.at(-1)) continue;
      names.push(name);
      starts.push(place);
    }
    starts.push(shapes.length);
    return { names: new Int32Array(names), nameStarts: new Int32Array(starts) };
  }

  #shapeNumber(fields: string, bytes: Uint8Array, start: number, end: number): number {
    let number = this.#shapeNumbers.get(fields);
    if (number === undefined) {
      const shape = shapeOf(decodeSamples(bytes.subarray(start, end))[0]!);
      number = this.#shapes.numberOf(shape);
      this.#shapeNumbers.set(fields, number);
      const name = this.names.get(shape.name) ?? { number: this.names.size, shapes: [] };
      this.names.set(shape.name, name);
      name.shapes.push(number);
      this.#nameOfShape[number] = name.number;
    }
    return number;
  }

  #targetNumber(fields: string, bytes: Uint8Array, start: number, end: number): number {
    let number = this.#targetNumbers.get(fields);
    if (number === undefined) {
      const { labels } = decodeSamples(bytes.subarray(start, end))[0]!;
      number = this.targetLabels.push(labels.filter(({ name }) => targetLabels.has(name))) - 1;
      this.#targetNumbers.set(fields, number);
    }
    return number;
  }
}

function isTargetLabel(bytes: Uint8Array, start: number): boolean {
  const at = varintEnd(bytes, start + 1);
  const length = bytes[at + 1]!;
  const field =
    at < fieldEnd(bytes, start) && length < targetFields.length ? targetFields[length] : undefined;
  if (field === undefined) return false;
  for (let i = 0; i < field.length; i++) if (bytes[at + i] !== field[i]) return false;
  return true;
}
