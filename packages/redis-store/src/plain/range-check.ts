import { type ReadRequest, type Series, seriesKey } from "@mon/store";
import type { LatestSample } from "@mon/store/internal";
import type { PlainContext } from "./context.ts";
import { readReports } from "./plain-reader.ts";

/** The end of a range is read first, because most series that outlast the range have a sample there. */
const tailMs = 120_000;
/** The number of samples of one host after which the check gives up. */
const samplesMax = 100_000;

/**
 * Omits the series that have no sample in a range, which only the reports can show for a series whose last value is later. It omits
 * none if those reports are too many or damaged.
 *
 * @param lastValues - of series that have not ended before the range
 */
export async function withSamplesIn(
  context: PlainContext,
  request: ReadRequest,
  lastValues: readonly LatestSample[],
): Promise<readonly LatestSample[]> {
  const unseen = new Set(lastValues.filter(({ timestampMs }) => timestampMs > request.endMs).map(seriesKey));
  if (unseen.size === 0) return lastValues;
  let samples = 0;
  const wants = (series: Series): boolean => {
    samples++;
    unseen.delete(seriesKey(series));
    return false;
  };
  const splitMs = Math.max(request.startMs, Math.floor(request.endMs) - tailMs);
  for (const part of [{ startMs: splitMs }, { endMs: splitMs - 1 }])
    for await (const { missing } of readReports(context, { ...request, ...part, wants }))
      if (unseen.size === 0 || samples > samplesMax || missing.length > 0) return lastValues;
  return lastValues.filter((series) => !unseen.has(seriesKey(series)));
}
