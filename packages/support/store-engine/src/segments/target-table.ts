import type { Label } from "@mon/store";
import { viewOf } from "../database/key.ts";
import { ByteTable } from "./byte-table.ts";
import { type SeriesPart, targetLabels, targetOf } from "./series-parts.ts";
import { compareKeys, targetFromKey } from "./target-keys.ts";

const char = {
  space: 0x20,
  quote: 0x22,
  comma: 0x2c,
  open: 0x5b,
  backslash: 0x5c,
  close: 0x5d,
  tilde: 0x7e,
} as const;

let scratch = Buffer.allocUnsafeSlow(1_024);
let scratchView = viewOf(scratch);

/** Numbers targets from 0, in the order in which they are first seen. It keeps only the bytes of their keys. */
export class TargetTable {
  readonly keys: ByteTable;
  #text: Buffer = Buffer.alloc(0);
  /** The target that was decoded last. Consecutive series mostly have the same one. */
  #decoded: SeriesPart | undefined;
  #decodedNumber = -1;
  /** The target that was numbered last. */
  #lastHostId = "";
  #lastNumber = -1;

  /** @param hold - called before the table grows */
  constructor(hold?: (bytes: number) => void) {
    this.keys = new ByteTable(hold);
  }

  get size(): number {
    return this.keys.size;
  }

  /** Returns the number of a target. It ignores the labels of shapes, so those of a whole series may be given. */
  numberOf(hostId: string, labels: readonly Label[]): number {
    let end = putPlain(hostId, char.open, 0);
    for (let i = 0; i < labels.length; i++) {
      const { name, value } = labels[i]!;
      if (targetLabels.has(name)) end = putPlain(value, char.comma, putPlain(name, char.comma, end));
    }
    if (end >= 0) scratch[end++] = char.close;
    else end = putKey(targetOf(hostId, labels).key);
    this.#lastHostId = hostId;
    this.#lastNumber = this.keys.numberOf(scratchView, 0, end);
    return this.#lastNumber;
  }

  keyAt(number: number): string {
    const { keys } = this;
    if (this.#text.length !== keys.bytes.length) this.#text = Buffer.from(keys.bytes.buffer);
    return this.#text.toString(undefined, keys.startOf(number), keys.startOf(number + 1));
  }

  /** Decodes a target. The object is shared only by consecutive calls. */
  at(number: number): SeriesPart {
    if (number !== this.#decodedNumber) this.#decoded = targetFromKey(this.keyAt(number));
    this.#decodedNumber = number;
    return this.#decoded!;
  }

  hostIdAt(number: number): string {
    return number === this.#lastNumber ? this.#lastHostId : this.at(number).name;
  }

  /** Returns, by number, the position of each target in the order of keys. */
  ranks(): Int32Array {
    const ranks = new Int32Array(this.size);
    const sorted = Array.from(ranks, (_, number) => number).sort((a, b) => compareKeys(this.keys, a, b));
    for (let rank = 0; rank < sorted.length; rank++) ranks[sorted[rank]!] = rank;
    return ranks;
  }
}

/** Writes a separator and a string in quotes to the scratch. @returns the end, or −1 if the string is not short, plain ASCII, or `start` is −1 */
function putPlain(text: string, separator: number, start: number): number {
  const bytes = scratch;
  if (start < 0 || start + text.length + 4 > bytes.length) return -1;
  let at = start;
  bytes[at++] = separator;
  bytes[at++] = char.quote;
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code < char.space || code > char.tilde || code === char.quote || code === char.backslash) return -1;
    bytes[at++] = code;
  }
  bytes[at++] = char.quote;
  return at;
}

function putKey(key: string): number {
  if (3 * key.length > scratch.length) {
    scratch = Buffer.allocUnsafeSlow(3 * key.length);
    scratchView = viewOf(scratch);
  }
  return scratch.write(key);
}
