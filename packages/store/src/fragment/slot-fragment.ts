import { type Hash64, murmur3 } from "../bytes/murmur3.ts";
import { spareBytes } from "../catalogue/arena.ts";
import type { SampleSlots, SeriesDictionary } from "../catalogue/series-dictionary.ts";
import type { Fragment, FragmentColumns } from "./fragment.ts";

/** A store that looks up scraped series in dictionaries. It writes a {@link SlotFragment} of its own dictionary without reading labels. */
export interface DictionaryStore {
  /** Returns the current dictionary of a host; undefined if it has none in memory. Callers must not change it. */
  dictionaryOf(hostId: string): SeriesDictionary | undefined;
}

export function hasDictionaries(store: object): store is DictionaryStore {
  return "dictionaryOf" in store;
}

/** Slots and values are cut from blocks of this many words, because a buffer of their own would cost more than a short fragment. */
const blockWords = 16_384;
let block = new Int32Array(0);
let blockUsed = 0;

/** Returns slots and values for the caller to fill in. Their memory is never reused. */
export function allocateSlots(dictionary: SeriesDictionary, count: number): SampleSlots {
  if (blockUsed + 3 * count > block.length) {
    block = new Int32Array(Math.max(blockWords, 3 * count));
    blockUsed = 0;
  }
  const start = blockUsed;
  blockUsed += 3 * count;
  const words = block.subarray(start, start + 2 * count);
  return { dictionary, count, slots: block.subarray(start + 2 * count, blockUsed), words, isKnown: true };
}

/**
 * A fragment of scraped series that are in a dictionary. It holds their slots and values, and builds its bytes and its id when they are
 * first read. The write path therefore uses {@link slotsOf}, {@link sizeOfSamples} and {@link firstSampleOf} instead of `bytes`.
 *
 * Its getters are own properties, so spreading it gives an ordinary fragment.
 */
export class SlotFragment implements Fragment {
  readonly hostId: string;
  readonly hostHash: number | undefined;
  readonly timestampMs: number;
  readonly columns: FragmentColumns | undefined;
  conflictCheck: Fragment["conflictCheck"];
  declare readonly bytes: Uint8Array;
  declare readonly idHigh: number;
  declare readonly idLow: number;
  readonly #samples: SampleSlots;
  readonly #size: number;
  #bytes: Uint8Array | undefined;
  #id: Hash64 | undefined;

  /** @param samples - at least one, in canonical order, each with a label `instance`; they must never change, nor must the columns */
  constructor(
    hostId: string,
    hostHash: number | undefined,
    timestampMs: number,
    samples: SampleSlots,
    columns?: FragmentColumns,
  ) {
    this.hostId = hostId;
    this.hostHash = hostHash;
    this.timestampMs = timestampMs;
    this.columns = columns;
    this.#samples = samples;
    this.#size = encodedSizeOf(samples);
    Object.defineProperty(this, "bytes", SlotFragment.#bytesProperty);
    Object.defineProperty(this, "idHigh", SlotFragment.#idHighProperty);
    Object.defineProperty(this, "idLow", SlotFragment.#idLowProperty);
  }

  get samples(): SampleSlots {
    return this.#samples;
  }

  /** The length of `bytes`. */
  get size(): number {
    return this.#size;
  }

  static readonly #bytesProperty = getter((fragment) => {
    fragment.#bytes ??= encodeSlots(fragment.#samples, fragment.#size);
    return fragment.#bytes;
  });
  static readonly #idHighProperty = getter((fragment) => fragment.#hash().high);
  static readonly #idLowProperty = getter((fragment) => fragment.#hash().low);

  #hash(): Hash64 {
    this.#id ??= murmur3(this.bytes);
    return this.#id;
  }
}

function getter(read: (fragment: SlotFragment) => unknown): PropertyDescriptor {
  return {
    enumerable: true,
    get(this: SlotFragment): unknown {
      return read(this);
    },
  };
}

function encodedSizeOf({ dictionary, count, slots, words }: SampleSlots): number {
  let size = 0;
  for (let i = 0; i < count; i++)
    size += dictionary.sizeOf(slots[i]!, (words[2 * i]! | words[2 * i + 1]!) !== 0);
  return size;
}

/** Encodes samples with their labels, in the order of their slots. */
export function encodeSlots(samples: SampleSlots, size: number = encodedSizeOf(samples)): Uint8Array {
  const { dictionary, count, slots, words } = samples;
  const { buffer, byteOffset } = Buffer.allocUnsafe(size + spareBytes);
  const view = new DataView(buffer, byteOffset, size + spareBytes);
  for (let i = 0, at = 0; i < count; i++)
    at = dictionary.write(slots[i]!, view, at, words[2 * i], words[2 * i + 1]);
  return new Uint8Array(buffer, byteOffset, size);
}

/** Returns the slots and values of a fragment that has them. */
export function slotsOf(fragment: Pick<Fragment, "bytes">): SampleSlots | undefined {
  return fragment instanceof SlotFragment ? fragment.samples : undefined;
}

/** Returns the length of a fragment's bytes without building them. */
export function sizeOfSamples(fragment: Pick<Fragment, "bytes">): number {
  return fragment instanceof SlotFragment ? fragment.size : fragment.bytes.length;
}

let firstSample = new DataView(new ArrayBuffer(0));

/** Returns canonical bytes that begin with the first sample of a fragment, and may end there. They are valid until the next call. */
export function firstSampleOf(fragment: Pick<Fragment, "bytes">): Uint8Array {
  if (!(fragment instanceof SlotFragment)) return fragment.bytes;
  const { dictionary, slots, words } = fragment.samples;
  const size = dictionary.sizeOf(slots[0]!, true) + spareBytes;
  if (firstSample.byteLength < size) firstSample = new DataView(new ArrayBuffer(2 * size));
  return new Uint8Array(
    firstSample.buffer,
    0,
    dictionary.write(slots[0]!, firstSample, 0, words[0], words[1]),
  );
}

/** Whether two fragments are known to differ only in their values. It reads no labels. */
export function haveSameSlots(a: Fragment, b: Fragment): boolean {
  const first = slotsOf(a);
  const second = slotsOf(b);
  if (first === undefined || first.dictionary !== second?.dictionary || first.count !== second.count)
    return false;
  return first.slots.every((slot, i) => slot === second.slots[i]);
}
