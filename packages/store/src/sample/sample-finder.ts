import { Buffer } from "node:buffer";
import { decodeSamples } from "./decode-samples.ts";
import { type Layout, Layouts } from "./layout.ts";
import type { Kind, Series } from "./sample.ts";
import { tag } from "./tag.ts";
import { fieldEnd, varintEnd } from "./wire-walk.ts";

/** A wanted sample of a fragment. */
interface FoundSample {
  /** The series number that `numberOf` returned. */
  readonly number: number;
  readonly kind: Kind;
  /** The sample's index in the fragment. */
  readonly place: number;
  /** The offset of its value in the fragment; −1 for +0, which is omitted. */
  readonly offset: number;
  /** The offset of its value in the output of `Layout.takeValues`; −1 for +0. */
  readonly offsetAlone: number;
}

/** The wanted samples of a fragment, in its order. */
export type FoundSamples = readonly FoundSample[];

/** The callbacks that select series. */
export interface SampleFinderDeps {
  /** Whether a series of this name may be wanted. */
  readonly wantsName: (name: string) => boolean;
  /** The number of a series; −1 when it is not wanted. */
  readonly numberOf: (series: Series) => number;
}

/** The caches are cleared when they have more entries than this. */
const seriesMax = 1_000_000;

/**
 * Finds the wanted samples of canonical fragments. A series is decoded once, however its sender cuts it into fragments, and
 * not at all when its name is not wanted. A fragment with a known layout costs one comparison.
 */
export class SampleFinder {
  readonly #deps: SampleFinderDeps;
  readonly #layouts = new Layouts();
  readonly #found = new WeakMap<Layout, FoundSamples>();
  /** Whether a name is wanted, keyed by its encoded field. */
  readonly #names = new Map<string, boolean>();
  /** The known series, keyed by the bytes of a sample without its value. */
  readonly #series = new Map<string, Pick<FoundSample, "number" | "kind">>();

  constructor(deps: SampleFinderDeps) {
    this.#deps = deps;
  }

  /** O(bytes). Fragments with one layout get the same list. */
  find(bytes: Uint8Array): FoundSamples {
    const layout = this.#layouts.of(bytes);
    let found = this.#found.get(layout);
    if (found === undefined) {
      found = this.findOnce(bytes);
      this.#found.set(layout, found);
    }
    return found;
  }

  /** As {@link SampleFinder.find}, but without caching the layout, for fragments whose layout will not recur. */
  findOnce({ buffer, byteOffset, length }: Uint8Array): FoundSamples {
    const bytes = Buffer.from(buffer, byteOffset, length);
    if (this.#series.size + this.#names.size > seriesMax) {
      this.#series.clear();
      this.#names.clear();
    }
    const found: FoundSample[] = [];
    let values = 0;
    let name = "";
    let isNameWanted = false;
    for (let place = 0, start = 0, end = 0; start < length; start = end, place++) {
      end = fieldEnd(bytes, start);
      const nameStart = varintEnd(bytes, start + 1);
      const nameEnd = fieldEnd(bytes, nameStart);
      const hasValue = nameEnd < end && bytes[nameEnd] === tag.value;
      if (hasValue) values++;
      // Samples are in order of name.
      if (!hasText(bytes, nameStart, nameEnd, name)) {
        name = bytes.toString("latin1", nameStart, nameEnd);
        isNameWanted = this.#wantsName(name, bytes, start, end);
      }
      if (!isNameWanted) continue;
      const identity = name + bytes.toString("latin1", hasValue ? nameEnd + 9 : nameEnd, end);
      const { number, kind } =
        this.#series.get(identity) ?? this.#learn(identity, bytes.subarray(start, end));
      if (number < 0) continue;
      if (hasValue) found.push({ number, kind, place, offset: nameEnd + 1, offsetAlone: 8 * (values - 1) });
      else found.push({ number, kind, place, offset: -1, offsetAlone: -1 });
    }
    return found;
  }

  #wantsName(name: string, bytes: Uint8Array, start: number, end: number): boolean {
    let isWanted = this.#names.get(name);
    if (isWanted === undefined) {
      isWanted = this.#deps.wantsName(decodeSamples(bytes.subarray(start, end))[0]!.name);
      this.#names.set(name, isWanted);
    }
    return isWanted;
  }

  #learn(identity: string, sample: Uint8Array): Pick<FoundSample, "number" | "kind"> {
    const series = decodeSamples(sample)[0]!;
    const known = { number: this.#deps.numberOf(series), kind: series.kind };
    this.#series.set(identity, known);
    return known;
  }
}

/** Whether some bytes are a text in Latin-1. */
function hasText(bytes: Uint8Array, start: number, end: number, text: string): boolean {
  if (end - start !== text.length) return false;
  for (let i = 0; i < text.length; i++) if (bytes[start + i] !== text.charCodeAt(i)) return false;
  return true;
}
