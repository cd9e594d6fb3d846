import { sampleCountOf } from "@mon/prometheus";
import { bitsOf, type LabelPair, type SeriesSamples } from "@mon/prometheus/formats";

/** A range of timestamps that includes both ends. */
export interface TimeRange {
  readonly startMs: number;
  readonly endMs: number;
}

type Source = AsyncIterable<SeriesSamples>;

/** Receives the number of samples that a filter has dropped. */
export type CountFiltered = (samples: number) => void;

/** The samples within a range. */
export function within(source: Source, { startMs, endMs }: TimeRange, filtered?: CountFiltered): Source {
  return keeping(source, (timestampMs) => timestampMs >= startMs && timestampMs <= endMs, filtered);
}

/** The samples outside of a range. */
export function outside(source: Source, { startMs, endMs }: TimeRange): Source {
  return keeping(source, (timestampMs) => timestampMs < startMs || timestampMs > endMs);
}

/** How an import changes the labels of each series. */
export interface LabelChanges {
  /** Labels to add. They replace existing labels with the same names. */
  readonly added: readonly LabelPair[];
  /** Labels to remove. One with a value is removed only where it has that value. */
  readonly dropped: readonly (readonly [name: string, value?: string])[];
}

/** Changes the labels of each series. */
export async function* withLabels(source: Source, { added, dropped }: LabelChanges): Source {
  const removed: LabelChanges["dropped"] = [...dropped, ...added.map(([name]) => [name] as const)];
  const isKept = ([name, value]: LabelPair): boolean =>
    !removed.some(([other, only = value]) => other === name && only === value);
  for await (const series of source)
    yield removed.length === 0 ? series : { ...series, labels: [...series.labels.filter(isKept), ...added] };
}

/** Keeps the samples whose timestamps pass a test, and drops series that become empty. */
async function* keeping(
  source: Source,
  isKept: (timestampMs: number) => boolean,
  filtered?: CountFiltered,
): Source {
  for await (const whole of source) {
    const { timestampsMs, values } = whole;
    const histograms = whole.histograms?.filter(({ timestampMs }) => isKept(timestampMs)) ?? [];
    const series = whole.histograms === undefined ? whole : { ...whole, histograms };
    let count = 0;
    for (let i = 0; i < timestampsMs.length; i++) if (isKept(timestampsMs[i]!)) count++;
    filtered?.(sampleCountOf(whole) - count - histograms.length);
    if (count + histograms.length === 0) continue;
    if (count === values.length) {
      yield series;
      continue;
    }
    const bits = bitsOf(values).filter((_, index) => isKept(timestampsMs[index]!));
    yield { ...series, timestampsMs: timestampsMs.filter(isKept), values: new Float64Array(bits.buffer) };
  }
}
