import type { Histogram } from "@mon/promql/histograms";
import { histogramFromJson } from "@mon/promql/internal";
import { MalformedInput } from "./series-samples.ts";

/** It is enough for the highest `limits.histogramBucketsMax`. */
const lengthMax = 1_048_576;

/** Whether a cell of a table begins as the native histograms of an export do. */
export function isExportedHistogram(text: string): boolean {
  return /^\s*\{\s*"count"\s*:/.test(text);
}

/** Parses a native histogram as mon's exports write it. @throws {MalformedInput} */
export function parseExportedHistogram(json: string): Histogram {
  if (json.length > lengthMax)
    throw new MalformedInput(`expected a histogram of at most ${lengthMax} characters, got ${json.length}`);
  try {
    return histogramFromJson(json);
  } catch (error) {
    throw new MalformedInput(`invalid histogram: ${(error as Error).message}`);
  }
}
