import { copyWords } from "@mon/base/internal";
import { isSameBytes } from "../sample/wire-walk.ts";

/** Padding after the last string. Strings are copied in whole words, which may overrun their end. */
export const spareBytes = 8;

/** For each hash, the offset at which a string was last seen, in any instance. An entry is only a hint, and is verified. */
const guesses = new Int32Array(8_192);

/** An append-only buffer of byte strings. A string that was recently added or recalled is usually not stored again. */
export class SharedTexts {
  /** Both are replaced when the buffer grows. */
  bytes: Uint8Array = new Uint8Array(0);
  view: DataView = new DataView(this.bytes.buffer);
  #length = 0;

  /** @returns the offset of the string in {@link view} */
  add(source: DataView, start: number, length: number, hash: number): number {
    const guess = guesses[hash & (guesses.length - 1)]!;
    if (guess + length <= this.#length && isSameBytes(source, start, this.view, guess, length)) return guess;
    const at = this.#length;
    this.#length += length;
    if (this.#length + spareBytes > this.view.byteLength) {
      const larger = new Uint8Array(this.#length + (this.#length >> 2) + 1_024);
      larger.set(this.bytes);
      this.bytes = larger;
      this.view = new DataView(larger.buffer);
    }
    if (start + length + spareBytes <= source.byteLength) copyWords(source, start, this.view, at, length);
    else for (let i = 0; i < length; i++) this.view.setUint8(at + i, source.getUint8(start + i));
    this.recall(at, hash);
    return at;
  }

  /** Restores the hint for a stored string, so that {@link SharedTexts.add} finds it. */
  recall(at: number, hash: number): void {
    guesses[hash & (guesses.length - 1)] = at;
  }
}
