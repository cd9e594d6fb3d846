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

/** Adds labels to each series. They replace existing labels with the same names. */
export async function* withLabels(source: Source, extra: readonly LabelPair[]): Source {
  const names = new Set(extra.map(([name]) => name));
  for await (const series of source)
    yield extra.length === 0
      ? series
      : { ...series, labels: [...series.labels.filter(([name]) => !names.has(name)), ...extra] };
}

/** Keeps the samples whose timestamps pass a test, and drops series that become empty. */
async function* keeping(
  source: Source,
  isKept: (timestampMs: number) => boolean,
  filtered?: CountFiltered,
): Source {
  for await (const series of source) {
    const { timestampsMs, values } = series;
    let count = 0;
    for (let i = 0; i < timestampsMs.length; i++) if (isKept(timestampsMs[i]!)) count++;
    filtered?.(values.length - count);
    if (count === 0) continue;
    if (count === values.length) {
      yield series;
      continue;
    }
    const bits = bitsOf(values).filter((_, index) => isKept(timestampsMs[index]!));
    yield { ...series, timestampsMs: timestampsMs.filter(isKept), values: new Float64Array(bits.buffer) };
  }
}
