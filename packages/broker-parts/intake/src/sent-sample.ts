import { compareRuns, tag } from "@mon/store/internal";
import { isLabelField, isSampleField } from "./mistyped-field.ts";
import { WireReader } from "./wire-reader.ts";

/** The byte ranges of a label's name and value. An absent string is an empty range. */
export interface SentLabel {
  nameStart: number;
  nameEnd: number;
  valueStart: number;
  valueEnd: number;
}

/** Maximum number of labels that are recorded, which is the highest limit that rules can set. Further labels are only counted. */
const labelsKept = 1_000;

/** The offsets of an encoded sample's fields, not yet validated. One object is reused for all samples. */
export class SentSample {
  nameStart = 0;
  nameEnd = 0;
  /** The offset of the value's eight bytes, or −1 if the sample has no value field. */
  valueStart = -1;
  /** As a signed 32-bit integer. */
  kind = 0;
  flags = 0;
  /** Valid up to {@link SentSample.labelCount}. */
  readonly labels: SentLabel[] = [];
  labelCount = 0;
  /** The tag of the first field with a wrong type, or 0. */
  mistypedTag = 0;
  /** The index of the label that has the mistyped field, or −1 if the field belongs to the sample itself. */
  mistypedLabel = -1;
  readonly #reader = new WireReader();
  readonly #labelReader = new WireReader();

  /** Resets all parts. */
  clear(): void {
    this.nameStart = 0;
    this.nameEnd = 0;
    this.valueStart = -1;
    this.kind = 0;
    this.flags = 0;
    this.labelCount = 0;
    this.mistypedTag = 0;
  }

  /** Reads the `mon.v1.Sample` in `bytes[start, end)`. @throws {MalformedError} */
  read(bytes: Uint8Array, start: number, end: number): void {
    this.clear();
    const reader = this.#reader;
    reader.open(bytes, start, end);
    while (!reader.done) {
      const fieldTag = reader.tag();
      switch (fieldTag) {
        case tag.name:
          this.nameStart = reader.content();
          this.nameEnd = reader.position;
          break;
        case tag.value:
          this.valueStart = reader.fixed(8);
          break;
        case tag.labels:
          this.#readLabel(bytes, reader.content(), reader.position);
          break;
        case tag.kind:
          this.kind = reader.uint32() | 0;
          break;
        case tag.flags:
          this.flags = reader.uint32();
          break;
        default:
          if (isSampleField(fieldTag)) this.#note(fieldTag, -1);
          reader.skip(fieldTag);
      }
    }
  }

  /** Drops labels without a value, which Prometheus treats as absent. Keeps the order of the others. */
  dropEmptyLabels(): void {
    const { labels } = this;
    let kept = 0;
    for (let i = 0; i < this.labelCount; i++) {
      const label = labels[i]!;
      if (label.valueStart === label.valueEnd) continue;
      labels[i] = labels[kept]!;
      labels[kept++] = label;
    }
    this.labelCount = kept;
  }

  /** Sorts the labels by name, bytewise. Stable. */
  sortLabels(bytes: Uint8Array): void {
    const { labels } = this;
    for (let i = 1; i < this.labelCount; i++) {
      const label = labels[i]!;
      let place = i;
      for (; place > 0 && compareNames(bytes, labels[place - 1]!, label) > 0; place--)
        labels[place] = labels[place - 1]!;
      labels[place] = label;
    }
  }

  /** Adds an empty label. */
  addLabel(): SentLabel {
    const place = Math.min(this.labelCount++, labelsKept);
    const label = this.labels[place] ?? { nameStart: 0, nameEnd: 0, valueStart: 0, valueEnd: 0 };
    this.labels[place] = label;
    label.nameStart = 0;
    label.nameEnd = 0;
    label.valueStart = 0;
    label.valueEnd = 0;
    return label;
  }

  #readLabel(bytes: Uint8Array, start: number, end: number): void {
    const label = this.addLabel();
    const reader = this.#labelReader;
    reader.open(bytes, start, end);
    while (!reader.done) {
      const fieldTag = reader.tag();
      if (fieldTag === tag.labelName) {
        label.nameStart = reader.content();
        label.nameEnd = reader.position;
      } else if (fieldTag === tag.labelValue) {
        label.valueStart = reader.content();
        label.valueEnd = reader.position;
      } else {
        if (isLabelField(fieldTag)) this.#note(fieldTag, this.labelCount - 1);
        reader.skip(fieldTag);
      }
    }
  }

  #note(fieldTag: number, label: number): void {
    if (this.mistypedTag !== 0) return;
    this.mistypedTag = fieldTag;
    this.mistypedLabel = label;
  }
}

/** The order of two labels' names, bytewise. */
export function compareNames(bytes: Uint8Array, a: SentLabel, b: SentLabel): number {
  return compareRuns(bytes, a.nameStart, a.nameEnd, b.nameStart, b.nameEnd);
}
