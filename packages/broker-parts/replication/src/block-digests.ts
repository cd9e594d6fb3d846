/**
 * Avoids sending the same samples from every replica during a scan. Each member hashes the samples that it has selected from a
 * block. One member sends the samples, and the others send only their digests, which show the reader that they hold the same
 * data. Because a block with a digest is never merged with another copy, its sender can also apply the query's reduction to it.
 */
import { blockMs, blockStart, type ReducedBlock, type Series, type SeriesRun } from "@mon/store";
import type { SamplePicker, SampleSpan } from "@mon/store/driver";
import type { PeerRuns } from "./peer.ts";

type MemberHost = PeerRuns["hosts"][number];

/** The samples of one block in an array of timestamps. */
interface Slice {
  readonly from: number;
  readonly to: number;
  readonly timesHash: Hash;
  readonly digest: { blockStartMs: number; idHigh: number; idLow: number; isOmitted: boolean };
}

/** How runs that share one array of timestamps are split into blocks. */
interface Cut {
  readonly whole: Float64Array;
  readonly slices: readonly Slice[];
  /** The samples that are sent. */
  readonly spans: readonly SampleSpan[];
}

/**
 * Computes the digests of a host's blocks, and leaves out the samples of some. The result shares no memory with the host. O(samples).
 *
 * @param endMs - only blocks that end at or before this time get a digest
 * @param omits - returns whether to leave out the samples of a block; called once for each block that gets a digest
 * @param picker - copies the samples that are sent
 */
export function withDigests(
  { hostId, runs }: MemberHost,
  endMs: number,
  omits: (blockStartMs: number) => boolean,
  picker: SamplePicker,
): MemberHost {
  const originMs = blockStart(hostId, 0);
  const digests = new Map<number, Slice["digest"]>();
  const digestOf = (blockStartMs: number): Slice["digest"] => {
    const number = numberOf(blockStartMs);
    let digest = digests.get(number);
    if (digest === undefined) {
      digest = { blockStartMs, idHigh: 0, idLow: 0, isOmitted: omits(blockStartMs) };
      digests.set(number, digest);
    }
    return digest;
  };
  const sent: SeriesRun[] = [];
  let cut: Cut | undefined;
  for (const run of runs) {
    const { series, timestampsMs, values } = run;
    if (cut?.whole !== timestampsMs) cut = cutOf(timestampsMs, originMs, endMs, digestOf);
    const words = wordsOf(values);
    const seed = cut.slices.length === 0 ? noHash : hashOfSeries(series);
    for (const { from, to, timesHash, digest } of cut.slices) {
      const { high, low } = hashOf(words, from, to, seed.high ^ timesHash.high, seed.low ^ timesHash.low);
      // A sum does not depend on the order of the series.
      digest.idHigh = (digest.idHigh + high) >>> 0;
      digest.idLow = (digest.idLow + low) >>> 0;
    }
    if (cut.spans.length > 0) sent.push(picker.pick(run, cut.spans));
  }
  return { hostId, runs: sent, reduced: [...digests.values()] };
}

/**
 * Whether the copies of a host can be joined: no block with a digest was sent twice, since reduced samples cannot be merged, and each
 * block that a member has left out was sent by another with the same digest.
 */
export function areJoinable(copies: readonly MemberHost[]): boolean {
  const sent = new Map<number, ReducedBlock>();
  for (const { reduced = [] } of copies) {
    for (const block of reduced) {
      if (block.isOmitted) continue;
      if (sent.has(numberOf(block.blockStartMs))) return false;
      sent.set(numberOf(block.blockStartMs), block);
    }
  }
  for (const { reduced = [] } of copies) {
    for (const { isOmitted, blockStartMs, idHigh, idLow } of reduced) {
      if (!isOmitted) continue;
      const other = sent.get(numberOf(blockStartMs));
      if (other?.idHigh !== idHigh || other.idLow !== idLow) return false;
    }
  }
  return true;
}

/** Numbers the blocks of a host. As the key of a map, a small integer is much faster than a timestamp. */
function numberOf(blockStartMs: number): number {
  return Math.floor(blockStartMs / blockMs) | 0;
}

function cutOf(
  whole: Float64Array,
  originMs: number,
  endMs: number,
  digestOf: (blockStartMs: number) => Slice["digest"],
): Cut {
  const words = wordsOf(whole);
  const slices: Slice[] = [];
  const spans: { from: number; to: number; isReduced: boolean }[] = [];
  let sentUntilMs = Number.NaN;
  for (let from = 0, to = 0; from < whole.length; from = to) {
    const blockStartMs = originMs + Math.floor((whole[from]! - originMs) / blockMs) * blockMs;
    while (to < whole.length && whole[to]! < blockStartMs + blockMs) to++;
    const digest = blockStartMs + blockMs <= endMs ? digestOf(blockStartMs) : undefined;
    if (digest !== undefined) slices.push({ from, to, digest, timesHash: hashOf(words, from, to, 0, 0) });
    if (digest?.isOmitted === true) continue;
    const isReduced = digest !== undefined;
    const last = spans.at(-1);
    // Another member may send a block in between, of which this one has nothing. No cell may then span both sides of it.
    if (last?.isReduced === isReduced && blockStartMs === sentUntilMs) last.to = to;
    else spans.push({ from, to, isReduced });
    sentUntilMs = blockStartMs + blockMs;
  }
  return { whole, slices, spans };
}

interface Hash {
  readonly high: number;
  readonly low: number;
}

const noHash: Hash = { high: 0, low: 0 };

function wordsOf({ buffer, byteOffset, length }: Float64Array): Int32Array {
  return new Int32Array(buffer, byteOffset, 2 * length);
}

/** Scratch buffer for the characters of a series, reused between calls. */
let characters = new Int32Array(256);

function hashOfSeries({ name, labels }: Series): Hash {
  let length = 0;
  const add = (text: string): void => {
    if (length + text.length + 2 > characters.length) {
      const grown = new Int32Array(2 * (length + text.length + 2));
      grown.set(characters);
      characters = grown;
    }
    characters[length++] = text.length;
    // Past the end of the string, `charCodeAt` returns NaN, which the shift turns into 0.
    for (let i = 0; i < text.length; i += 2)
      characters[length++] = text.charCodeAt(i) | (text.charCodeAt(i + 1) << 16);
  };
  add(name);
  for (const label of labels) {
    add(label.name);
    add(label.value);
  }
  characters[length] = 0;
  return hashOf(characters, 0, Math.ceil(length / 2), 0, 0);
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
