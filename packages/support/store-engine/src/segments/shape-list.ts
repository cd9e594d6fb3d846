import type { Label } from "@mon/store";
import type { Shape } from "./series-parts.ts";

/** Labels by their number. A metric name is the value of a label `__name__`. */
export interface LabelSource {
  labelAt(number: number): Label;
}

/**
 * Shapes as the numbers of their labels, of which the first is the metric name. Pods have long labels, but each of them recurs in
 * dozens of shapes, so this takes a tenth of the memory of the keys.
 */
export class ShapeList {
  readonly length: number;
  readonly labels: LabelSource;
  readonly numbers: Uint32Array;
  /** For each shape, the index of its first number. One more entry has the end of the last. */
  readonly starts: Uint32Array;

  constructor(labels: LabelSource, numbers: Uint32Array, starts: Uint32Array) {
    this.length = starts.length - 1;
    this.labels = labels;
    this.numbers = numbers;
    this.starts = starts;
  }

  get memoryBytes(): number {
    return this.numbers.byteLength + this.starts.byteLength;
  }

  nameAt(index: number): string {
    return this.labels.labelAt(this.numbers[this.starts[index]!]!).value;
  }

  /** Returns a new object. Its labels are shared. */
  at(index: number): Shape {
    const first = this.starts[index]! + 1;
    const labels = new Array<Label>(this.starts[index + 1]! - first);
    for (let i = 0; i < labels.length; i++) labels[i] = this.labels.labelAt(this.numbers[first + i]!);
    return { name: this.nameAt(index), labels };
  }
}
