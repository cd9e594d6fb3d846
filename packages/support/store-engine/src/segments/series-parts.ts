/**
 * A segment stores a series as two parts. The target is the host and the labels that name it, and the shape is the metric name and
 * all other labels. A fleet of similar hosts has few shapes and few targets for its number of series, so matchers are evaluated on these.
 * Pods have about as many shapes as series, and their segments have a label index.
 */
import type { Kind, Label, Series } from "@mon/store";
import { partLabel } from "@mon/store/internal";

/** A metric name, and labels that do not belong to the target. */
export type Shape = Pick<Series, "name" | "labels">;

/** A shape or a target, with its key. */
export interface SeriesPart {
  /** A JSON array of the name and of each label's name and value. Segments are sorted by it. */
  readonly key: string;
  /** The metric name of a shape, or the host id of a target. */
  readonly name: string;
  readonly labels: readonly Label[];
}

/** The labels that belong to the target. They are part of the format, because they decide the order of series. */
export const targetLabels: ReadonlySet<string> = new Set(["host", "host_id", "host_name", "instance"]);

export function partOf(name: string, labels: readonly Label[]): SeriesPart {
  const texts = [name];
  for (const label of labels) texts.push(label.name, label.value);
  return { key: JSON.stringify(texts), name, labels };
}

let lastParsed = partOf("", []);

/** Keys are mostly parsed in order, so a part shares equal strings and labels with the previous one. Shared strings compare faster. */
export function partFromKey(key: string): SeriesPart {
  const texts: string[] = JSON.parse(key);
  const known = lastParsed.labels;
  const labels = new Array<Label>(texts.length >> 1);
  for (let i = 0; i < labels.length; i++) {
    const name = texts[2 * i + 1]!;
    const value = texts[2 * i + 2]!;
    const isKnown = i < known.length && known[i]!.name === name && known[i]!.value === value;
    labels[i] = isKnown ? known[i]! : { name: name === partLabel ? partLabel : name, value };
  }
  lastParsed = { key, name: texts[0] === lastParsed.name ? lastParsed.name : texts[0]!, labels };
  return lastParsed;
}

/** A part that is given by its key. Its labels take most of its memory, and few readers need them, so they are parsed on first use. */
export class StoredPart implements SeriesPart {
  readonly key: string;
  readonly name: string;
  #labels: readonly Label[] | undefined;

  constructor(key: string, name: string) {
    this.key = key;
    this.name = name;
  }

  get labels(): readonly Label[] {
    this.#labels ??= partFromKey(this.key).labels;
    return this.#labels;
  }
}

/** Returns the metric name of a shape's key. */
export function nameOfKey(key: string): string {
  return JSON.parse(/^\[("(?:[^"\\]|\\.)*")/.exec(key)?.[1] ?? "");
}

export function shapeOf({ name, labels }: Shape): SeriesPart {
  return partOf(
    name,
    labels.filter((label) => !targetLabels.has(label.name)),
  );
}

export function targetOf(hostId: string, labels: readonly Label[]): SeriesPart {
  return partOf(
    hostId,
    labels.filter((label) => targetLabels.has(label.name)),
  );
}

/** Whether the labels of two series of a host give the same target. */
export function haveSameTarget(a: readonly Label[], b: readonly Label[]): boolean {
  if (a === b) return true;
  for (let i = 0, j = 0; ; i++, j++) {
    // Most labels of neighbouring series are the same objects.
    if (i < a.length && j < b.length && a[i] === b[j]) continue;
    while (i < a.length && !targetLabels.has(a[i]!.name)) i++;
    while (j < b.length && !targetLabels.has(b[j]!.name)) j++;
    if (i === a.length || j === b.length) return i === a.length && j === b.length;
    if (a[i]!.name !== b[j]!.name || a[i]!.value !== b[j]!.value) return false;
  }
}

/** Joins the parts of a series. The names of target labels are ASCII, so string order puts them where byte order does. */
export function seriesOf(shape: Shape, target: SeriesPart, kind: Kind): Series {
  const ofShape = shape.labels;
  const ofTarget = target.labels;
  if (ofTarget.length === 0) return { name: shape.name, labels: ofShape, kind };
  const labels = new Array<Label>(ofShape.length + ofTarget.length);
  for (let s = 0, t = 0; s + t < labels.length; ) {
    const isOfShape = t === ofTarget.length || (s < ofShape.length && ofShape[s]!.name < ofTarget[t]!.name);
    labels[s + t] = isOfShape ? ofShape[s++]! : ofTarget[t++]!;
  }
  return { name: shape.name, labels, kind };
}

/** Numbers parts from 0, in the order in which they are first seen. */
export class PartNumbers {
  readonly parts: SeriesPart[] = [];
  readonly #numbers = new Map<string, number>();
  /** Consecutive series mostly have the same target. */
  #last: SeriesPart | undefined;
  #lastNumber = 0;

  numberOf(part: SeriesPart): number {
    if (part === this.#last) return this.#lastNumber;
    let number = this.#numbers.get(part.key);
    if (number === undefined) {
      number = this.parts.push(part) - 1;
      this.#numbers.set(part.key, number);
    }
    this.#last = part;
    this.#lastNumber = number;
    return number;
  }
}
