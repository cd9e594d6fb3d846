/**
 * Avoids sending the same samples from every replica during a scan. Each member hashes the samples that it has selected from a
 * block. One member sends the samples, and the others send only their digests, which show the reader that they hold the same
 * data. Because a block with a digest is never merged with another copy, its sender can also apply the query's reduction to it.
 */
import { blockMs, blockStart, type Series, type SeriesRun } from "@mon/store";
import type { SamplePicker, SampleSpan } from "@mon/store/internal";
import type { PeerRuns } from "../peer.ts";

type MemberHost = PeerRuns["hosts"][number];

/** The offsets of a block's integers in `digests`. A query has thousands of blocks, and an object for each would cost more than its hash. */
const field = { hour: 0, high: 1, low: 2, isOmitted: 3 } as const;
const fields = 4;

/** The samples of one block in an array of timestamps. */
interface BlockSpan {
  readonly from: number;
  readonly to: number;
  readonly timesHash: Hash;
  /** The offset of the block in `digests`. */
  readonly at: number;
}

/** How runs that share one array of timestamps are split into blocks. */
interface Cut {
  readonly whole: Float64Array;
  readonly blocks: readonly BlockSpan[];
  /** The samples that are sent. */
  readonly spans: readonly SampleSpan[];
}

/** Computes the digests of the hosts of one scan, and leaves out the samples of some blocks. */
export class BlockDigester {
  readonly #endMs: number;
  readonly #omits: (hostId: string, blockStartMs: number) => boolean;
  readonly #picker: SamplePicker;
  /** The name and the labels of the last series, with their hashes. The next series mostly differs in one label. */
  readonly #hashed: { readonly name: string; readonly value: string; readonly hash: Hash }[] = [];

  /**
   * @param endMs - only blocks that end at or before this time get a digest
   * @param omits - returns whether to leave out the samples of a block; called once for each block that gets a digest
   * @param picker - copies the samples that are sent
   */
  constructor(endMs: number, omits: (hostId: string, blockStartMs: number) => boolean, picker: SamplePicker) {
    this.#endMs = endMs;
    this.#omits = omits;
    this.#picker = picker;
  }

  /**
   * Returns what is sent of some series of a host, in memory that is not shared with them. O(samples).
   *
   * @param digests - the digests of the host's earlier series, to which these are added
   */
  digest({ hostId, runs }: MemberHost, digests: number[] = []): MemberHost {
    const sent: SeriesRun[] = [];
    let cut: Cut | undefined;
    for (let i = 0; i < runs.length; i++) {
      const run = runs[i]!;
      if (cut?.whole !== run.timestampsMs) cut = this.#cutOf(hostId, run.timestampsMs, digests);
      if (cut.blocks.length > 0) addHashes(wordsOf(run.values), this.#hashOfSeries(run.series), cut, digests);
      if (cut.spans.length > 0) sent.push(this.#picker.pick(run, cut.spans));
    }
    return { hostId, runs: sent, digests };
  }

  /** @param digests - blocks that it lacks are inserted */
  #cutOf(hostId: string, whole: Float64Array, digests: number[]): Cut {
    const originMs = blockStart(hostId, 0);
    const words = wordsOf(whole);
    const blocks: BlockSpan[] = [];
    const spans: { from: number; to: number; isReduced: boolean }[] = [];
    let sentUntilMs = Number.NaN;
    for (let from = 0, to = 0, at = 0, count = 1; from < whole.length; from = to) {
      const blockStartMs = originMs + Math.floor((whole[from]! - originMs) / blockMs) * blockMs;
      to = firstFrom(whole, blockStartMs + blockMs, from + count);
      count = to - from;
      const isReduced = blockStartMs + blockMs <= this.#endMs;
      if (isReduced) {
        const hour = Math.floor(blockStartMs / blockMs) | 0;
        while (at < digests.length && digests[at + field.hour]! < hour) at += fields;
        if (at === digests.length) digests.push(hour, 0, 0, Number(this.#omits(hostId, blockStartMs)));
        else if (digests[at + field.hour] !== hour)
          digests.splice(at, 0, hour, 0, 0, Number(this.#omits(hostId, blockStartMs)));
        blocks.push({ from, to, at, timesHash: hashOf(words, from, to, 0, 0) });
        if (digests[at + field.isOmitted] === 1) continue;
      }
      const last = spans.at(-1);
      // Another member may send a block in between, of which this one has nothing. No cell may then span both sides of it.
      if (last?.isReduced === isReduced && blockStartMs === sentUntilMs) last.to = to;
      else spans.push({ from, to, isReduced });
      sentUntilMs = blockStartMs + blockMs;
    }
    return { whole, blocks, spans };
  }

  /** Returns the sum of the hashes of the name and of each label. */
  #hashOfSeries({ name, labels }: Series): Hash {
    let { high, low } = this.#hashOfLabel(0, "", name);
    for (let i = 0; i < labels.length; i++) {
      const hash = this.#hashOfLabel(i + 1, labels[i]!.name, labels[i]!.value);
      high = (high + hash.high) | 0;
      low = (low + hash.low) | 0;
    }
    return { high, low };
  }

  #hashOfLabel(index: number, name: string, value: string): Hash {
    const known = this.#hashed[index];
    if (known?.value === value && known.name === name) return known.hash;
    const hash = hashOfText(value, hashOfText(name, noHash));
    this.#hashed[index] = { name, value, hash };
    return hash;
  }
}

/** Adds the hashes of a series' values to the digests of their blocks. A sum does not depend on the order of the series. */
function addHashes(words: Int32Array, seed: Hash, { blocks }: Cut, digests: number[]): void {
  for (let i = 0; i < blocks.length; i++) {
    const { from, to, timesHash, at } = blocks[i]!;
    const { high, low } = hashOf(words, from, to, seed.high ^ timesHash.high, seed.low ^ timesHash.low);
    digests[at + field.high] = (digests[at + field.high]! + high) | 0;
    digests[at + field.low] = (digests[at + field.low]! + low) | 0;
  }
}

/** Returns the index of the first timestamp from `startMs` on, searching from a guess. An earlier timestamp must exist. */
function firstFrom(timestampsMs: Float64Array, startMs: number, guess: number): number {
  let index = Math.min(guess, timestampsMs.length);
  while (timestampsMs[index - 1]! >= startMs) index--;
  while (index < timestampsMs.length && timestampsMs[index]! < startMs) index++;
  return index;
}

/**
 * Finds the first block of a host whose copies cannot be joined. All members that have a block must have the same digest for it, and
 * exactly one must have sent its samples, since reduced samples cannot be merged.
 *
 * @returns the hour since the Unix epoch in which that block starts, or undefined if there is none
 */
export function firstMismatch(copies: readonly MemberHost[]): number | undefined {
  const cursors = copies.map(({ digests = [] }) => ({ digests, at: 0 }));
  for (;;) {
    let first: (typeof cursors)[number] | undefined;
    for (let i = 0; i < cursors.length; i++) {
      const { digests, at } = cursors[i]!;
      if (at < digests.length && (first === undefined || digests[at]! < first.digests[first.at]!))
        first = cursors[i];
    }
    if (first === undefined) return undefined;
    const hour = first.digests[first.at + field.hour];
    const high = first.digests[first.at + field.high];
    const low = first.digests[first.at + field.low];
    let senders = 0;
    for (let i = 0; i < cursors.length; i++) {
      const { digests, at } = cursors[i]!;
      if (at >= digests.length || digests[at + field.hour] !== hour) continue;
      if (digests[at + field.high] !== high || digests[at + field.low] !== low) return hour;
      if (digests[at + field.isOmitted] === 0) senders++;
      cursors[i]!.at += fields;
    }
    if (senders !== 1) return hour;
  }
}

interface Hash {
  readonly high: number;
  readonly low: number;
}

const noHash: Hash = { high: 0, low: 0 };

function wordsOf({ buffer, byteOffset, length }: Float64Array): Int32Array {
  return new Int32Array(buffer, byteOffset, 2 * length);
}

/** Scratch buffer for the characters of a text, reused between calls. */
let characters = new Int32Array(256);

function hashOfText(text: string, { high, low }: Hash): Hash {
  const { length } = text;
  if (length >= characters.length) characters = new Int32Array(2 * length);
  for (let i = 0; i < length; i++) characters[i] = text.charCodeAt(i);
  // No character has this value, which completes the last pair of a text of odd length.
  characters[length] = -1;
  return hashOf(characters, 0, (length + 1) >> 1, high, low);
}

/**
 * A 64-bit hash of pairs of words, with MurmurHash3's constants. Each step is a bijection of the state, so a change of one pair always
 * changes the result. It is part of the protocol between brokers.
 */
function hashOf(
  words: Int32Array,
  fromPair: number,
  toPair: number,
  seedHigh: number,
  seedLow: number,
): Hash {
  let a = seedHigh ^ 0x561ccd1b;
  let b = seedLow ^ (toPair - fromPair);
  for (let i = 2 * fromPair; i < 2 * toPair; i += 2) {
    a = Math.imul(a ^ words[i]!, 0x239b961b);
    b = Math.imul(b ^ words[i + 1]!, 0xab0e9789);
    a = (((a << 15) | (a >>> 17)) + b) | 0;
    b = (((b << 13) | (b >>> 19)) + a) | 0;
  }
  a = Math.imul(a ^ (a >>> 16), 0x85ebca6b);
  b = Math.imul(b ^ (b >>> 13) ^ a, 0xc2b2ae35);
  return { high: a ^ (b >>> 16), low: b };
}
