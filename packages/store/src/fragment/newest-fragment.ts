import { decodeSamples } from "../sample/decode-samples.ts";
import { encodeSamples } from "../sample/encode-samples.ts";
import { compareSamples } from "../sample/fold.ts";
import type { Layout, Layouts } from "../sample/layout.ts";
import { tag } from "../sample/tag.ts";
import { fieldEnd, isZero, varintEnd } from "../sample/wire-walk.ts";
import type { Fragment } from "./fragment.ts";

/** The part of a fragment that does not depend on its host. */
export type FragmentContent = Pick<Fragment, "timestampMs" | "bytes" | "layout">;

/** Called for each sample with its place in the fragment, the two unsigned halves of its value's bits, and its flags. */
export type ValueVisitor = (place: number, high: number, low: number, flags: number) => void;

/** Layouts remembered for a series list: canonical bytes leave out zeros, so each combination of zeros has a layout of its own. */
const layoutsMax = 8;
const noSerials: readonly number[] = [];

/**
 * The newest fragment with one series list: the names, labels and kinds that a program of a host sends again and again. It
 * keeps the layout, which hosts share, and the values.
 */
export class NewestFragment {
  #timestampMs: number;
  /** The layout of the newest fragment. */
  #newest: Layout;
  /** The values of the newest fragment; see {@link Layout.takeWords}. A typed array would take more than the values of a small host. */
  #words: number[];
  /** The layout of the last fragment compared, which may be older than the newest. */
  #layout: Layout;
  /** The ids (`Layout.serial`) of further byte layouts that are known to encode the same series, the latest last. */
  #serials: readonly number[] = noSerials;
  readonly #shared: Layouts;

  /**
   * @param newest - canonical; its bytes are not kept
   * @param shared - layouts for fragments that come without one
   */
  constructor(newest: FragmentContent, shared: Layouts) {
    this.#timestampMs = newest.timestampMs;
    this.#layout = newest.layout ?? shared.of(newest.bytes);
    this.#newest = this.#layout;
    this.#words = this.#layout.takeWords(newest.bytes);
    this.#shared = shared;
  }

  get timestampMs(): number {
    return this.#timestampMs;
  }

  /** The newest fragment's bytes, built from layout and values. O(bytes). */
  get bytes(): Uint8Array {
    return this.#newest.runWithWords(this.#words);
  }

  /** Visits the samples in order, all or those at some places. O(samples visited), no allocation. */
  visit(visitor: ValueVisitor, places?: readonly number[]): void {
    const { values, flags } = this.#newest.places;
    const words = this.#words;
    const { length } = places ?? values;
    for (let i = 0; i < length; i++) {
      const place = places === undefined ? i : places[i]!;
      const value = values[place]!;
      if (value < 0) visitor(place, 0, 0, flags[place]!);
      else visitor(place, words[2 * value + 1]! >>> 0, words[2 * value]! >>> 0, flags[place]!);
    }
  }

  /** Whether the fragment's layout is known to have this series list. O(1). */
  hasLayoutOf({ layout }: FragmentContent): boolean {
    return layout !== undefined && (layout === this.#layout || this.#serials.includes(layout.serial));
  }

  /**
   * Updates the newest fragment by one that has the same series list: a newer one replaces it, one of the same timestamp is
   * folded with it (R4), an older one changes nothing. O(1) when the layout is known, else a pass over the bytes, without
   * decoding.
   *
   * @returns whether the fragment has this series list
   */
  update(fragment: FragmentContent): boolean {
    const layout = this.#layoutOf(fragment);
    if (layout === undefined) return false;
    const { timestampMs, bytes } = fragment;
    if (timestampMs > this.#timestampMs) {
      this.#timestampMs = timestampMs;
      this.#keep(bytes, layout);
    } else if (timestampMs === this.#timestampMs) {
      const known = this.bytes;
      if (isEqual(known, bytes)) return true;
      const both = folded(known, bytes);
      this.#keep(both, this.#shared.of(both));
    }
    return true;
  }

  /** Returns the layout of a fragment; undefined if it has a different series list. */
  #layoutOf(fragment: FragmentContent): Layout | undefined {
    if (this.hasLayoutOf(fragment)) return fragment.layout;
    const { bytes, layout } = fragment;
    const isFitting = this.#layout.fits(bytes);
    if (!isFitting && !haveSameSeries(this.#newest.blank, bytes)) return undefined;
    if (!isFitting || layout !== undefined) this.#remember(layout ?? this.#shared.of(bytes));
    return this.#layout;
  }

  #keep(bytes: Uint8Array, layout: Layout): void {
    this.#newest = layout;
    this.#words = layout.takeWords(bytes, this.#words);
  }

  #remember(layout: Layout): void {
    const { serial } = this.#layout;
    this.#layout = layout;
    if (!this.#serials.includes(serial)) this.#serials = this.#serials.slice(1 - layoutsMax).concat(serial);
  }
}

function isEqual(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

/** Folds two fragments that have one series list and timestamp: each series keeps the greater value. */
function folded(a: Uint8Array, b: Uint8Array): Uint8Array {
  const rivals = decodeSamples(b);
  return encodeSamples(
    decodeSamples(a).map((sample, index) => {
      const rival = rivals[index]!;
      return compareSamples(rival, sample) > 0 ? rival : sample;
    }),
  );
}

/**
 * Whether a fragment has the series list of a canonical one: the same series with the same kinds, so that they differ in
 * values and flags at most. Then it is canonical itself and needs no other check. O(bytes), no allocation.
 *
 * @param a - a canonical fragment
 * @param b - any bytes
 */
export function haveSameSeries(a: Uint8Array, b: Uint8Array): boolean {
  let i = 0;
  let j = 0;
  while (i < a.length) {
    if (b[j] !== tag.samples) return false;
    const endOfA = fieldEnd(a, i);
    const endOfB = fieldEnd(b, j);
    i = varintEnd(a, i + 1);
    j = varintEnd(b, j + 1);
    const nameEnd = fieldEnd(a, i);
    for (; i < nameEnd; i++, j++) if (a[i] !== b[j]) return false;
    if (i < endOfA && a[i] === tag.value) i += 9;
    if (j < endOfB && b[j] === tag.value) {
      if (b[j + 8] === 0 && isZero(b, j + 1)) return false;
      j += 9;
    }
    const identityEnd = flagsStart(a, i, endOfA);
    for (; i < identityEnd; i++, j++) if (a[i] !== b[j]) return false;
    if (j !== endOfB && !isFlags(b, j, endOfB)) return false;
    i = endOfA;
    j = endOfB;
  }
  return j === b.length;
}

/** Skips labels and kind of a sample. */
function flagsStart(bytes: Uint8Array, start: number, end: number): number {
  let position = start;
  while (position < end && bytes[position] === tag.labels) position = fieldEnd(bytes, position);
  if (position < end && bytes[position] === tag.kind) position = varintEnd(bytes, position + 1);
  return position;
}

/** Whether a byte range is exactly one canonical flags field: a minimal, non-zero varint of up to 32 bits. */
function isFlags(bytes: Uint8Array, start: number, end: number): boolean {
  const size = end - start - 1;
  if (bytes[start] !== tag.flags || size < 1 || size > 5) return false;
  for (let i = start + 1; i < end - 1; i++) if (bytes[i]! < 0x80) return false;
  const last = bytes[end - 1]!;
  return last > 0 && last < (size === 5 ? 0x10 : 0x80);
}
