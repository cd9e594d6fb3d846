import type { Sample } from "@mon/store";
import type { TranslatedPoint } from "./translate.ts";

/** The samples of one host with one timestamp. */
export interface HostReport {
  readonly hostId: string;
  readonly timestampMs: number;
  readonly samples: Sample[];
  /** The point that each sample comes from. */
  readonly points: TranslatedPoint[];
}

/** Points that are stored as native histograms. */
export interface NativePart {
  readonly points: readonly TranslatedPoint[];
}

const nativePointsMax = 256;

/**
 * Groups points into reports, and yields them in parts of at most `samplesMax` samples. A point may span several parts. Native
 * histograms come in parts of their own.
 */
export function* partsOf(
  points: Iterable<TranslatedPoint>,
  samplesMax: number,
): Generator<HostReport[] | NativePart, void, void> {
  const reports = new Map<string, HostReport>();
  let size = 0;
  const native: TranslatedPoint[] = [];
  for (const point of points) {
    if (point.native !== undefined && native.push(point) === nativePointsMax)
      yield { points: native.splice(0) };
    const { timestampMs } = point;
    const { hostId } = point.resource;
    const key = `${timestampMs} ${hostId}`;
    for (const sample of point.samples) {
      let report = reports.get(key);
      if (report === undefined) {
        report = { hostId, timestampMs, samples: [], points: [] };
        reports.set(key, report);
      }
      report.samples.push(sample);
      report.points.push(point);
      if (++size < samplesMax) continue;
      yield [...reports.values()];
      reports.clear();
      size = 0;
    }
  }
  if (size > 0) yield [...reports.values()];
  if (native.length > 0) yield { points: native };
}
