import { viewOf } from "../database/key.ts";
import { hashOf } from "./byte-table.ts";
import { NumberTable } from "./number-table.ts";
import type { SeriesPart } from "./series-parts.ts";
import {
  compareBytes,
  idEndOf,
  idOffset,
  quoted,
  type TargetKeys,
  targetFromKey,
  valueHashOf,
} from "./target-keys.ts";
import type { TargetTable } from "./target-table.ts";

const char = { quote: 0x22, comma: 0x2c, backslash: 0x5c, close: 0x5d } as const;

/** Up to this many values are searched for one by one. */
const searchedValuesMax = 8;

/** The targets of a segment, in the order of their keys, in which those of a host follow each other. They stay bytes until one is requested. */
export class TargetList implements TargetKeys {
  readonly length: number;
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly #text: Buffer;
  readonly #starts = new NumberTable(1);
  /** For each label that a query has matched on, the hash of its value in each target. */
  readonly #valueHashes = new Map<string, Int32Array>();

  /**
   * @param json - is overwritten from `start` to the end of the list
   * @param start - the offset that follows the bracket of a JSON array of keys
   * @throws {RangeError} if the array is malformed
   */
  constructor(json: Uint8Array, start: number) {
    const starts = this.#starts;
    let at = start;
    let end = start;
    starts.add();
    while (json[at] === char.quote) {
      at++;
      // A key is JSON itself, so its string escapes only quotes and backslashes.
      for (let byte = json[at++]; byte !== char.quote; byte = json[at++]) {
        if (byte === char.backslash) byte = json[at++];
        if (byte === undefined) throw new RangeError("the last target of a directory is incomplete");
        json[end++] = byte;
      }
      starts.set(starts.add(), 0, end - start);
      if (json[at] === char.comma) at++;
    }
    if (json[at] !== char.close)
      throw new RangeError(`the targets of a directory are malformed at byte ${at}`);
    this.length = starts.size - 1;
    this.bytes = json.slice(start, end);
    this.view = viewOf(this.bytes);
    this.#text = Buffer.from(this.bytes.buffer);
  }

  /** The approximate memory, with the hashes of one label. */
  get memoryBytes(): number {
    return this.bytes.length + 2 * this.#starts.memoryBytes;
  }

  startOf(index: number): number {
    return this.#starts.get(index, 0);
  }

  /** Returns a new object. */
  at(index: number): SeriesPart {
    return targetFromKey(this.#text.toString(undefined, this.startOf(index), this.startOf(index + 1)));
  }

  /** Returns the number that a table gives to a target. */
  numberIn(table: TargetTable, index: number): number {
    return table.keys.numberOf(this.view, this.startOf(index), this.startOf(index + 1));
  }

  hostIdAt(index: number): string {
    const start = this.startOf(index);
    return this.#text.toString("latin1", start + idOffset, idEndOf(this.bytes, start));
  }

  /** Compares the host id of a target with one that is given as bytes. */
  compareHostId(index: number, id: Uint8Array, idStart: number, idEnd: number): number {
    const start = this.startOf(index);
    return compareBytes(this.bytes, start + idOffset, idEndOf(this.bytes, start), id, idStart, idEnd);
  }

  /** Returns the ascending indexes of the targets whose label has one of some values, and rarely of others. */
  withValues(label: string, values: ReadonlySet<string>): number[] {
    const hashes = this.#valueHashes.get(label) ?? this.#hashValues(label);
    const wanted = new Set(Array.from(values, quoted).map((bytes) => hashOf(viewOf(bytes), 0, bytes.length)));
    const indexes: number[] = [];
    if (wanted.size > searchedValuesMax) {
      for (let index = 0; index < hashes.length; index++) if (wanted.has(hashes[index]!)) indexes.push(index);
      return indexes;
    }
    for (const hash of wanted)
      for (let index = hashes.indexOf(hash); index >= 0; index = hashes.indexOf(hash, index + 1))
        indexes.push(index);
    return indexes.sort((a, b) => a - b);
  }

  /** Whether any target has a label. */
  hasLabel(label: string): boolean {
    const name = quoted(label);
    for (let index = 0; index < this.length; index++)
      if (valueHashOf(this, index, name) !== undefined) return true;
    return false;
  }

  #hashValues(label: string): Int32Array {
    const name = quoted(label);
    const hashes = new Int32Array(this.length);
    for (let index = 0; index < hashes.length; index++) hashes[index] = valueHashOf(this, index, name) ?? 0;
    this.#valueHashes.set(label, hashes);
    return hashes;
  }
}
