import { ByteWriter } from "@mon/store/internal";
import { compressIndex, type LabelBlockRecord, type LabelIndexRecord, type Span } from "./format.ts";
import { KeyParser } from "./key-parser.ts";

/** A block is closed between two values when it has this many bytes, so that finding one value decodes little. */
const labelBlockBytesMin = 128 * 1024;
/** A segment gets no index if that needs more memory. This is enough for ten million shapes of pods. */
const memoryBytesMax = 512 * 1024 * 1024;
/** A postings list grows in linked chunks of this size. The last four bytes of a chunk have the offset of the next. */
const chunkBytes = 16;
const payloadBytes = chunkBytes - 4;

/** The offsets of a list's fields: its first byte, the place of its next byte, its size, and its last shape. */
const field = { first: 0, next: 1, size: 2, shape: 3 } as const;
const fields = 4;

/** Collects the shapes that have each label value, while a segment is written. */
export class LabelIndexWriter {
  readonly #firstShapes = [0];
  /** Undefined once the index has exceeded its memory. */
  #lists: PostingsLists | undefined = new PostingsLists();

  get shapeCount(): number {
    return this.#firstShapes.at(-1)!;
  }

  /** @param keys - those of the next group's shapes, one on each line */
  addGroup(keys: Uint8Array, count: number): void {
    this.#lists?.add(keys, count, this.shapeCount);
    this.#firstShapes.push(this.shapeCount + count);
    if (this.#lists !== undefined && this.#lists.memoryBytes > memoryBytesMax) this.#lists = undefined;
  }

  /** @param writeFileBlock - appends a block to the file */
  finish(writeFileBlock: (content: Uint8Array) => Span): LabelIndexRecord | undefined {
    const lists = this.#lists;
    if (lists === undefined) return undefined;
    const { labels } = lists;
    const blocks: LabelBlockRecord[] = [];
    const out = new ByteWriter();
    const indexed = Array.from({ length: labels.size }, (_, number) => number).filter(
      // A matcher on `__name__` always means the metric name.
      (number) => labels.isMetricName(number) || labels.labelAt(number).name !== "__name__",
    );
    for (const [name, numbers] of Map.groupBy(indexed, (number) => labels.labelAt(number).name)) {
      numbers.sort((a, b) => (labels.labelAt(a).value < labels.labelAt(b).value ? -1 : 1));
      for (let next = 0; next < numbers.length; out.clear()) {
        const first = next;
        while (next < numbers.length && out.length < labelBlockBytesMin) lists.write(numbers[next++]!, out);
        const { at, size } = writeFileBlock(compressIndex(out.bytes.subarray(0, out.length)));
        blocks.push([name, labels.labelAt(numbers[first]!).value, next - first, at, size]);
      }
    }
    return { firstShapes: this.#firstShapes, blocks };
  }
}

/** For each label, the ascending numbers of its shapes as varint differences. A million lists need no object each. */
class PostingsLists {
  readonly labels = new KeyParser();
  #lists = new Uint32Array(fields * 64);
  #chunks = new DataView(new ArrayBuffer(64 * chunkBytes));
  #used = 0;

  get memoryBytes(): number {
    return this.labels.memoryBytes + this.#lists.byteLength + this.#used;
  }

  add(keys: Uint8Array, count: number, firstShape: number): void {
    const { numbers, starts } = this.labels.parse(keys, count);
    const needed = fields * this.labels.size;
    if (needed > this.#lists.length) this.#lists = new Uint32Array(this.#lists.buffer.transfer(8 * needed));
    for (let shape = 0; shape < count; shape++) {
      for (let i = starts[shape]!; i < starts[shape + 1]!; i++) {
        const list = fields * numbers[i]!;
        let difference = firstShape + shape - this.#lists[list + field.shape]!;
        this.#lists[list + field.shape] = firstShape + shape;
        for (; difference >= 0x80; difference >>>= 7) this.#append(list, difference | 0x80);
        this.#append(list, difference);
      }
    }
  }

  /** Writes a label's value and its list, each after its size. */
  write(number: number, out: ByteWriter): void {
    const { value } = this.labels.labelAt(number);
    const size = this.#lists[fields * number + field.size]!;
    out.varint(Buffer.byteLength(value));
    out.text(value);
    out.varint(size);
    for (let i = 0, at = this.#lists[fields * number + field.first]!; i < size; i++, at++) {
      if (at % chunkBytes === payloadBytes) at = this.#chunks.getUint32(at);
      out.byte(this.#chunks.getUint8(at));
    }
  }

  #append(list: number, byte: number): void {
    const lists = this.#lists;
    let at = lists[list + field.next]!;
    if (lists[list + field.size] === 0) {
      at = this.#newChunk();
      lists[list + field.first] = at;
    } else if (at % chunkBytes === payloadBytes) {
      const chunk = this.#newChunk();
      this.#chunks.setUint32(at, chunk);
      at = chunk;
    }
    this.#chunks.setUint8(at, byte);
    lists[list + field.next] = at + 1;
    lists[list + field.size]!++;
  }

  #newChunk(): number {
    if (this.#used === this.#chunks.byteLength)
      this.#chunks = new DataView(this.#chunks.buffer.transfer(2 * this.#used));
    this.#used += chunkBytes;
    return this.#used - chunkBytes;
  }
}
