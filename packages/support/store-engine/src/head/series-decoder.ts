import { decodeSamples, type Kind, type Label, type Series } from "@mon/store";
import { fieldEnd, tag, varintEnd } from "@mon/store/internal";
import { ByteTable } from "../segments/byte-table.ts";

/** The approximate memory of a series or of an array of labels, and of a label without its text. */
const objectBytes = 48;
const labelBytes = 72;

/** Decodes the series of canonical samples that no catalogue has. Each distinct name and label is decoded once, and is then shared. */
export class SeriesDecoder {
  readonly #fields = new ByteTable();
  /** By the number of a field. A metric name is the value of a label without a name. */
  readonly #decoded: Label[] = [];
  /** The labels of the previous series, and the numbers of their fields. */
  #lastLabels: readonly Label[] = [];
  readonly #lastNumbers: number[] = [];
  readonly #labels: Label[] = [];
  #seriesBytes = 0;

  /** The approximate memory of all that it has decoded. */
  get memoryBytes(): number {
    return 2 * this.#fields.memoryBytes + labelBytes * this.#decoded.length + this.#seriesBytes;
  }

  /** Returns the series of the sample in [`start`, `end`). */
  decode(bytes: Uint8Array, view: DataView, start: number, end: number, kind: Kind): Series {
    const last = this.#lastLabels;
    const labels = this.#labels;
    let sample: Series | undefined;
    const nameStart = varintEnd(bytes, start + 1);
    let at = fieldEnd(bytes, nameStart);
    const name = this.#fields.numberOf(view, nameStart, at);
    if (name === this.#decoded.length) {
      sample = decodeSamples(bytes.subarray(start, end))[0]!;
      this.#decoded.push({ name: "", value: sample.name });
    }
    if (at < end && bytes[at] === tag.value) at += 9;
    let count = 0;
    let isSame = true;
    for (; at < end && bytes[at] === tag.labels; count++) {
      let next = count < last.length ? this.#fields.endAt(this.#lastNumbers[count]!, view, at, end) : -1;
      if (next < 0) {
        isSame = false;
        next = fieldEnd(bytes, at);
        this.#lastNumbers[count] = this.#fields.numberOf(view, at, next);
      }
      const number = this.#lastNumbers[count]!;
      if (number === this.#decoded.length) {
        sample ??= decodeSamples(bytes.subarray(start, end))[0]!;
        this.#decoded.push(sample.labels[count]!);
      }
      labels[count] = this.#decoded[number]!;
      at = next;
    }
    if (!isSame || count !== last.length) this.#lastLabels = labels.slice(0, count);
    this.#seriesBytes += objectBytes + (this.#lastLabels === last ? 0 : objectBytes + 8 * count);
    return { name: this.#decoded[name]!.value, labels: this.#lastLabels, kind };
  }
}
