import type { Label } from "@mon/store";
import { partLabel } from "@mon/store/internal";
import { viewOf } from "../database/key.ts";
import { ByteTable } from "./byte-table.ts";
import { type LabelSource, ShapeList } from "./shape-list.ts";

const char = { lineFeed: 0x0a, quote: 0x22, comma: 0x2c, open: 0x5b, backslash: 0x5c, close: 0x5d } as const;
/** The approximate memory of a decoded label without its text. */
const labelBytes = 72;

let found = new Uint32Array(4_096);

/**
 * Splits the keys of shapes into their labels, and numbers the distinct ones. A label stays bytes until it is requested, and is then
 * decoded once for all keys that this parser has seen.
 */
export class KeyParser implements LabelSource {
  /** Holds `["name"` for each metric name, and `,"name","value"` for each label. */
  readonly #texts = new ByteTable();
  readonly #labels: (Label | undefined)[] = [];
  /** Equal strings compare faster if they are the same object. */
  readonly #labelNames = new Map([[partLabel, partLabel]]);

  get size(): number {
    return this.#texts.size;
  }

  /** The approximate memory once all labels are decoded. */
  get memoryBytes(): number {
    return this.#texts.memoryBytes + this.#texts.startOf(this.size) + labelBytes * this.size;
  }

  /**
   * @param keys - one on each line
   * @throws {RangeError} if they are malformed, or their number is not `count`
   */
  parse(keys: Uint8Array, count: number): ShapeList {
    const view = viewOf(keys);
    const starts = new Uint32Array(count + 1);
    let used = 0;
    let at = 0;
    for (let shape = 0; shape < count; shape++) {
      if (keys[at] !== char.open) throw malformed(at);
      // Keys are sorted, so most labels are those of the previous key.
      let guess = shape === 0 ? 0 : starts[shape - 1]!;
      const first = used;
      do {
        let number = guess < first ? found[guess++]! : -1;
        let end = number < 0 ? -1 : this.#texts.endAt(number, view, at, keys.length);
        if (end < 0) {
          end = stringEnd(keys, at + 1);
          if (used > first) end = stringEnd(keys, end + 1);
          number = this.#texts.numberOf(view, at, end);
        }
        if (used === found.length) found = new Uint32Array(found.buffer.transfer(2 * found.byteLength));
        found[used++] = number;
        at = end;
      } while (keys[at] === char.comma);
      if (keys[at] !== char.close || (keys[at + 1] ?? char.lineFeed) !== char.lineFeed) throw malformed(at);
      at += 2;
      starts[shape + 1] = used;
    }
    if (at !== keys.length + 1) throw new RangeError(`expected the keys of ${count} shapes, got more`);
    return new ShapeList(this, found.slice(0, used), starts);
  }

  isMetricName(number: number): boolean {
    return this.#texts.bytes[this.#texts.startOf(number)] === char.open;
  }

  labelAt(number: number): Label {
    return this.#labels[number] ?? this.#decode(number);
  }

  #decode(number: number): Label {
    const texts = this.#texts;
    const text = Buffer.from(texts.bytes.buffer).toString(
      "utf8",
      texts.startOf(number) + 1,
      texts.startOf(number + 1),
    );
    const [name, value]: [string, string] = JSON.parse(
      this.isMetricName(number) ? `["__name__",${text}]` : `[${text}]`,
    );
    if (!this.#labelNames.has(name)) this.#labelNames.set(name, name);
    // An array with large gaps would turn into a slow dictionary.
    while (this.#labels.length < number) this.#labels.push(undefined);
    const label = { name: this.#labelNames.get(name)!, value };
    this.#labels[number] = label;
    return label;
  }
}

/** Returns the end of the JSON string at `start`. */
export function stringEnd(bytes: Uint8Array, start: number): number {
  if (bytes[start] !== char.quote) throw malformed(start);
  for (let at = start + 1; at < bytes.length; at++) {
    const byte = bytes[at];
    if (byte === char.quote) return at + 1;
    if (byte === char.backslash) at++;
  }
  throw malformed(start);
}

function malformed(at: number): RangeError {
  return new RangeError(`the keys of the shapes are malformed at byte ${at}`);
}
