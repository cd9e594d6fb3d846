import { decodeSamples, type Fragment, fragmentFromSamples, type Series } from "@mon/store";
import { haveSameSlots } from "@mon/store/internal";
import type { Fault } from "./fault.ts";
import { tooOldMessage } from "./report-time.ts";

/** A fragment without its expired samples. */
interface SplitFragment {
  /** Undefined if all samples have expired. */
  readonly rest: Fragment | undefined;
  /** For each sample of `rest`, its index in the report. */
  readonly places: readonly number[];
  readonly faults: readonly Fault[];
}

/** Finds the samples of one batch that are older than the retention of their series. */
export class ExpiredSamples {
  readonly #oldestMsOf: (hostId: string, series: Series) => number;
  /** The last decoded fragment. History repeats its series for many timestamps, and those from `oldestMs` on need no decoding. */
  #last: { readonly fragment: Fragment; readonly oldestMs: number } | undefined;

  /** @param oldestMsOf - returns the first timestamp that is accepted for a series */
  constructor(oldestMsOf: (hostId: string, series: Series) => number) {
    this.#oldestMsOf = oldestMsOf;
  }

  /**
   * @param places - for each sample of the fragment, its index in the report; undefined if the indexes are the same
   * @returns undefined if no sample has expired
   */
  split(fragment: Fragment, places: readonly number[] | undefined): SplitFragment | undefined {
    const { hostId, timestampMs } = fragment;
    const last = this.#last;
    if (last !== undefined && timestampMs >= last.oldestMs && haveSameSeries(last.fragment, fragment))
      return undefined;
    const samples = decodeSamples(fragment.bytes).map((sample, index) => ({
      sample,
      place: places?.[index] ?? index,
      oldestMs: this.#oldestMsOf(hostId, sample),
    }));
    const oldestMs = samples.reduce(
      (newest, one) => Math.max(newest, one.oldestMs),
      Number.NEGATIVE_INFINITY,
    );
    this.#last = { fragment, oldestMs };
    if (timestampMs >= oldestMs) return undefined;
    const { kept = [], expired = [] } = Object.groupBy(samples, (one) =>
      timestampMs < one.oldestMs ? "expired" : "kept",
    );
    const rest = kept.map(({ sample }) => sample);
    return {
      rest: rest.length === 0 ? undefined : fragmentFromSamples(hostId, timestampMs, rest),
      places: kept.map(({ place }) => place),
      faults: expired.map((one) => ({
        sampleIndex: one.place,
        name: one.sample.name.slice(0, 128),
        reason: "timestamp_too_old",
        field: `samples[${one.place}]`,
        message: tooOldMessage(one.oldestMs, timestampMs),
      })),
    };
  }
}

/** Whether two fragments are known to have the same host and series. */
function haveSameSeries(a: Fragment, b: Fragment): boolean {
  return a.hostId === b.hostId && (a.layout === undefined ? haveSameSlots(a, b) : a.layout === b.layout);
}
