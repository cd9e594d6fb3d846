import { viewOf } from "../database/key.ts";
import { ByteTable } from "./byte-table.ts";
import type { SeriesPart } from "./series-parts.ts";
import { targetFromKey } from "./target-keys.ts";

let scratch = Buffer.allocUnsafeSlow(1_024);
let scratchView = viewOf(scratch);

/** Numbers targets from 0, in the order in which they are first seen. It keeps only the bytes of their keys. */
export class TargetTable {
  readonly keys: ByteTable;
  #text: Buffer = Buffer.alloc(0);
  /** Consecutive series mostly have the same target. */
  #last: SeriesPart | undefined;
  #lastNumber = -1;

  /** @param hold - called before the table grows */
  constructor(hold?: (bytes: number) => void) {
    this.keys = new ByteTable(hold);
  }

  get size(): number {
    return this.keys.size;
  }

  numberOf(target: SeriesPart): number {
    if (target === this.#last) return this.#lastNumber;
    const { key } = target;
    if (3 * key.length > scratch.length) {
      scratch = Buffer.allocUnsafeSlow(3 * key.length);
      scratchView = viewOf(scratch);
    }
    this.#lastNumber = this.keys.numberOf(scratchView, 0, scratch.write(key));
    this.#last = target;
    return this.#lastNumber;
  }

  /** Decodes a target. The object is shared only by consecutive calls. */
  at(number: number): SeriesPart {
    if (number === this.#lastNumber) return this.#last!;
    const { keys } = this;
    if (this.#text.length !== keys.bytes.length) this.#text = Buffer.from(keys.bytes.buffer);
    this.#last = targetFromKey(
      this.#text.toString(undefined, keys.startOf(number), keys.startOf(number + 1)),
    );
    this.#lastNumber = number;
    return this.#last;
  }
}
