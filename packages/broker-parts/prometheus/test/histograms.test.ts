import { Readable } from "node:stream";
import { Labels, type SeriesSamples } from "@mon/promql";
import { type Histogram, type HistogramSample, histogramRuns, ResetHint } from "@mon/promql/histograms";
import { histogramToJson } from "@mon/promql/internal";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { collect } from "../../../../tools/harness/collect.ts";
import { encodeWrite, encodeWrite2 } from "../../../../tools/harness/encode-write.ts";
import { anyHistogramSamples, histogramOf } from "../../../../tools/harness/histograms.ts";
import { parseExportedHistogram } from "../src/formats/exported-histogram.ts";
import { readChunkedResponse, readSampledResponse } from "../src/formats.ts";
import { SentHistograms } from "../src/histograms/sent-histograms.ts";
import { MalformedRequest, ProtoReader } from "../src/proto-reader.ts";
import { readAnswer } from "../src/read-answer.ts";
import { chunksOf } from "../src/series-chunks.ts";
import { WriteRequest } from "../src/write-request.ts";

const t0 = 1_800_000_000_000;
const labels = { __name__: "latency", instance: "web-1" };
const anySamples = anyHistogramSamples(t0);

describe.each([
  [1, encodeWrite],
  [2, encodeWrite2],
] as const)("remote write %i", (version, encode) => {
  const requestOf = (histograms: readonly HistogramSample[]) => encode([{ labels, samples: [], histograms }]);
  const partsOf = (bytes: Buffer) =>
    [...new WriteRequest(bytes, version, "sender").parts(undefined, undefined, new SentHistograms())].map(
      (part) => ("histograms" in part ? part.histograms.flatMap(({ samples }) => samples) : []),
    );

  it("decodes histograms of every kind", () =>
    fc.assert(
      fc.property(anySamples, (samples) => void expect(partsOf(requestOf(samples))).toEqual([samples])),
    ));

  it("continues a long series in the next part", () => {
    const samples = Array.from({ length: 3_000 }, (_, i) => ({
      timestampMs: t0 + i,
      histogram: histogramOf({ 1: i }),
    }));
    expect(partsOf(requestOf(samples))).toEqual([samples.slice(0, 2_048), samples.slice(2_048)]);
  });

  it.each([
    ["the buckets hold 2 observations, but the count is 3", histogramOf({ 1: 2 }, { count: 3 })],
    ["the spans have 2 buckets, but there are 1 counts", { ...histogramOf({ 1: 2, 2: 0 }), buckets: [2] }],
  ])("finds that %s", (message, histogram) => {
    expect(partsOf(requestOf([{ timestampMs: t0, histogram }]))).toEqual([
      [{ timestampMs: t0, fault: { reason: "histogram_invalid", message } }],
    ]);
  });

  it("fails only as a malformed request, whichever byte is changed (P6)", () =>
    fc.assert(
      fc.property(anySamples, fc.nat(), fc.nat(255), (samples, at, byte) => {
        const bytes = requestOf(samples.slice(0, 2));
        bytes[at % bytes.length] = byte;
        try {
          partsOf(bytes);
        } catch (error) {
          expect(error).toBeInstanceOf(MalformedRequest);
        }
      }),
    ));
});

describe("remote read", () => {
  const seriesOf = (samples: readonly HistogramSample[], floatsMs: readonly number[]): SeriesSamples => ({
    labels: Labels.from(Object.entries(labels)),
    timestampsMs: Float64Array.from(floatsMs),
    values: Float64Array.from(floatsMs),
    histograms: histogramRuns(samples),
  });
  const withoutReset = (histogram: Histogram): Histogram =>
    histogram.resetHint === ResetHint.reset ? { ...histogram, resetHint: ResetHint.unknown } : histogram;

  async function responseOf(series: SeriesSamples, form: "samples" | "chunks"): Promise<Buffer> {
    const request = { form, queries: [{ startMs: 0, endMs: 2 * t0, matchers: [] }] };
    const bounds = { samplesMax: 1e6, bytesMax: 1e7, signal: new AbortController().signal };
    const { pieces } = await readAnswer({ select: () => Readable.from([[series]]) }, request, bounds);
    return Buffer.concat([...pieces]);
  }

  it.each(["samples", "chunks"] as const)("returns histograms and floats as %s", (form) =>
    fc.assert(
      fc.asyncProperty(anySamples, async (samples) => {
        const series = seriesOf(samples, [t0 - 1, t0 + 90_000]);
        const body = await responseOf(series, form);
        const [read] =
          form === "samples"
            ? readSampledResponse(body, 1e6)
            : await collect(readChunkedResponse(Readable.from([body])));
        expect(read!.values).toEqual(series.values);
        expect(read!.histograms).toEqual(
          form === "samples"
            ? samples
            : samples.map((one) => ({ ...one, histogram: withoutReset(one.histogram) })),
        );
      }),
    ),
  );

  it("sends a series of more than a mebibyte in one frame, because Prometheus does not join frames", async () => {
    const samples = Array.from({ length: 4_000 }, (_, i) => ({
      timestampMs: t0 + 15_000 * i,
      histogram: histogramOf(Array.from({ length: 50 }, (_, bucket) => Math.sqrt(i + bucket))),
    }));
    const body = await responseOf(seriesOf(samples, []), "chunks");
    const frames = await collect(readChunkedResponse(Readable.from([body])));
    expect(body.length).toBeGreaterThan(2 ** 20);
    expect(frames.map(({ histograms }) => histograms?.length)).toEqual([samples.length]);
  });

  it("begins a new chunk at a counter reset and after a float", () => {
    const samples = [1, 2, 1, 2, 3].map((count, i) => ({
      timestampMs: 10 * (i + 1),
      histogram: histogramOf({ 1: count, 2: 5 * i }),
    }));
    const ranges = Array.from(chunksOf(seriesOf(samples, [45])), (chunk) => {
      const fields = new ProtoReader(chunk);
      const [, , , firstMs, , lastMs] = Array.from({ length: 6 }, () => fields.varint());
      return `${firstMs}-${lastMs}`;
    });
    expect(ranges).toEqual(["10-20", "30-40", "45-45", "50-50"]);
  });
});

describe("the JSON of exports", () => {
  it("loses nothing", () =>
    fc.assert(
      fc.property(anySamples, (samples) => {
        for (const { histogram } of samples)
          expect(parseExportedHistogram(histogramToJson(histogram))).toEqual(histogram);
      }),
    ));

  it.each([
    ["null", 'expected a number in "count", got none'],
    ['{"count":1,"sum":1,"buckets":[]}', 'the field "buckets" is not known'],
    ['{"count":1,"sum":1,"positive":[1]}', 'expected pairs of an index and a count in "positive", got 1'],
  ])("names the mistake in %s", (json, message) => {
    expect(() => parseExportedHistogram(json)).toThrow(`invalid histogram: ${message}`);
  });
});
