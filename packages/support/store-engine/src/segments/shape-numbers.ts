import type { Label } from "@mon/store";
import { ByteTable } from "./byte-table.ts";
import { type Shape, targetLabels } from "./series-parts.ts";
import { type LabelSource, ShapeList } from "./shape-list.ts";

/** The number of decoded shapes that are kept. The hosts of a uniform fleet have the same few. */
const recentShapes = 4_096;
/** The approximate memory of an entry for a label. Its object and its text belong to the source of the shape. */
const labelBytes = 56;
/** Stands for the number of a label that belongs to the target. */
const ofTarget = -1;

let tuple = new Uint32Array(64);
let tupleView = new DataView(tuple.buffer);

function reserveTuple(length: number): void {
  if (length <= tuple.length) return;
  tuple = new Uint32Array(2 * length);
  tupleView = new DataView(tuple.buffer);
}

/** Numbers shapes from 0, in the order in which they are first seen. It keeps each label once, and builds no keys. */
export class ShapeNumbers implements LabelSource {
  /** The distinct labels and metric names, by their number. */
  readonly labels: Label[] = [];
  /** Holds the numbers of each shape's name and labels. */
  readonly #tuples = new ByteTable();
  readonly #names = new Map<string, number>();
  readonly #values = new Map<string, Map<string, number>>();
  /** The labels that the previous shape had at each position, and their numbers. Most of them are the same objects in the next. */
  readonly #lastLabels: Label[] = [];
  readonly #lastNumbers: number[] = [];
  readonly #recent = new Map<number, Shape>();
  /** The source of the last list, and for each of its labels the number in here plus 1, or 0. */
  #source: LabelSource | undefined;
  #ofSource = new Int32Array(0);

  get size(): number {
    return this.#tuples.size;
  }

  get memoryBytes(): number {
    return this.#tuples.memoryBytes + this.#ofSource.byteLength + labelBytes * this.labels.length;
  }

  /** Returns the number of a shape. It ignores the labels of targets, so a whole series may be given. */
  numberOf({ name, labels }: Shape): number {
    reserveTuple(labels.length + 1);
    tuple[0] = this.#nameNumber(name);
    let length = 1;
    for (let i = 0; i < labels.length; i++) {
      const label = labels[i]!;
      if (i === this.#lastLabels.length || label !== this.#lastLabels[i]) {
        this.#lastLabels[i] = label;
        this.#lastNumbers[i] = this.#labelNumber(label);
      }
      if (this.#lastNumbers[i] !== ofTarget) tuple[length++] = this.#lastNumbers[i]!;
    }
    return this.#tuples.numberOf(tupleView, 0, 4 * length);
  }

  /** As {@link numberOf}, for a shape of a segment. The long labels of a pod recur in dozens of shapes, and are looked up once. */
  numberIn({ labels: source, numbers, starts }: ShapeList, index: number): number {
    if (source !== this.#source) {
      this.#source = source;
      this.#ofSource = new Int32Array(0);
    }
    const first = starts[index]!;
    const length = starts[index + 1]! - first;
    reserveTuple(length);
    for (let i = 0; i < length; i++) {
      const own = numbers[first + i]!;
      if (own >= this.#ofSource.length)
        this.#ofSource = new Int32Array(this.#ofSource.buffer.transfer(8 * own + 64));
      if (this.#ofSource[own] === 0) {
        const label = source.labelAt(own);
        this.#ofSource[own] = 1 + (i === 0 ? this.#nameNumber(label.value) : this.#labelNumber(label));
      }
      tuple[i] = this.#ofSource[own]! - 1;
    }
    return this.#tuples.numberOf(tupleView, 0, 4 * length);
  }

  /** The number of distinct metric names. */
  get nameCount(): number {
    return this.#names.size;
  }

  /** Returns the number that a shape's metric name has among the {@link labels}. */
  nameOf(number: number): number {
    return this.#tuples.view.getUint32(this.#tuples.startOf(number), true);
  }

  labelAt(number: number): Label {
    return this.labels[number]!;
  }

  at(number: number): Shape {
    const known = this.#recent.get(number);
    if (known !== undefined) return known;
    const { view } = this.#tuples;
    const start = this.#tuples.startOf(number);
    const labels = new Array<Label>((this.#tuples.startOf(number + 1) - start) / 4 - 1);
    for (let i = 0; i < labels.length; i++) labels[i] = this.labels[view.getUint32(start + 4 * i + 4, true)]!;
    const shape = { name: this.labels[view.getUint32(start, true)]!.value, labels };
    if (this.#recent.size === recentShapes) this.#recent.clear();
    this.#recent.set(number, shape);
    return shape;
  }

  /** Returns the shapes so far, by number. */
  list(): ShapeList {
    const starts = new Uint32Array(this.size + 1).map((_, number) => this.#tuples.startOf(number) / 4);
    return new ShapeList(this, new Uint32Array(this.#tuples.bytes.buffer, 0, starts[this.size]), starts);
  }

  #nameNumber(name: string): number {
    return this.#names.get(name) ?? this.#add(this.#names, { name: "__name__", value: name });
  }

  #labelNumber(label: Label): number {
    let values = this.#values.get(label.name);
    if (values === undefined) {
      if (targetLabels.has(label.name)) return ofTarget;
      values = new Map();
      this.#values.set(label.name, values);
    }
    return values.get(label.value) ?? this.#add(values, label);
  }

  #add(values: Map<string, number>, label: Label): number {
    values.set(label.value, this.labels.length);
    return this.labels.push(label) - 1;
  }
}
