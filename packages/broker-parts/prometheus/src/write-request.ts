import { Memory } from "@mon/base";
import type { HostNames, MetricMetadata } from "@mon/intake";
import { partsOf, type TablePart } from "@mon/intake/internal";
import { readHistogram } from "./histograms/message.ts";
import type { HistogramPart, SentHistograms } from "./histograms/sent-histograms.ts";
import { HostReports, type WritePart } from "./host-reports.ts";
import type { HostTables } from "./host-tables.ts";
import { ProtoReader } from "./proto-reader.ts";
import { RecentMetadata, SentMetadata } from "./sent-metadata.ts";
import { SentSample } from "./sent-sample.ts";
import { SentSeries } from "./sent-series.ts";
import { SeriesLabels, type WriteVersion, writeTags } from "./series-labels.ts";

/** What is submitted to the intake in one call. */
export type RequestPart = WritePart | TablePart | HistogramPart;

/**
 * The samples and bytes at which a part is submitted, which is a few milliseconds of work. Once a part is half full, it ends
 * where the host changes, because the store is fastest with a series list that it has seen before. It also ends before a series
 * that is unlikely to fit, so that all reports of a host in a part have the same series.
 */
const partSamplesMax = 5_000;
const partBytesMax = 2_097_152;

/** Converts a remote write request to reports and tables in one pass over its bytes, without allocating an object per sample. */
export class WriteRequest {
  /** The number of native histograms so far that were stale markers. They are in the reports, as float samples. */
  staleHistograms = 0;
  #histograms: SentHistograms | undefined;
  readonly #version: WriteVersion;
  readonly #request: ProtoReader;
  readonly #sample: SentSample;
  /** Readers for the current series, and for a histogram or metadata inside it. */
  readonly #seriesFields: ProtoReader;
  readonly #innerFields: ProtoReader;
  readonly #labels: SeriesLabels;
  readonly #series: SentSeries;
  readonly #metadata: SentMetadata;
  #hostId = "";
  /** Samples of the current series that were added to reports. */
  #seriesSamples = 0;
  readonly #reports: HostReports;

  /**
   * @param fallbackHost - the host of series without a label that names one
   * @param recent - the metadata seen in earlier requests
   */
  constructor(
    bytes: Buffer,
    version: WriteVersion,
    hosts: HostNames,
    fallbackHost: string,
    recent: RecentMetadata = new RecentMetadata(),
  ) {
    this.#version = version;
    this.#request = new ProtoReader(bytes);
    this.#sample = new SentSample(bytes);
    this.#reports = new HostReports(new Memory(bytes));
    this.#seriesFields = new ProtoReader(bytes, 0, 0);
    this.#innerFields = new ProtoReader(bytes, 0, 0);
    this.#labels = new SeriesLabels(bytes, version);
    this.#series = new SentSeries(bytes, hosts, fallbackHost);
    this.#metadata = new SentMetadata(bytes, recent);
  }

  /** The metric metadata read so far. */
  get metadata(): readonly MetricMetadata[] {
    return this.#metadata.found;
  }

  /**
   * Yields the request's float samples in parts of at most `samplesMax`.
   *
   * @throws {MalformedRequest}
   */
  parts(samplesMax?: number): Generator<WritePart, void, void>;
  /** @param tables - gathers the series that have many samples; `samplesMax` then limits each row of their parts */
  parts(
    samplesMax: number | undefined,
    tables: HostTables | undefined,
  ): Generator<WritePart | TablePart, void, void>;
  /** @param histograms - gathers the native histograms, which are otherwise skipped */
  parts(
    samplesMax: number | undefined,
    tables: HostTables | undefined,
    histograms: SentHistograms,
  ): Generator<RequestPart, void, void>;
  *parts(
    samplesMax: number = partSamplesMax,
    tables?: HostTables,
    histograms?: SentHistograms,
  ): Generator<RequestPart, void, void> {
    this.#histograms = histograms;
    while (this.#request.hasMore || this.#seriesFields.hasMore) {
      this.#readPart(Math.min(samplesMax, partSamplesMax), tables);
      if (this.#reports.samples > 0) yield this.#reports.take();
      if (tables !== undefined) yield* partsOf(tables.take());
      if (histograms !== undefined) yield* histograms.take();
    }
  }

  /** Reads until a part is full, or the request ends. */
  #readPart(samplesMax: number, tables: HostTables | undefined): void {
    const reports = this.#reports;
    const fields = this.#seriesFields;
    while (reports.samples < samplesMax && reports.bytes < partBytesMax) {
      if (!fields.hasMore) {
        const isNearlyFull = reports.samples + this.#seriesSamples > samplesMax;
        if (!this.#beginSeries()) return;
        const isHalfFull = reports.samples >= samplesMax / 2 || reports.bytes >= partBytesMax / 2;
        if (isHalfFull && (isNearlyFull || this.#hostId !== reports.lastHostId)) return;
        continue;
      }
      if (this.#seriesSamples === 0 && tables?.add(this.#hostId, this.#series, fields, samplesMax)) {
        if (tables.isFull) return;
      } else if (this.#sample.read(fields)) this.#addSample(samplesMax);
      else if (this.#histograms?.isFull) return;
      else this.#readOtherField(fields);
    }
  }

  #readOtherField(fields: ProtoReader): void {
    const { histogram, metadata } = writeTags[this.#version];
    const field = fields.varint();
    if (field === histogram) this.#readHistogram(fields.enter(this.#innerFields));
    else if (field === metadata) this.#readMetadata(fields.enter(this.#innerFields));
    else fields.skipField(field);
  }

  #readHistogram(fields: ProtoReader): void {
    const bytes = fields.end - fields.position;
    const sample = readHistogram(fields);
    if ("markerAt" in sample) {
      this.#reports.add(this.#hostId, sample.timestampMs, this.#series, sample.markerAt);
      this.staleHistograms++;
    } else this.#histograms?.add(this.#hostId, this.#series, sample, bytes);
  }

  /** Reads the labels of the next series. @returns whether there is one */
  #beginSeries(): boolean {
    const known = writeTags[this.#version];
    const request = this.#request;
    while (request.hasMore) {
      const tag = request.varint();
      if (tag === known.symbol) this.#labels.readSymbol(request);
      else if (tag === known.family) this.#metadata.readFamily(request.enter(this.#innerFields));
      else if (tag !== known.series) request.skipField(tag);
      else {
        this.#readLabels(request.enter(this.#seriesFields));
        return true;
      }
    }
    return false;
  }

  #readLabels(fields: ProtoReader): void {
    this.#series.clear();
    this.#reports.beginSeries();
    this.#histograms?.beginSeries();
    this.#seriesSamples = 0;
    this.#labels.read(fields, this.#series);
    this.#hostId = this.#series.hostId();
  }

  /** Reads the metadata of a version 2 series. */
  #readMetadata(fields: ProtoReader): void {
    let type = 0;
    let help = 0;
    let unit = 0;
    while (fields.hasMore) {
      const field = fields.varint();
      if (field === 0x08) type = fields.varint();
      else if (field === 0x18) help = fields.varint();
      else if (field === 0x20) unit = fields.varint();
      else fields.skipField(field);
    }
    if (type + help + unit === 0) return;
    this.#metadata.addOfSeries(
      type,
      this.#series.nameSpan,
      this.#labels.metadataSymbol(help),
      this.#labels.metadataSymbol(unit),
    );
  }

  /** Adds the sample that was just read, then copies the following series that belong to the same scrape. */
  #addSample(samplesMax: number): void {
    const { timestampMs, valueAt, timeStart, timeEnd } = this.#sample;
    this.#reports.add(this.#hostId, timestampMs, this.#series, valueAt);
    const isOnlySample = ++this.#seriesSamples === 1 && !this.#seriesFields.hasMore;
    if (this.#version !== 1 || !isOnlySample || timeStart < 0) return;
    const scrape = { ...this.#series.hostText, timeStart, timeLength: timeEnd - timeStart };
    const request = this.#request;
    const samplesLeft = samplesMax - this.#reports.samples;
    request.position = this.#reports.addScrape(request.position, scrape, samplesLeft);
  }
}
