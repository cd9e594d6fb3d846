import { Memory } from "@mon/base/internal";
import type { MetricMetadata, ProtocolIntake } from "@mon/intake";
import { partsOf, type TablePart } from "@mon/intake";
import { readHistogram } from "./histograms/message.ts";
import type { HistogramPart, SentHistograms } from "./histograms/sent-histograms.ts";
import { HostReports, type WritePart } from "./host-reports.ts";
import type { HostTables } from "./host-tables.ts";
import { ProtoReader } from "./proto-reader.ts";
import { RecentMetadata, SentMetadata } from "./sent-metadata.ts";
import { SentSample } from "./sent-sample.ts";
import { SentSeries } from "./sent-series.ts";
import { SeriesLabels, type WriteVersion, writeTags } from "./series-labels.ts";
import { type SlotPart, SlotReports } from "./slot-reports.ts";

/** What is submitted to the intake in one call. */
export type RequestPart = WritePart | SlotPart | TablePart | HistogramPart;

/**
 * The samples and bytes at which a part is submitted, which is a few milliseconds of work. Once a part is half full, it ends
 * where the host changes, because Redis is fastest with a series list that it has seen before. It also ends before a series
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
  /** The host of the sample that was added last. */
  #lastHostId: string | undefined;
  readonly #bytes: Buffer;
  readonly #reports: HostReports;
  #slots: SlotReports | undefined;

  /**
   * @param fallbackHost - the host of series without a label that names one
   * @param recent - the metadata seen in earlier requests
   */
  constructor(
    bytes: Buffer,
    version: WriteVersion,
    fallbackHost: string,
    recent: RecentMetadata = new RecentMetadata(),
  ) {
    this.#version = version;
    this.#bytes = bytes;
    this.#request = new ProtoReader(bytes);
    this.#sample = new SentSample(bytes);
    this.#reports = new HostReports(new Memory(bytes));
    this.#seriesFields = new ProtoReader(bytes, 0, 0);
    this.#innerFields = new ProtoReader(bytes, 0, 0);
    this.#labels = new SeriesLabels(bytes, version);
    this.#series = new SentSeries(bytes, fallbackHost);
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
  /**
   * @param histograms - gathers the native histograms, which are otherwise skipped
   * @param dictionaryOf - if it is given, the samples of series that have a slot come in parts of their own
   */
  parts(
    samplesMax: number | undefined,
    tables: HostTables | undefined,
    histograms: SentHistograms,
    dictionaryOf?: ProtocolIntake["dictionaryOf"],
  ): Generator<RequestPart, void, void>;
  *parts(
    samplesMax: number = partSamplesMax,
    tables?: HostTables,
    histograms?: SentHistograms,
    dictionaryOf?: ProtocolIntake["dictionaryOf"],
  ): Generator<RequestPart, void, void> {
    this.#histograms = histograms;
    this.#slots = dictionaryOf && new SlotReports(this.#bytes, dictionaryOf);
    while (this.#request.hasMore || this.#seriesFields.hasMore) {
      this.#readPart(Math.min(samplesMax, partSamplesMax), tables);
      const known = this.#slots?.take();
      if (this.#reports.samples > 0) yield this.#reports.take();
      if (known !== undefined) yield known;
      if (tables !== undefined) yield* partsOf(tables.take());
      if (histograms !== undefined) yield* histograms.take();
    }
  }

  get #partSamples(): number {
    return this.#reports.samples + (this.#slots?.samples ?? 0);
  }

  get #partBytes(): number {
    return this.#reports.bytes + (this.#slots?.bytes ?? 0);
  }

  /** Reads until a part is full, or the request ends. */
  #readPart(samplesMax: number, tables: HostTables | undefined): void {
    const fields = this.#seriesFields;
    while (this.#partSamples < samplesMax && this.#partBytes < partBytesMax) {
      if (!fields.hasMore) {
        const isNearlyFull = this.#partSamples + this.#seriesSamples > samplesMax;
        if (!this.#beginSeries()) return;
        const isHalfFull = this.#partSamples >= samplesMax / 2 || this.#partBytes >= partBytesMax / 2;
        if (isHalfFull && (isNearlyFull || this.#hostId !== this.#lastHostId)) return;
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
      this.#add(sample.timestampMs, sample.markerAt);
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
    this.#slots?.beginSeries();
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

  /** Adds the sample that was just read, and then the following series for as long as they are the expected ones. */
  #addSample(samplesMax: number): void {
    this.#add(this.#sample.timestampMs, this.#sample.valueAt);
    const isOnlySample = ++this.#seriesSamples === 1 && !this.#seriesFields.hasMore;
    if (this.#version !== 1 || !isOnlySample || this.#slots === undefined) return;
    const request = this.#request;
    const { samples, bytes } = this.#reports;
    const end = this.#slots.addFollowing(request.position, samplesMax - samples, partBytesMax - bytes);
    if (end > request.position) this.#lastHostId = this.#slots.hostId;
    request.position = end;
  }

  #add(timestampMs: number, valueAt: number): void {
    this.#lastHostId = this.#hostId;
    if (!this.#slots?.add(this.#hostId, timestampMs, this.#series, valueAt))
      this.#reports.add(this.#hostId, timestampMs, this.#series, valueAt);
  }
}
