import { decodeSamples, type Label, type Sample } from "@mon/store";
import { fieldEnd, tag, varintEnd } from "@mon/store/internal";
import { ByteTable } from "../segments/byte-table.ts";

/**
 * Decodes the samples of one host's record, which were validated when they were written. The series of a pod repeat a few long sets
 * of labels, so each distinct set is decoded once, and its samples share one array.
 */
export class RecordDecoder {
  /** Numbers the encoded names, sets of labels, and endings. The arrays below are indexed by these numbers. */
  readonly #fields = new ByteTable();
  readonly #names: string[] = [];
  readonly #labels: (readonly Label[])[] = [];
  readonly #endings: Pick<Sample, "kind" | "flags">[] = [];

  /** Decodes the bytes of a fragment. */
  decode({ buffer, byteOffset, length }: Uint8Array): Sample[] {
    const bytes = new Uint8Array(buffer, byteOffset, length);
    const view = new DataView(buffer, byteOffset, length);
    const samples: Sample[] = [];
    for (let start = 0, end = 0; start < bytes.length; start = end) {
      end = fieldEnd(bytes, start);
      samples.push(this.#sampleAt(bytes, view, start, end));
    }
    return samples;
  }

  #sampleAt(bytes: Uint8Array, view: DataView, start: number, end: number): Sample {
    const nameStart = varintEnd(bytes, start + 1);
    const nameEnd = fieldEnd(bytes, nameStart);
    const hasValue = nameEnd < end && bytes[nameEnd] === tag.value;
    const labelsStart = hasValue ? nameEnd + 9 : nameEnd;
    let labelsEnd = labelsStart;
    while (labelsEnd < end && bytes[labelsEnd] === tag.labels) labelsEnd = fieldEnd(bytes, labelsEnd);
    const nameKey = this.#fields.numberOf(view, nameStart, nameEnd);
    const labelsKey = this.#fields.numberOf(view, labelsStart, labelsEnd);
    const endingKey = this.#fields.numberOf(view, labelsEnd, end);
    const name = this.#names[nameKey];
    const labels = this.#labels[labelsKey];
    const ending = this.#endings[endingKey];
    if (name === undefined || labels === undefined || ending === undefined) {
      const sample = decodeSamples(bytes.subarray(start, end))[0]!;
      if (name === undefined) this.#names[nameKey] = sample.name;
      if (labels === undefined) this.#labels[labelsKey] = sample.labels;
      if (ending === undefined) this.#endings[endingKey] = sample;
      return labels === undefined ? sample : { ...sample, labels };
    }
    const value = hasValue ? view.getFloat64(nameEnd + 1, true) : 0;
    const sample = { name, labels, kind: ending.kind, value, flags: ending.flags };
    if (!Number.isNaN(value)) return sample;
    return {
      ...sample,
      nan: { high: view.getUint32(nameEnd + 5, true), low: view.getUint32(nameEnd + 1, true) },
    };
  }
}
