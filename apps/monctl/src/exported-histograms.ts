import { Labels, type SeriesSamples } from "@mon/promql";
import { histogramRuns } from "@mon/promql/histograms";
import { histogramFromJson } from "@mon/promql/internal";
import type { ExportResponse } from "@mon/proto";

interface ExportLine {
  readonly metric: Readonly<Record<string, string>>;
  readonly histograms?: readonly (readonly [timestampMs: number, histogram: unknown])[];
}

/** Yields the native histograms of each line of an export in JSON lines, and skips its floats. */
export async function* exportedHistograms(
  messages: AsyncIterable<ExportResponse>,
): AsyncGenerator<SeriesSamples> {
  const decoder = new TextDecoder();
  const none = new Float64Array(0);
  let rest = "";
  for await (const { chunk } of messages) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split("\n");
    rest = lines.pop()!;
    for (const line of lines.filter((text) => text.includes('"histograms":['))) {
      const { metric, histograms = [] }: ExportLine = JSON.parse(line);
      const samples = histograms.map(([timestampMs, json]) => ({
        timestampMs,
        histogram: histogramFromJson(JSON.stringify(json)),
      }));
      yield {
        labels: Labels.from(Object.entries(metric)),
        timestampsMs: none,
        values: none,
        histograms: histogramRuns(samples),
      };
    }
  }
}
