import type { MessageInitShape } from "@bufbuild/protobuf";
import { encodeHistogram } from "@mon/prometheus";
import type { SeriesSamples } from "@mon/prometheus/formats";
import { type ImportedSeriesSchema, type ImportSeriesResponse, Kind } from "@mon/proto";
import type { Context } from "../context.ts";
import { isBrokerUnavailable, withRetries } from "./retries.ts";
import { addRejected, type Totals } from "./totals.ts";

type SeriesMessage = MessageInitShape<typeof ImportedSeriesSchema>;

/** Large batches cost the broker less per sample. These limits are half of what the broker accepts. */
const batch = {
  bytesMax: 16 * 1_048_576,
  labelsMax: 200_000,
  seriesSamplesMax: 500_000,
  histogramBytesMax: 1_048_576,
} as const;
/** What a histogram costs the broker in addition to its encoded size. It limits their number in a batch. */
const histogramBytes = 300;
/** The timeout is long because a request may wait for other imports, or for a busy store. */
const timeoutMsMin = 600_000;

/** How series are sent. */
export interface UploadOptions {
  /** Whether the broker only validates the samples. */
  readonly dryRun: boolean;
  /** Accumulates the counts of stored, duplicate and rejected samples. */
  readonly totals: Totals;
  /** Called after each response. */
  readonly answered?: () => void;
}

/** Sends series to the broker in batches, and reads the next batch while one is being stored. */
export async function upload(
  context: Context,
  source: AsyncIterable<SeriesSamples>,
  options: UploadOptions,
): Promise<void> {
  let sending: Promise<void> = Promise.resolve();
  try {
    for await (const series of batchesOf(source)) {
      await sending;
      sending = send(context, series, options);
      // Prevent an unhandled rejection. The next `await sending` throws the error.
      sending.catch(() => {});
    }
  } finally {
    await sending;
  }
}

async function* batchesOf(source: AsyncIterable<SeriesSamples>): AsyncGenerator<SeriesMessage[], void, void> {
  let open = { series: [] as SeriesMessage[], bytes: 0, labels: 0 };
  for await (const one of source) {
    const textBytes = [...one.labels.flat(), one.hostId, one.metadata?.help].reduce(
      (sum, text) => sum + Buffer.byteLength(text ?? "") + 4,
      0,
    );
    for (const message of messagesOf(one)) {
      const { values, histograms = [] } = message;
      open.series.push(message);
      open.bytes += histograms.reduce(
        (sum, { length }) => sum + length + histogramBytes,
        textBytes + 2 * values!.length,
      );
      open.labels += one.labels.length;
      if (open.bytes < batch.bytesMax && open.labels < batch.labelsMax) continue;
      yield open.series;
      open = { series: [], bytes: 0, labels: 0 };
    }
  }
  if (open.series.length > 0) yield open.series;
}

/** Cuts a series into messages of a bounded size, which have either floats or histograms. */
function* messagesOf(series: SeriesSamples): Generator<SeriesMessage, void, void> {
  const { values, histograms = [] } = series;
  for (let start = 0; start < values.length; start += batch.seriesSamplesMax)
    yield messageOf(series, start, Math.min(values.length, start + batch.seriesSamplesMax));
  for (let next = 0; next < histograms.length; ) {
    const encoded: Buffer[] = [];
    for (
      let bytes = 0;
      next < histograms.length && bytes < batch.histogramBytesMax;
      bytes += encoded.at(-1)!.length
    )
      encoded.push(encodeHistogram(histograms[next++]!));
    yield { ...messageOf(series, 0, 0), histograms: encoded };
  }
}

/** Builds the message for a slice of a series. It copies the samples, because readers reuse their buffers. */
function messageOf(series: SeriesSamples, start: number, end: number): SeriesMessage {
  const { labels, timestampsMs, values, hostId = "", instanceIsHost = false, kind, metadata } = series;
  const bytesOf = ({ buffer, byteOffset }: Float64Array): Uint8Array =>
    Buffer.copyBytesFrom(new Uint8Array(buffer, byteOffset + 8 * start, 8 * (end - start)));
  return {
    labels: labels.map(([name, value]) => ({ name, value })),
    timestampsMs: bytesOf(timestampsMs),
    values: bytesOf(values),
    hostId,
    instanceIsHost,
    kind: kind === undefined ? Kind.UNSPECIFIED : { gauge: Kind.GAUGE, counter: Kind.COUNTER }[kind],
    ...(metadata !== undefined && { metadata }),
  };
}

async function send(
  context: Context,
  series: SeriesMessage[],
  { dryRun, totals, answered }: UploadOptions,
): Promise<void> {
  const { imports } = await context.broker();
  const call = { timeoutMs: Math.max(timeoutMsMin, context.settings.timeoutMs), signal: context.stop };
  const response: ImportSeriesResponse = await withRetries(
    context,
    () => imports.importSeries({ series, dryRun }, call),
    isBrokerUnavailable,
  );
  const duplicate = Number(response.samplesDuplicate ?? 0);
  totals.duplicate += duplicate;
  if (!dryRun) totals.stored += Number(response.samplesStored) - duplicate;
  for (const { reason, samples, oldestMs, example } of response.rejected)
    addRejected(totals, { reason, samples: Number(samples), oldestMs: Number(oldestMs), example });
  const ignored = response.readsHistograms
    ? 0
    : series.reduce((sum, { histograms = [] }) => sum + histograms.length, 0);
  if (ignored > 0) {
    const example = "this broker does not store native histograms: upgrade it";
    addRejected(totals, { reason: "native_histogram", samples: ignored, oldestMs: context.now(), example });
  }
  for (const [name, storedName] of Object.entries(response.renamed)) totals.renamed.set(name, storedName);
  answered?.();
}
