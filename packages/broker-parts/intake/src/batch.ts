import type { Fragment } from "@mon/store";
import { beginsWithInstance, type Layout, murmur3Of, tag, WordBuffer } from "@mon/store/driver";
import { BatchBuffers } from "./batch-buffers.ts";
import { quotable } from "./check-sample.ts";
import { type CleanedReport, checkedSamplesOf, ReportCleaner } from "./clean.ts";
import { EncodeBuffer } from "./encode-buffer.ts";
import { type KnownHost, KnownHosts } from "./known-hosts.ts";
import { type CheckedSamples, type KnownLayout, KnownLayouts } from "./known-layouts.ts";
import { lazyIdBytesMin, withLazyId } from "./lazy-fragment.ts";
import type { Refusal } from "./outcome.ts";
import { type PlainReport, wireTimestampOf } from "./plain-report.ts";
import { PlainSampleWriter } from "./plain-samples.ts";
import type { Reason, Rejection } from "./reason.ts";
import { RepeatedSeries } from "./repeated-series.ts";
import { judgeTime, type SentTimestamp } from "./report-time.ts";
import { type IntakeRules, RangeRules } from "./rules.ts";
import { RunScanner } from "./scan.ts";
import { uint32At } from "./sent-header.ts";
import type { TimeJudge } from "./time-judge.ts";
import { MalformedError } from "./wire-reader.ts";

/** The result of reading a batch: fragments to store, and rejections. */
export interface ReadBatch {
  /** One for each report that has at least one good sample. */
  readonly fragments: Fragment[];
  /** By fragment: the place of its report in the batch. */
  readonly reportIndexes: number[];
  /** By fragment: how many samples it holds. */
  readonly sampleCounts: number[];
  /** By fragment, and by sample in its bytes: the sample's place in the report. Absent when they are the same. */
  readonly places: (readonly number[] | undefined)[];
  readonly rejections: Rejection[];
  /** Large buffers that hold fragments, for {@link BatchReader.release}; absent when there are none. */
  lentMemory?: readonly ArrayBuffer[];
  /** Reports from the future while the clock is thought to be behind; absent when there are none. */
  refusals?: Refusal[];
  /** Reports whose time came in another unit. */
  timestampsConverted: number;
}

/** The cache of hosts has one entry for so many bytes that layouts may take, within these limits. */
const cachedHosts = { layoutBytes: 512, min: 4_096, max: 65_536 } as const;
/** Layouts of larger scrapes are not learned: each host has its own, and learning one costs as much as checking several reports. */
const scrapeBytesMax = 20_480;

/** A report whose layout may be learned. */
interface LearnableReport {
  /** All samples as sent, and nothing else. */
  readonly samples: Uint8Array;
  readonly host: KnownHost;
}

/** The last scrape of a batch that was checked part by part, and passed. */
interface CheckedScrape {
  readonly host: KnownHost;
  readonly checked: CheckedSamples;
  /** Set up when the host has another report in the batch. */
  series?: RepeatedSeries | undefined;
}

/** A report whose host is valid, and whose samples have yet to be read. */
interface SentReport extends LearnableReport, SentTimestamp {
  /** As it was submitted. */
  readonly report: Uint8Array | PlainReport;
}

/**
 * Reads batches of reports by one set of rules.
 *
 * Programs send the same list of series again and again. The first report of a layout is checked part by part. The layout is then
 * remembered, together with the way to its canonical bytes, and later reports are recognised by comparing words: only their host,
 * time and values need a check.
 */
export class BatchReader {
  readonly #rules: IntakeRules;
  readonly #scanner: RunScanner;
  readonly #cleaner: ReportCleaner;
  readonly #layouts: KnownLayouts;
  readonly #hosts: KnownHosts;
  readonly #words = new WordBuffer();
  readonly #pool = new BatchBuffers();
  readonly #plainWriter = new PlainSampleWriter();
  readonly #hostText = new EncodeBuffer();
  /** These four belong to the current batch. */
  #hasLazyIds = false;
  #lastScrape: CheckedScrape | undefined;
  #judge: TimeJudge | undefined;
  /** Samples that the rest of the batch may have. */
  #samplesLeft = 0;

  /** @param layoutBytesMax - approximate memory for layouts, in bytes; 0 remembers none */
  constructor(rules: IntakeRules, layoutBytesMax = 33_554_432) {
    this.#rules = rules;
    const ranges = new RangeRules(rules.ranges);
    this.#scanner = new RunScanner(rules, ranges);
    this.#cleaner = new ReportCleaner(rules, ranges, this.#pool);
    this.#layouts = new KnownLayouts(layoutBytesMax, rules, ranges);
    const hosts = layoutBytesMax / cachedHosts.layoutBytes;
    this.#hosts = new KnownHosts(Math.min(cachedHosts.max, Math.max(cachedHosts.min, hosts)));
  }

  /**
   * Reads a batch. Malformed bytes and too many samples reject the whole batch, a bad host id or time its report, a bad sample
   * only itself (R7).
   *
   * @param reports - encoded or as plain values; fragments may be views of the encoded bytes
   * @param nowMs - the clock, in milliseconds since the Unix epoch
   * @param judge - decides on times that the clock does not allow; absent when the clock is right
   * @param hasLazyIds - for a caller that does not need the ids of fragments: they may then be computed when they are first read
   */
  read(
    reports: readonly (Uint8Array | PlainReport)[],
    nowMs: number,
    judge?: TimeJudge | undefined,
    hasLazyIds = false,
  ): ReadBatch {
    this.#hasLazyIds = hasLazyIds;
    this.#judge = judge;
    const batch = this.#read(reports, nowMs);
    this.#lastScrape = undefined;
    const lent = this.#pool.takeLent();
    if (lent !== undefined) batch.lentMemory = lent;
    return batch;
  }

  /** Lets later batches use the memory of a batch's fragments. Optional; at most once for a batch. */
  release({ lentMemory }: ReadBatch): void {
    if (lentMemory !== undefined) this.#pool.give(lentMemory);
  }

  #read(reports: readonly (Uint8Array | PlainReport)[], nowMs: number): ReadBatch {
    const { samplesMax } = this.#rules;
    // Each report has at least one sample.
    if (reports.length > samplesMax) return refused(this.#tooManySamples(samplesMax));
    const batch = emptyBatch();
    this.#samplesLeft = samplesMax;
    for (let reportIndex = 0; reportIndex < reports.length; reportIndex++) {
      const report = reports[reportIndex]!;
      const sent =
        report instanceof Uint8Array
          ? this.#take(batch, reportIndex, report, nowMs)
          : this.#takePlain(batch, reportIndex, report, nowMs);
      if (sent < 0) return refused(batch.rejections.at(-1)!);
      this.#samplesLeft -= sent;
      if (this.#samplesLeft < 0) return refused(this.#tooManySamples(reportIndex));
    }
    return batch;
  }

  /** @returns samples sent, or −1 if the bytes are malformed: the last rejection says why */
  #take(batch: ReadBatch, reportIndex: number, report: Uint8Array, nowMs: number): number {
    // Programs write host and time first, and the length of a host id fits into one byte.
    const time = 2 + report[1]!;
    const isPlain =
      report[0] === tag.hostId && time < 130 && time + 9 < report.length && report[time] === tag.timestampMs;
    const host = isPlain ? this.#hosts.find(report, 2, time) : undefined;
    if (host === undefined)
      return this.#takeIrregular(batch, reportIndex, { report, samples: report }, nowMs);
    const timestampLow = uint32At(report, time + 1);
    const timestampHigh = uint32At(report, time + 5);
    const samples = report.subarray(time + 9);
    return this.#takeSent(
      batch,
      reportIndex,
      { report, samples, host, timestampHigh, timestampLow, time: undefined },
      nowMs,
    );
  }

  /** @returns samples sent */
  #takePlain(batch: ReadBatch, reportIndex: number, report: PlainReport, nowMs: number): number {
    const { length } = report.samples;
    if (length > this.#samplesLeft) return length;
    const written = this.#plainWriter.write(report.samples);
    const samples = this.#pool.take(written.length);
    samples.set(written);
    const host = this.#hostOf(report.hostId);
    const timestamp = wireTimestampOf(report);
    if (host === undefined || timestamp === undefined || (report.faults?.size ?? 0) > 0)
      return this.#takeIrregular(batch, reportIndex, { report, samples }, nowMs);
    const { timestampHigh, timestampLow } = timestamp;
    return this.#takeSent(
      batch,
      reportIndex,
      { report, samples, host, timestampHigh, timestampLow, time: report.time },
      nowMs,
    );
  }

  #hostOf(hostId: string): KnownHost | undefined {
    const text = this.#hostText;
    text.clear();
    text.addText(hostId);
    return this.#hosts.find(text.bytes, 0, text.length);
  }

  /** Reads a report whose host is valid. @returns as {@link BatchReader.#take} */
  #takeSent(batch: ReadBatch, reportIndex: number, sent: SentReport, nowMs: number): number {
    const { host, samples } = sent;
    const repeated = this.#takeRepeated(batch, reportIndex, sent, nowMs);
    if (repeated > 0) return repeated;
    this.#words.put(samples);
    const slot = this.#layouts.find(this.#words, host.slot);
    if (slot < 0) return this.#takeUnknown(batch, reportIndex, sent, nowMs);
    host.slot = slot;
    const known = this.#layouts.at(slot);
    if (!known.accepts(samples)) return this.#takeIrregular(batch, reportIndex, sent, nowMs);
    const timestampMs = this.#takeSentTime(batch, reportIndex, sent, nowMs);
    if (timestampMs === undefined) return known.samples;
    const bytes = known.isCanonical ? samples : this.#canonical(known, samples);
    this.#push(batch, reportIndex, host, timestampMs, bytes, known);
    return known.samples;
  }

  /** Reads a report if it has the same series as the last scrape of the batch. @returns samples sent; 0 if it has others */
  #takeRepeated(batch: ReadBatch, reportIndex: number, sent: SentReport, nowMs: number): number {
    const last = this.#lastScrape;
    if (last?.host !== sent.host) return 0;
    last.series ??= RepeatedSeries.of(last.checked, this.#rules);
    const { series } = last;
    const bytes = series?.canonicalOf(sent.samples, this.#pool);
    if (series === undefined || bytes === undefined) {
      this.#lastScrape = undefined;
      return 0;
    }
    const timestampMs = this.#takeSentTime(batch, reportIndex, sent, nowMs);
    if (timestampMs === undefined) return series.samples;
    if (this.#hasLazyIds && bytes.length >= lazyIdBytesMin) {
      const { hostId, hash: hostHash } = sent.host;
      const { seriesIdentity } = series;
      append(
        batch,
        reportIndex,
        withLazyId({ hostId, hostHash, timestampMs, bytes, seriesIdentity }),
        series,
      );
      return series.samples;
    }
    this.#words.put(bytes);
    this.#push(batch, reportIndex, sent.host, timestampMs, bytes, series);
    return series.samples;
  }

  /** Reads a report with a new layout, and learns the layout. @returns as {@link BatchReader.#take} */
  #takeUnknown(batch: ReadBatch, reportIndex: number, sent: SentReport, nowMs: number): number {
    const { host, samples } = sent;
    if (beginsWithInstance(samples)) return this.#takeScrape(batch, reportIndex, sent, nowMs);
    const count = this.#scanner.scan(samples, this.#samplesLeft);
    if (count > this.#samplesLeft) return count;
    if (count === 0) return this.#takeIrregular(batch, reportIndex, sent, nowMs, host);
    const known = this.#learn({ sent: samples, canonical: samples, samples: count }, host);
    this.#words.put(samples);
    const timestampMs = this.#takeSentTime(batch, reportIndex, sent, nowMs);
    if (timestampMs === undefined) return count;
    this.#push(batch, reportIndex, host, timestampMs, samples, known ?? { samples: count });
    return count;
  }

  /**
   * Reads a scrape without a scan, which would fail only at its end, where series such as `up` are out of order. Senders cut scrapes
   * at any place, so a layout is learned only when the host's last scrape had the same size.
   *
   * @returns as {@link BatchReader.#take}
   */
  #takeScrape(batch: ReadBatch, reportIndex: number, sent: SentReport, nowMs: number): number {
    const { host, samples } = sent;
    const isRepeated = samples.length === host.scrapeBytes && samples.length <= scrapeBytesMax;
    host.scrapeBytes = samples.length;
    const index = batch.fragments.length;
    const count = this.#takeIrregular(batch, reportIndex, sent, nowMs, isRepeated ? host : undefined);
    if (batch.sampleCounts[index] === count && this.#rules.ranges.length === 0) {
      const canonical = batch.fragments[index]!.bytes;
      this.#lastScrape = {
        host,
        checked: { sent: samples, canonical, samples: count, places: batch.places[index]! },
      };
    }
    return count;
  }

  /**
   * Reads any report, part by part.
   *
   * @param host - given if the layout may be learned
   * @returns as {@link BatchReader.#take}
   */
  #takeIrregular(
    batch: ReadBatch,
    reportIndex: number,
    { report, samples }: Pick<SentReport, "report" | "samples">,
    nowMs: number,
    host?: KnownHost,
  ): number {
    if (!(report instanceof Uint8Array)) {
      const cleaned = this.#cleaner.cleanPlain(report, samples, this.#samplesLeft);
      return this.#takeCleaned(batch, reportIndex, cleaned, nowMs, host && { samples, host });
    }
    let cleaned: CleanedReport;
    try {
      cleaned = this.#cleaner.clean(report, this.#samplesLeft);
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error;
      batch.rejections.push(rejection(reportIndex, "", "malformed", "", error.message));
      return -1;
    }
    // Host and time may come again behind the first samples.
    const { fields, time } = cleaned.header;
    const isLearnable = host !== undefined && fields === 2 && time === undefined;
    return this.#takeCleaned(batch, reportIndex, cleaned, nowMs, isLearnable ? { samples, host } : undefined);
  }

  /** @returns as {@link BatchReader.#take} */
  #takeCleaned(
    batch: ReadBatch,
    reportIndex: number,
    cleaned: CleanedReport,
    nowMs: number,
    learnable?: LearnableReport,
  ): number {
    const { header, headerBytes, samplesSent, faults, bytes, places } = cleaned;
    if (samplesSent > this.#samplesLeft) return samplesSent;
    const host = learnable?.host ?? this.#hosts.find(headerBytes, header.hostStart, header.hostEnd);
    const hostId = host?.hostId ?? quotable(headerBytes, header.hostStart, header.hostEnd);
    const reportFault = faults.find((fault) => fault.sampleIndex === undefined);
    if (reportFault !== undefined) {
      const { reason, field, message } = reportFault;
      batch.rejections.push(rejection(reportIndex, hostId, reason, field, message));
      return samplesSent;
    }
    const timestampMs = this.#takeTime(batch, reportIndex, hostId, header, nowMs);
    if (timestampMs === undefined) return samplesSent;
    for (const { sampleIndex, name, reason, field, message } of faults) {
      batch.rejections.push({
        ...rejection(reportIndex, hostId, reason, field, message),
        sampleIndex: sampleIndex!,
        name,
      });
    }
    if (places.length === 0) return samplesSent;
    const checked = learnable && checkedSamplesOf(cleaned, learnable.samples);
    const known = checked && this.#learn(checked, learnable.host);
    this.#words.put(bytes);
    const made = { layout: known?.layout, samples: places.length, places };
    // A host without an entry has an invalid id, which is a fault of the report.
    this.#push(batch, reportIndex, host!, timestampMs, bytes, made);
    return samplesSent;
  }

  #learn(checked: CheckedSamples, host: KnownHost): KnownLayout | undefined {
    const slot = this.#layouts.learn(checked, this.#words);
    if (slot < 0) return undefined;
    host.slot = slot;
    return this.#layouts.at(slot);
  }

  /** The canonical bytes of samples that were sent in another order. Leaves them in the word buffer, too. */
  #canonical(known: KnownLayout, samples: Uint8Array): Uint8Array {
    const bytes = this.#pool.take(known.layout.length);
    known.writeCanonical(samples, bytes);
    this.#words.put(bytes);
    return bytes;
  }

  /** Adds a fragment, whose bytes are also in the word buffer. */
  #push(
    batch: ReadBatch,
    reportIndex: number,
    { hostId, hash }: Pick<KnownHost, "hostId" | "hash">,
    timestampMs: number,
    bytes: Uint8Array,
    made: {
      readonly layout?: Layout | undefined;
      readonly seriesIdentity?: object;
      readonly samples: number;
      readonly places?: readonly number[] | undefined;
    },
  ): void {
    const id = murmur3Of(this.#words);
    const { layout, seriesIdentity } = made;
    const { high: idHigh, low: idLow } = id;
    append(
      batch,
      reportIndex,
      { hostId, hostHash: hash, timestampMs, idHigh, idLow, bytes, layout, seriesIdentity },
      made,
    );
  }

  /** As {@link BatchReader.#takeTime}, and faster for times that need no conversion. */
  #takeSentTime(batch: ReadBatch, reportIndex: number, sent: SentReport, nowMs: number): number | undefined {
    const timestampMs = sent.timestampHigh * 2 ** 32 + sent.timestampLow;
    // Milliseconds without doubt, and in the window.
    if (
      timestampMs >= 1e11 &&
      timestampMs < 1e14 &&
      timestampMs >= nowMs - this.#rules.behindMs &&
      timestampMs <= nowMs + this.#rules.aheadMs
    )
      return timestampMs;
    return this.#takeTime(batch, reportIndex, sent.host.hostId, sent, nowMs);
  }

  /** The report's time; undefined when it is not taken for its time. */
  #takeTime(
    batch: ReadBatch,
    reportIndex: number,
    hostId: string,
    sent: SentTimestamp,
    nowMs: number,
  ): number | undefined {
    const judged = judgeTime(sent, hostId, nowMs, this.#rules, this.#judge);
    if (judged.verdict === "rejected") {
      const { reason, field, message } = judged;
      batch.rejections.push(rejection(reportIndex, hostId, reason, field, message));
      return undefined;
    }
    if (judged.verdict === "refused") {
      batch.refusals ??= [];
      batch.refusals.push({ reportIndex, message: judged.message });
      return undefined;
    }
    if (judged.converted) batch.timestampsConverted++;
    return judged.timestampMs;
  }

  #tooManySamples(reportIndex: number): Rejection {
    const message = `expected at most ${this.#rules.samplesMax} samples in a batch, got more by report ${reportIndex}`;
    return { ...rejection(reportIndex, "", "too_many_samples", "", message), field: "reports" };
  }
}

function append(
  batch: ReadBatch,
  reportIndex: number,
  fragment: Fragment,
  { samples, places }: { readonly samples: number; readonly places?: readonly number[] | undefined },
): void {
  batch.fragments.push(fragment);
  batch.reportIndexes.push(reportIndex);
  batch.sampleCounts.push(samples);
  batch.places.push(places);
}

function rejection(
  reportIndex: number,
  hostId: string,
  reason: Reason,
  field: string,
  message: string,
): Rejection {
  const path = `reports[${reportIndex}]`;
  return { reportIndex, hostId, name: "", reason, field: field === "" ? path : `${path}.${field}`, message };
}

/** A batch that is rejected as a whole. */
function refused(cause: Rejection): ReadBatch {
  const batch = emptyBatch();
  batch.rejections.push(cause);
  return batch;
}

function emptyBatch(): ReadBatch {
  return {
    fragments: [],
    reportIndexes: [],
    sampleCounts: [],
    places: [],
    rejections: [],
    timestampsConverted: 0,
  };
}
