import { compareBits } from "@mon/store";
import type { FoundSamples } from "@mon/store/driver";
import { viewOf } from "../database/key.ts";
import type { FragmentList } from "../head/fragment-list.ts";
import { definitionsOf, runsOf } from "../journal/referenced-samples.ts";
import { byReference, fragmentAt, placeNumbers } from "../journal/written-fragment.ts";
import type { RunPacker } from "./packed-runs.ts";
import type { WantedSeries } from "./wanted-series.ts";

/** The samples of a series so far. */
interface GrowingRun {
  kind: number;
  readonly timestampsMs: number[];
  /** The bits of its values, the lower half first: a number may lose the payload of a NaN. */
  readonly words: number[];
}

/** Adds a run for each wanted series of the fragments of one host, folded (R4). O(bytes), however series are spread over them. */
export function addFragmentRuns(fragments: FragmentList, wanted: WantedSeries, packer: RunPacker): void {
  const views = fragments.buffers.map(viewOf);
  const runs = new Map<number, GrowingRun>();
  const runOf = (number: number, kind: number): GrowingRun => {
    let run = runs.get(number);
    if (run === undefined) {
      run = { kind, timestampsMs: [], words: [] };
      runs.set(number, run);
    } else if (kind < run.kind) run.kind = kind;
    return run;
  };
  /** By position: most scrapes refer to the same definitions as the one before. */
  const defined = new Map<number, { readonly length: number; readonly found: FoundSamples }>();
  for (let i = 0; i < fragments.length; i++) {
    const buffer = fragments.places[placeNumbers * i]!;
    const view = views[buffer]!;
    const { offset: start, whole } = fragmentAt(fragments.places, i);
    const timestampMs = fragments.timestampsMs[i]!;
    const add = (number: number, kind: number, at: number): void => {
      if (at < 0) addSample(runOf(number, kind), timestampMs, 0, 0);
      else addSample(runOf(number, kind), timestampMs, view.getInt32(at + 4, true), view.getInt32(at, true));
    };
    if (whole !== byReference) {
      for (const { number, kind, offset, offsetAlone } of wanted.inFragment(fragments.bytesLike(i)))
        add(number, kind, offset < 0 ? -1 : start + (whole === start ? offset : offsetAlone));
      continue;
    }
    for (const run of runsOf(fragments, buffer, start)) {
      const { position, length, valuesAt } = run;
      if (defined.get(position)?.length !== length)
        defined.set(position, { length, found: wanted.inDefinitions(definitionsOf(fragments, run)) });
      for (const { number, kind, place } of defined.get(position)!.found)
        add(number, kind, valuesAt + 8 * place);
    }
  }
  for (const [number, { kind, timestampsMs, words }] of runs) {
    const { buffer, byteOffset } = packer.reserve(timestampsMs.length);
    new Int32Array(buffer, byteOffset, words.length).set(words);
    packer.add(number, kind, timestampsMs);
  }
}

function addSample(
  { timestampsMs, words }: GrowingRun,
  timestampMs: number,
  high: number,
  low: number,
): void {
  if (timestampsMs.at(-1) !== timestampMs) {
    timestampsMs.push(timestampMs);
    words.push(low, high);
    return;
  }
  const last = words.length - 2;
  // Flags decide between equal values only, so that they are not needed.
  if (compareBits(high >>> 0, low >>> 0, 0, words[last + 1]! >>> 0, words[last]! >>> 0, 0) <= 0) return;
  words[last] = low;
  words[last + 1] = high;
}
