import { Memory } from "@mon/base";
import type { HostNames, MetricMetadata } from "@mon/intake";
import { partsOf, type TablePart } from "@mon/intake/internal";
import { readHistogram } from "./histograms/message.ts";
import type { HistogramPart, SentHistograms } from "./histograms/sent-histograms.ts";
import { HostReports, type WritePart } from "./host-reports.ts";
import type { HostTables } from "./host-tables.ts";
import { MalformedRequest, ProtoReader } from "./proto-reader.ts";
import { RecentMetadata, SentMetadata, type Span } from "./sent-metadata.ts";
import { SentSample } from "./sent-sample.ts";
import { SentSeries } from "./sent-series.ts";

/** The messages of remote write: 1 is `prometheus.WriteRequest`, 2 is `io.prometheus.write.v2.Request`. */
export type WriteVersion = 1 | 2;

/** What is submitted to the intake in one call. */
export type RequestPart = WritePart | TablePart | HistogramPart;

/**
 * The samples and bytes at which a part is submitted, which is a few milliseconds of work. Once a part is half full, it ends
 * where the host changes, because the store is fastest with a series list that it has seen before. It also ends before a series
 * that is unlikely to fit, so that all reports of a host in a part have the same series.
 */
const partSamplesMax = 5_000;
const partBytesMax = 2_097_152;

/** Field tags of both versions: of the request, of a series, of a label, and of a sample. */
const tags = {
  1: { series: 0x0a, symbol: undefined, histogram: 0x22, family: 0x1a, metadata: undefined },
  2: { series: 0x2a, symbol: 0x22, histogram: 0x1a, family: undefined, metadata: 0x2a },
} as const;
const labelsTag = 0x0a;

/** Converts a remote write request to reports and tables in one pass over its bytes, without allocating an object per sample. */
export class WriteRequest {
  /** The number of native histograms so far that were stale markers. They are in the reports, as float samples. */
  staleHistograms = 0;
  #histograms: SentHistograms | undefined;
  readonly #version: WriteVersion;
  readonly #request: ProtoReader;
  readonly #sample: SentSample;
  /** Readers for the current series, and for a label or metadata inside it. */
  readonly #seriesFields: ProtoReader;
  readonly #innerFields: ProtoReader;
  /** The start and end of each string in the request's symbol table. Only version 2 has one. */
  readonly #symbols: number[] = [];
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
    const { histogram, metadata } = tags[this.#version];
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
    const known = tags[this.#version];
    const request = this.#request;
    while (request.hasMore) {
      const tag = request.varint();
      if (tag === known.symbol) this.#symbols.push(request.block(), request.position);
      else if (tag === known.family) this.#metadata.readFamily(request.enter(this.#innerFields));
      else if (tag !== known.series) request.skipField(tag);
      else {
        this.#readLabels(request.enter(this.#seriesFields));
        return true;
      }
    }
    return false;
  }

  /** Reads the labels, which come first in a series. */
  #readLabels(fields: ProtoReader): void {
    this.#series.clear();
    this.#reports.beginSeries();
    this.#histograms?.beginSeries();
    this.#seriesSamples = 0;
    while (fields.hasMore && fields.bytes[fields.position] === labelsTag) {
      fields.position++;
      if (this.#version === 1) this.#readLabel(fields.enter(this.#innerFields));
      else this.#readReferences(fields.enter(this.#innerFields));
    }
    this.#hostId = this.#series.hostId();
  }

  /** Reads a label of version 1, which is an embedded message. */
  #readLabel(label: ProtoReader): void {
    let nameStart = 0;
    let nameEnd = 0;
    let valueStart = 0;
    let valueEnd = 0;
    while (label.hasMore) {
      const field = label.varint();
      if (field === 0x0a) {
        nameStart = label.block();
        nameEnd = label.position;
      } else if (field === 0x12) {
        valueStart = label.block();
        valueEnd = label.position;
      } else label.skipField(field);
    }
    this.#series.addLabel(nameStart, nameEnd, valueStart, valueEnd);
  }

  /** Reads the labels of version 2, which are indexes into the request's symbol table. */
  #readReferences(references: ProtoReader): void {
    const symbols = this.#symbols;
    while (references.hasMore) {
      const name = this.#symbolAt(references.varint());
      if (!references.hasMore) throw new MalformedRequest("labels_refs: the last label has no value");
      const value = this.#symbolAt(references.varint());
      this.#series.addLabel(symbols[name]!, symbols[name + 1]!, symbols[value]!, symbols[value + 1]!);
    }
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
    this.#metadata.addOfSeries(type, this.#series.nameSpan, this.#spanOf(help), this.#spanOf(unit));
  }

  #spanOf(index: number): Span {
    const at = this.#symbolAt(index, "metadata");
    return [this.#symbols[at]!, this.#symbols[at + 1]!];
  }

  #symbolAt(index: number, field = "labels_refs"): number {
    const count = this.#symbols.length / 2;
    if (index >= count) throw new MalformedRequest(`${field}: expected 0 to ${count - 1}, got ${index}`);
    return 2 * index;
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
