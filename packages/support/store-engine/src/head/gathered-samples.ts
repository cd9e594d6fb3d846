/** The journal stores samples report by report. These functions copy them out series by series. */
import { ascendingEnd, compareBits } from "@mon/store/internal";
import { firstFrom } from "../chunks/block-walk.ts";
import type { Samples } from "../segments/page.ts";
import type { HeadSelection, Row } from "./entries.ts";

/** The samples of a selection. Series `i` has the indexes from `starts[i]` to before `ends[i]`. */
export interface GatheredSamples {
  readonly starts: readonly number[];
  readonly ends: number[];
  /** The values, followed by their timestamps. Each of these is `timestampsAt` after its value. */
  readonly memory: SampleMemory;
  readonly timestampsAt: number;
  readonly flags: Uint32Array | undefined;
}

/** Two views of one buffer. Values are copied as words, because a number may lose the payload of a NaN. */
export interface SampleMemory {
  readonly numbers: Float64Array<ArrayBuffer>;
  readonly words: Int32Array;
}

export function createSampleMemory(length: number): SampleMemory {
  const numbers = new Float64Array(length);
  return { numbers, words: new Int32Array(numbers.buffer) };
}

/** The length of the memory that small hosts share, in numbers. */
export const slabLengthMax = 16_000;

/** Cuts the memory of small hosts from larger arrays. Allocating arrays for each would cost more than gathering its samples. */
export class SampleSlabs {
  memory: SampleMemory = createSampleMemory(0);
  #used = 0;

  /** @returns the index in {@link memory} from which `length` numbers are free */
  reserve(length: number): number {
    const capacity = this.memory.numbers.length;
    if (this.#used + length > capacity) {
      this.memory = createSampleMemory(
        Math.max(length, Math.min(4 * Math.max(capacity, length), slabLengthMax)),
      );
      this.#used = 0;
    }
    this.#used += length;
    return this.#used - length;
  }
}

/** Returns views of the samples of one series. @param known - is returned as its timestamps, if it equals them */
export function samplesAt(
  { starts, ends, memory: { numbers }, timestampsAt, flags }: GatheredSamples,
  index: number,
  known?: Float64Array,
): Samples {
  const start = starts[index]!;
  const end = ends[index]!;
  let isKnown = known?.length === end - start;
  for (let i = start; isKnown && i < end; i++) isKnown = known![i - start] === numbers[timestampsAt + i];
  return {
    timestampsMs: isKnown ? known! : numbers.subarray(timestampsAt + start, timestampsAt + end),
    values: numbers.subarray(start, end),
    flags: flags?.subarray(start, end),
  };
}

/** Counts the samples that some rows have of each selected series, repeats included. */
export function countIn(rows: readonly Row[], selection: HeadSelection): number[] {
  const counts = new Array<number>(selection.series.length);
  for (let i = 0; i < counts.length; i++) counts[i] = 0;
  for (const { list, first, end, columns } of rows) {
    const samples = columns === undefined ? 1 : columns.timestampsMs.length;
    const { places, series } = selection.lists[list]!;
    for (let i = firstFrom(places, first); i < places.length && places[i]! < end; i++)
      counts[series[i]!]! += samples;
  }
  return counts;
}

/**
 * Returns the folded samples of each selected series (R4).
 *
 * @param rows - those of each series ascend by their first timestamp
 * @param allFlags - by place
 * @param scratch - is overwritten if it is large enough; otherwise the memory comes from `slabs`
 */
export function gatherSamples(
  rows: readonly Row[],
  allFlags: ReadonlyMap<number, number>,
  selection: HeadSelection,
  scratch: SampleMemory | undefined,
  slabs: SampleSlabs,
): GatheredSamples {
  const starts = countIn(rows, selection);
  let total = 0;
  for (let i = 0; i < starts.length; i++) total += starts[i]!;
  const hasFlags =
    allFlags.size > 0 && selection.lists.some(({ places }) => places.some((place) => allFlags.has(place)));
  let memory = scratch !== undefined && scratch.numbers.length >= 2 * total ? scratch : undefined;
  // Flags have the same indexes as values, so these must start at 0.
  if (hasFlags) memory ??= createSampleMemory(2 * total);
  for (let i = 0, start = memory === undefined ? slabs.reserve(2 * total) : 0; i < starts.length; i++) {
    const count = starts[i]!;
    starts[i] = start;
    start += count;
  }
  memory ??= slabs.memory;
  const ends = starts.slice();
  const { numbers, words } = memory;
  const ownFlags = hasFlags ? allFlags : undefined;
  const flags = hasFlags ? new Uint32Array(total) : undefined;
  const gathered = { starts, ends, memory, timestampsAt: total, flags };
  let hasColumns = false;
  for (const row of rows) {
    if (row.columns !== undefined) {
      hasColumns = true;
      gatherColumns(row, ownFlags, selection, gathered);
      continue;
    }
    const { timestampMs, list, first, end, view, base, offsets } = row;
    const { places, series } = selection.lists[list]!;
    for (let i = firstFrom(places, first); i < places.length && places[i]! < end; i++) {
      const place = places[i]!;
      const offset = offsets === undefined ? 8 * (place - first) : offsets[place - first]!;
      const low = offset < 0 ? 0 : view.getInt32(base + offset, true);
      const high = offset < 0 ? 0 : view.getInt32(base + offset + 4, true);
      const flag = ownFlags?.get(place) ?? 0;
      const index = series[i]!;
      let at = ends[index]!;
      if (at > starts[index]! && numbers[total + at - 1] === timestampMs) {
        at--;
        if (compareBits(high, low, flag, words[2 * at + 1]!, words[2 * at]!, flags?.[at] ?? 0) <= 0) continue;
      }
      ends[index] = at + 1;
      numbers[total + at] = timestampMs;
      words[2 * at] = low;
      words[2 * at + 1] = high;
      if (flags !== undefined) flags[at] = flag;
    }
  }
  // Rows are sorted by their first timestamp, so only columns can overlap the rows that follow them.
  if (hasColumns) for (let index = 0; index < starts.length; index++) sortAndFold(gathered, index);
  return gathered;
}

function gatherColumns(
  { list, first, end, columns }: Row,
  ownFlags: ReadonlyMap<number, number> | undefined,
  selection: HeadSelection,
  { ends, memory, timestampsAt, flags }: GatheredSamples,
): void {
  const { timestampsMs, values, base, stride } = columns!;
  const { places, series } = selection.lists[list]!;
  const { length } = timestampsMs;
  for (let i = firstFrom(places, first); i < places.length && places[i]! < end; i++) {
    const from = base + stride * places[i]!;
    const at = ends[series[i]!]!;
    memory.numbers.set(values.subarray(from, from + length), at);
    memory.numbers.set(timestampsMs, timestampsAt + at);
    flags?.fill(ownFlags?.get(places[i]!) ?? 0, at, at + length);
    ends[series[i]!] = at + length;
  }
}

/** Sorts the gathered samples of a series and folds those of equal timestamps (R4), unless they already ascend. */
function sortAndFold({ starts, ends, memory, timestampsAt, flags }: GatheredSamples, index: number): void {
  const start = starts[index]!;
  const times = memory.numbers.subarray(timestampsAt + start, timestampsAt + ends[index]!);
  if (ascendingEnd(times, 0, Number.POSITIVE_INFINITY) >= times.length) return;
  const timestampsMs = times.slice();
  const words = memory.words.slice(2 * start, 2 * ends[index]!);
  const ownFlags = flags?.slice(start, ends[index]) ?? new Uint32Array(times.length);
  const order = [...times.keys()].sort(
    (a, b) =>
      timestampsMs[a]! - timestampsMs[b]! ||
      compareBits(
        words[2 * b + 1]!,
        words[2 * b]!,
        ownFlags[b]!,
        words[2 * a + 1]!,
        words[2 * a]!,
        ownFlags[a]!,
      ),
  );
  let at = start;
  for (const from of order) {
    if (at > start && times[at - start - 1] === timestampsMs[from]) continue;
    times[at - start] = timestampsMs[from]!;
    memory.words[2 * at] = words[2 * from]!;
    memory.words[2 * at + 1] = words[2 * from + 1]!;
    if (flags !== undefined) flags[at] = ownFlags[from]!;
    at++;
  }
  ends[index] = at;
}
