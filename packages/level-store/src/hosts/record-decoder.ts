import { decodeSamples, type Label, type Sample } from "@mon/store";
import { fieldEnd, tag, varintEnd } from "@mon/store/driver";

/**
 * Decodes the samples of one host's record, which were validated when they were written. The series of a pod repeat a few long sets
 * of labels, so each distinct set is decoded once, and its samples share one array.
 */
export class RecordDecoder {
  /** These maps are keyed by the encoded fields. */
  readonly #names = new Map<string, string>();
  readonly #labels = new Map<string, readonly Label[]>();
  readonly #endings = new Map<string, Pick<Sample, "kind" | "flags">>();

  /** @param canonical - the bytes of a fragment */
  decode(canonical: Uint8Array): Sample[] {
    const bytes = Buffer.from(canonical.buffer, canonical.byteOffset, canonical.length);
    const samples: Sample[] = [];
    for (let start = 0, end = 0; start < bytes.length; start = end) {
      end = fieldEnd(bytes, start);
      samples.push(this.#sampleAt(bytes, start, end));
    }
    return samples;
  }

  #sampleAt(bytes: Buffer, start: number, end: number): Sample {
    const nameStart = varintEnd(bytes, start + 1);
    const nameEnd = fieldEnd(bytes, nameStart);
    const hasValue = nameEnd < end && bytes[nameEnd] === tag.value;
    const labelsStart = hasValue ? nameEnd + 9 : nameEnd;
    let labelsEnd = labelsStart;
    while (labelsEnd < end && bytes[labelsEnd] === tag.labels) labelsEnd = fieldEnd(bytes, labelsEnd);
    const nameKey = bytes.toString("latin1", nameStart, nameEnd);
    const labelsKey = bytes.toString("latin1", labelsStart, labelsEnd);
    const endingKey = bytes.toString("latin1", labelsEnd, end);
    const name = this.#names.get(nameKey);
    const labels = this.#labels.get(labelsKey);
    const ending = this.#endings.get(endingKey);
    if (name === undefined || labels === undefined || ending === undefined) {
      const sample = decodeSamples(bytes.subarray(start, end))[0]!;
      if (name === undefined) this.#names.set(nameKey, sample.name);
      if (labels === undefined) this.#labels.set(labelsKey, sample.labels);
      if (ending === undefined) this.#endings.set(endingKey, sample);
      return labels === undefined ? sample : { ...sample, labels };
    }
    const value = hasValue ? bytes.readDoubleLE(nameEnd + 1) : 0;
    const sample = { name, labels, kind: ending.kind, value, flags: ending.flags };
    if (!Number.isNaN(value)) return sample;
    return {
      ...sample,
      nan: { high: bytes.readUInt32LE(nameEnd + 5), low: bytes.readUInt32LE(nameEnd + 1) },
    };
  }
}
