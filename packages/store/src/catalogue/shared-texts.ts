import { copyWords } from "@mon/base";
import { isSameBytes } from "../sample/wire-walk.ts";

/** Words are copied, so that reading and writing go on for some bytes behind a text. */
export const spareBytes = 8;

/** By hash: where a text was seen last, in any store of texts. An entry is only a guess, which is checked. */
const guesses = new Int32Array(8_192);

/** Texts as bytes, one after another. A text that was added or {@link SharedTexts.recall}ed a short while ago is mostly not stored again. */
export class SharedTexts {
  /** Replaced when it grows. */
  view: DataView = new DataView(new ArrayBuffer(0));
  #length = 0;

  /** @returns where the text stands */
  add(source: DataView, start: number, length: number, hash: number): number {
    const guess = guesses[hash & (guesses.length - 1)]!;
    if (guess + length <= this.#length && isSameBytes(source, start, this.view, guess, length)) return guess;
    const at = this.#length;
    this.#length += length;
    if (this.#length + spareBytes > this.view.byteLength) {
      const larger = new Uint8Array(this.#length + (this.#length >> 2) + 1_024);
      larger.set(new Uint8Array(this.view.buffer));
      this.view = new DataView(larger.buffer);
    }
    if (start + length + spareBytes <= source.byteLength) copyWords(source, start, this.view, at, length);
    else for (let i = 0; i < length; i++) this.view.setUint8(at + i, source.getUint8(start + i));
    this.recall(at, hash);
    return at;
  }

  /** Lets {@link SharedTexts.add} find a text that is there. */
  recall(at: number, hash: number): void {
    guesses[hash & (guesses.length - 1)] = at;
  }
}
