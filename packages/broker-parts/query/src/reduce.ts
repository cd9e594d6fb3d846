import type { SampleRun, Window } from "@mon/promql/internal";
import { aggregationFunctions, Sums, withResets } from "@mon/promql/internal";
import type { Reduction } from "@mon/store/internal";

/** The maximum number of entries that {@link reduce} returns. */
export const reducedEntriesMax = 5;

const sums = new Sums(1);

/**
 * Replaces the samples of a window with a few entries, on which a query function such as `max` or `rate` has the same result. Later
 * samples may be appended to them.
 *
 * @param window - has more than {@link reducedEntriesMax} entries
 * @param keep - the property of the samples that the function depends on, such as their maximum or their sum
 * @returns undefined for finite values whose sum overflows: their mean needs all of them
 */
export function reduce(window: Window, keep: Reduction["keep"]): SampleRun | undefined {
  const values = valuesFor(window, keep);
  if (values === undefined) return undefined;
  const last = values.length - 1;
  const timestampsMs = new Float64Array(values.length).fill(window.timestampsMs[window.start]!);
  timestampsMs[last] = window.timestampsMs[window.end - 1]!;
  const skipped = new Float64Array(values.length);
  skipped[last] = window.count - values.length;
  return { timestampsMs, values: Float64Array.from(values), skipped };
}

function valuesFor(window: Window, keep: Reduction["keep"]): readonly number[] | undefined {
  const { values, start, end } = window;
  switch (keep) {
    case "ends":
      return [values[start]!, values[end - 1]!];
    case "counter":
      // Comparisons with NaN are false, so the only counter reset in these entries is the drop to −∞, which equals the sum of all
      // resets.
      return [values[start]!, Number.NaN, withResets(window, 0), Number.NEGATIVE_INFINITY, values[end - 1]!];
    case "sum": {
      sums.setToSumOf(0, values, start, end);
      if (Number.isFinite(sums.at(0))) return sums.termsOf(0);
      const mean = aggregationFunctions.avg.apply(window)!;
      return Number.isFinite(mean) ? undefined : [mean, 0];
    }
    default:
      return Array(2).fill(aggregationFunctions[keep].apply(window));
  }
}
