import type { Fragment } from "@mon/store";
import {
  beginsWithInstance,
  encodeSlots,
  hostHash,
  type Layout,
  murmur3Of,
  type SampleSlots,
  type SeriesDictionary,
  SlotFragment,
  tag,
  WordBuffer,
} from "@mon/store/internal";
import { BatchBuffers } from "./batch-buffers.ts";
import { quotable } from "./check-sample.ts";
import { type CleanedReport, checkedSamplesOf, ReportCleaner } from "./clean.ts";
import { EncodeBuffer } from "./encode-buffer.ts";
import { ExpiredSamples } from "./expired-samples.ts";
import type { Fault } from "./fault.ts";
import { type KnownHost, KnownHosts } from "./known-hosts.ts";
import { type CheckedSamples, type KnownLayout, KnownLayouts } from "./known-layouts.ts";
import type { Refusal } from "./outcome.ts";
import { type PlainReport, wireTimestampOf } from "./plain-report.ts";
import { PlainSampleWriter } from "./plain-samples.ts";
import type { Reason, Rejection } from "./reason.ts";
import { judgeTime, type SentTimestamp } from "./report-time.ts";
import { type IntakeRules, RangeRules } from "./rules.ts";
import { RunScanner } from "./scan.ts";
import { uint32At } from "./sent-header.ts";
import { HostDictionaries } from "./slots/host-dictionaries.ts";
import { SlotChecker } from "./slots/slot-checker.ts";
import { SlotFinder } from "./slots/slot-finder.ts";
import type { SlotReport } from "./slots/slot-report.ts";
import type { TimeJudge } from "./time-judge.ts";
import { MalformedError } from "./wire-reader.ts";

/** The result of reading a batch: fragments to store, and rejections. */
export interface ReadBatch {
  /** One fragment for each report that has at least one valid sample. */
  readonly fragments: Fragment[];
  /** For each fragment, the index of its report in the batch. */
  readonly reportIndexes: number[];
  /** For each fragment, its number of samples. */
  readonly sampleCounts: number[];
  /** For each fragment, the index in the report of each of its samples. An entry may be undefined if the indexes are the same. */
  readonly places: (readonly number[] | undefined)[];
  readonly rejections: Rejection[];
  /** Large buffers that hold fragments, for {@link BatchReader.release}; absent when there are none. */
  lentMemory?: readonly ArrayBuffer[];
  /** Reports with a future timestamp that may be retried, because this broker's clock may be behind. Absent if there are none. */
  refusals?: Refusal[];
  /** Samples that are kept with the outlier flag, described like rejections. Absent if there are none. */
  outliers?: Rejection[];
  /** Number of reports whose timestamp was not in milliseconds and was converted. */
  timestampsConverted: number;
}

/** A report in any of the forms that the intake reads. */
export type AnyReport = Uint8Array | PlainReport | SlotReport;

/** The size of the host cache, which then takes up to 3 MiB. */
const cachedHosts = 32_768;
/**
 * Layouts of larger scrapes are not cached: each host has its own, and caching one costs as much as validating several reports.
 */
const scrapeBytesMax = 20_480;

/** A report whose layout may be added to the cache. */
interface LearnableReport {
  /** The encoded samples as they were sent, without the report's other fields. */
  readonly samples: Uint8Array;
  readonly host: KnownHost;
}

/** A report whose host is valid, and whose samples have yet to be read. */
interface SentReport extends LearnableReport, SentTimestamp {
  /** The report as it was submitted. */
  readonly report: Uint8Array | PlainReport;
}

/**
 * Validates batches of reports against one set of rules, and converts the reports to fragments.
 *
 * Senders repeat the same list of series in every report. A layout is the encoded form of such a list without its values. The
 * first report with a layout is validated field by field, and the layout is cached together with its mapping to canonical bytes.
 * Later reports are matched against it word by word, so only their host, timestamp and values need validation.
 *
 * Scrapes share no layout, because their series name the host, and senders split them at arbitrary points. Their series are looked up
 * one by one in the host's dictionary, and their fragments hold slots instead of labels.
 */
export class BatchReader {
  readonly #rules: IntakeRules;
  readonly #scanner: RunScanner;
  readonly #cleaner: ReportCleaner;
  readonly #layouts: KnownLayouts;
  readonly #dictionaries: HostDictionaries;
  readonly #finder = new SlotFinder();
  readonly #checker: SlotChecker;
  readonly #hosts = new KnownHosts(cachedHosts);
  readonly #words = new WordBuffer();
  readonly #pool = new BatchBuffers();
  readonly #plainWriter = new PlainSampleWriter();
  readonly #hostText = new EncodeBuffer();
  /** This field and the next hold the state of the current batch. */
  #judge: TimeJudge | undefined;
  /** Number of samples that the rest of the batch may contain. */
  #samplesLeft = 0;

  /**
   * @param layoutBytesMax - approximate size of the layout cache, in bytes; 0 disables it
   * @param dictionaries - those of an intake, which its readers share
   */
  constructor(
    rules: IntakeRules,
    layoutBytesMax = 33_554_432,
    dictionaries: HostDictionaries = new HostDictionaries(layoutBytesMax),
  ) {
    this.#rules = rules;
    const ranges = new RangeRules(rules.ranges);
    this.#scanner = new RunScanner(rules, ranges);
    this.#cleaner = new ReportCleaner(rules, ranges, this.#pool);
    this.#layouts = new KnownLayouts(layoutBytesMax, rules, ranges);
    this.#dictionaries = dictionaries;
    this.#checker = new SlotChecker(rules, ranges);
  }

  /**
   * Reads a batch. Malformed bytes or too many samples reject the whole batch. An invalid host id or timestamp rejects its
   * report, and an invalid sample rejects only that sample (R7).
   *
   * @param reports - encoded or as plain values; fragments may be views of the encoded bytes
   * @param nowMs - the current time, in milliseconds since the Unix epoch
   * @param judge - handles timestamps outside the accepted window; omit it to trust the clock
   */
  read(reports: readonly AnyReport[], nowMs: number, judge?: TimeJudge | undefined): ReadBatch {
    this.#dictionaries.advance(nowMs);
    this.#judge = judge;
    const batch = this.#withoutExpired(this.#read(reports, nowMs), nowMs);
    const lent = this.#pool.takeLent();
    if (lent !== undefined) batch.lentMemory = lent;
    return batch;
  }

  get rules(): IntakeRules {
    return this.#rules;
  }

  /** Lets later batches reuse the memory of a batch's fragments. Calling it is optional, but call it at most once per batch. */
  release({ lentMemory }: ReadBatch): void {
    if (lentMemory !== undefined) this.#pool.give(lentMemory);
  }

  #read(reports: readonly AnyReport[], nowMs: number): ReadBatch {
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
          : "slots" in report
            ? this.#takeSlotReport(batch, reportIndex, report, nowMs)
            : this.#takePlain(batch, reportIndex, report, nowMs);
      if (sent < 0) return refused(batch.rejections.at(-1)!);
      this.#samplesLeft -= sent;
      if (this.#samplesLeft < 0) return refused(this.#tooManySamples(reportIndex));
    }
    return batch;
  }

  /** Rejects the samples that are older than their series allows, and keeps the rest of their reports. */
  #withoutExpired(batch: ReadBatch, nowMs: number): ReadBatch {
    const { behindMs, behindMsOfSeries } = this.#rules;
    if (behindMsOfSeries === undefined) return batch;
    const isOld = ({ timestampMs }: Fragment): boolean => timestampMs < nowMs - behindMs;
    if (!batch.fragments.some(isOld)) return batch;
    const ageClockMs = this.#judge?.ageClockMs ?? nowMs;
    const expired = new ExpiredSamples((hostId, series) => ageClockMs - behindMsOfSeries(hostId, series));
    const kept: ReadBatch = { ...batch, fragments: [], reportIndexes: [], sampleCounts: [], places: [] };
    for (const [index, fragment] of batch.fragments.entries()) {
      const reportIndex = batch.reportIndexes[index]!;
      const places = batch.places[index];
      const split = isOld(fragment) ? expired.split(fragment, places) : undefined;
      if (split === undefined)
        append(kept, reportIndex, fragment, { samples: batch.sampleCounts[index]!, places });
      else if (split.rest !== undefined)
        append(kept, reportIndex, split.rest, { samples: split.places.length, places: split.places });
      for (const fault of split?.faults ?? [])
        kept.rejections.push(sampleRejection(reportIndex, fragment.hostId, fault));
    }
    kept.rejections.sort((a, b) => a.reportIndex - b.reportIndex);
    return kept;
  }

  /**
   * Reads an encoded report.
   *
   * @returns the number of samples sent, or −1 if the bytes are malformed; the last rejection then says why
   */
  #take(batch: ReadBatch, reportIndex: number, report: Uint8Array, nowMs: number): number {
    // Fast path: most encoders write the host id and the timestamp first, and the id's length fits into one byte.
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

  /** @returns the number of samples sent */
  #takePlain(batch: ReadBatch, reportIndex: number, report: PlainReport, nowMs: number): number {
    const { length } = report.samples;
    if (length > this.#samplesLeft) return length;
    const written = this.#plainWriter.write(report.samples);
    const samples = this.#pool.take(written.length);
    samples.set(written);
    const host = this.#hostOf(report.hostId);
    const timestamp = wireTimestampOf(report);
    if (host === undefined || timestamp === undefined || report.isUnique || (report.faults?.size ?? 0) > 0)
      return this.#takeIrregular(batch, reportIndex, { report, samples }, nowMs);
    const { timestampHigh, timestampLow } = timestamp;
    return this.#takeSent(
      batch,
      reportIndex,
      { report, samples, host, timestampHigh, timestampLow, time: report.time },
      nowMs,
    );
  }

  /** @returns the number of samples sent */
  #takeSlotReport(batch: ReadBatch, reportIndex: number, sent: SlotReport, nowMs: number): number {
    const { hostId, timestampMs, slots } = sent;
    if (slots.count > this.#samplesLeft) return slots.count;
    const time = {
      timestampHigh: Math.floor(timestampMs / 2 ** 32),
      timestampLow: timestampMs >>> 0,
      time: undefined,
    };
    // A host with a dictionary has a valid id.
    if (this.#takeSlots(batch, reportIndex, { hostId, hash: hostHash(hostId) }, time, slots, nowMs))
      return slots.count;
    const report = { hostId, timestampMs, samples: [] };
    return this.#takeIrregular(batch, reportIndex, { report, samples: encodeSlots(slots) }, nowMs);
  }

  #hostOf(hostId: string): KnownHost | undefined {
    const text = this.#hostText;
    text.clear();
    text.addText(hostId);
    return this.#hosts.find(text.bytes, 0, text.length);
  }

  /**
   * Reads a report whose host id is valid.
   *
   * @returns the same as {@link BatchReader.#take}
   */
  #takeSent(batch: ReadBatch, reportIndex: number, sent: SentReport, nowMs: number): number {
    const dictionary = beginsWithInstance(sent.samples) ? this.#dictionaryOf(sent, nowMs) : undefined;
    const slots = dictionary && this.#finder.find(dictionary, sent.samples, this.#samplesLeft);
    if (slots !== undefined && this.#takeSlots(batch, reportIndex, sent.host, sent, slots, nowMs))
      return slots.count;
    return this.#takeByLayout(batch, reportIndex, sent, nowMs);
  }

  /** @returns the same as {@link BatchReader.#take} */
  #takeByLayout(batch: ReadBatch, reportIndex: number, sent: SentReport, nowMs: number): number {
    const { host, samples } = sent;
    this.#words.put(samples);
    const slot = this.#layouts.find(this.#words, host.slot);
    if (slot < 0) return this.#takeUnknown(batch, reportIndex, sent, nowMs);
    host.slot = slot;
    const known = this.#layouts.at(slot);
    if (!known.accepts(samples)) return this.#takeIrregular(batch, reportIndex, sent, nowMs);
    const timestampMs = this.#takeSentTime(batch, reportIndex, host.hostId, sent, nowMs);
    if (timestampMs === undefined) return known.samples;
    const bytes = known.isCanonical ? samples : this.#canonical(known, samples);
    this.#push(batch, reportIndex, host, timestampMs, bytes, known);
    return known.samples;
  }

  /** Reads a scrape whose series are all in the host's dictionary. @returns false if it needs the cleaner */
  #takeSlots(
    batch: ReadBatch,
    reportIndex: number,
    { hostId, hash }: Pick<KnownHost, "hostId" | "hash">,
    time: SentTimestamp,
    slots: SampleSlots,
    nowMs: number,
  ): boolean {
    const checked = this.#checker.check(slots);
    if (checked === undefined) return false;
    const timestampMs = this.#takeSentTime(batch, reportIndex, hostId, time, nowMs);
    if (timestampMs === undefined) return true;
    const fragment = new SlotFragment(hostId, hash, timestampMs, checked.samples);
    append(batch, reportIndex, fragment, { samples: slots.count, places: checked.places });
    return true;
  }

  #dictionaryOf(sent: SentReport, nowMs: number): SeriesDictionary | undefined {
    return this.#dictionaries.find(sent.host.hostId, millisecondsOf(sent) ?? nowMs);
  }

  /**
   * Reads a report whose layout is not cached, and caches the layout.
   *
   * @returns the same as {@link BatchReader.#take}
   */
  #takeUnknown(batch: ReadBatch, reportIndex: number, sent: SentReport, nowMs: number): number {
    const { host, samples } = sent;
    if (beginsWithInstance(samples)) return this.#takeScrape(batch, reportIndex, sent, nowMs);
    const count = this.#scanner.scan(samples, this.#samplesLeft);
    if (count > this.#samplesLeft) return count;
    if (count === 0) return this.#takeIrregular(batch, reportIndex, sent, nowMs, host);
    const known = this.#learn({ sent: samples, canonical: samples, samples: count }, host);
    this.#words.put(samples);
    const timestampMs = this.#takeSentTime(batch, reportIndex, host.hostId, sent, nowMs);
    if (timestampMs === undefined) return count;
    this.#push(batch, reportIndex, host, timestampMs, samples, known ?? { samples: count });
    return count;
  }

  /**
   * Reads a scrape that could not be read by slots. It skips the fast scan, which would fail only at the end, where series such as
   * `up` are out of order.
   *
   * @returns the same as {@link BatchReader.#take}
   */
  #takeScrape(batch: ReadBatch, reportIndex: number, sent: SentReport, nowMs: number): number {
    const { host, samples } = sent;
    const needsLayout = samples.length === host.scrapeBytes;
    const index = batch.fragments.length;
    const count = this.#takeIrregular(batch, reportIndex, sent, nowMs, needsLayout ? host : undefined);
    if (batch.sampleCounts[index] !== count) return count;
    const { timestampMs, bytes } = batch.fragments[index]!;
    // Known series that were not found are sent in another form than they are stored in. Only a layout helps with those.
    if (samples.length <= scrapeBytesMax && this.#dictionaryOf(sent, nowMs)?.find(bytes).isKnown === true)
      host.scrapeBytes = samples.length;
    // With slots from the start, a broker sends the labels to each owner only once.
    const dictionary = this.#dictionaries.learn(host.hostId, timestampMs, bytes);
    const slots = dictionary && this.#finder.find(dictionary, bytes, count);
    const checked = slots && this.#checker.check(slots);
    if (checked !== undefined)
      batch.fragments[index] = new SlotFragment(host.hostId, host.hash, timestampMs, checked.samples);
    return count;
  }

  /**
   * The slow path: validates any report field by field.
   *
   * @param host - given if the layout may be cached
   * @returns the same as {@link BatchReader.#take}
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
    // The layout is not cached if the report repeats its host or timestamp among the samples, or has a `time` field.
    const { fields, time } = cleaned.header;
    const isLearnable = host !== undefined && fields === 2 && time === undefined;
    return this.#takeCleaned(batch, reportIndex, cleaned, nowMs, isLearnable ? { samples, host } : undefined);
  }

  /** @returns the same as {@link BatchReader.#take} */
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
    for (const fault of faults) batch.rejections.push(sampleRejection(reportIndex, hostId, fault));
    if (cleaned.outliers !== undefined) {
      batch.outliers ??= [];
      for (const fault of cleaned.outliers) batch.outliers.push(sampleRejection(reportIndex, hostId, fault));
    }
    if (places.length === 0) return samplesSent;
    const checked = learnable && checkedSamplesOf(cleaned, learnable.samples);
    const known = checked && this.#learn(checked, learnable.host);
    this.#words.put(bytes);
    const made = { layout: known?.layout, samples: places.length, places };
    // `host` is undefined only for an invalid host id, and such a report was rejected above.
    this.#push(batch, reportIndex, host!, timestampMs, bytes, made);
    return samplesSent;
  }

  #learn(checked: CheckedSamples, host: KnownHost): KnownLayout | undefined {
    const slot = this.#layouts.learn(checked, this.#words);
    if (slot < 0) return undefined;
    host.slot = slot;
    return this.#layouts.at(slot);
  }

  /** Returns the canonical bytes of samples that were sent in another order, and also copies them to the word buffer. */
  #canonical(known: KnownLayout, samples: Uint8Array): Uint8Array {
    const bytes = this.#pool.take(known.layout.length);
    known.writeCanonical(samples, bytes);
    this.#words.put(bytes);
    return bytes;
  }

  /** Adds a fragment to the batch. Its bytes must already be in the word buffer, from which its id is hashed. */
  #push(
    batch: ReadBatch,
    reportIndex: number,
    { hostId, hash }: Pick<KnownHost, "hostId" | "hash">,
    timestampMs: number,
    bytes: Uint8Array,
    made: {
      readonly layout?: Layout | undefined;
      readonly samples: number;
      readonly places?: readonly number[] | undefined;
    },
  ): void {
    const id = murmur3Of(this.#words);
    const { layout } = made;
    const { high: idHigh, low: idLow } = id;
    append(batch, reportIndex, { hostId, hostHash: hash, timestampMs, idHigh, idLow, bytes, layout }, made);
  }

  /** The same as {@link BatchReader.#takeTime}, with a fast path for timestamps that need no conversion. */
  #takeSentTime(
    batch: ReadBatch,
    reportIndex: number,
    hostId: string,
    sent: SentTimestamp,
    nowMs: number,
  ): number | undefined {
    const timestampMs = millisecondsOf(sent);
    if (
      timestampMs !== undefined &&
      timestampMs >= nowMs - this.#rules.behindMs &&
      timestampMs <= nowMs + this.#rules.aheadMs
    )
      return timestampMs;
    return this.#takeTime(batch, reportIndex, hostId, sent, nowMs);
  }

  /** Returns the report's timestamp. If the timestamp is not accepted, records a rejection or refusal and returns undefined. */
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

/** Returns a timestamp that is unambiguously in milliseconds. */
function millisecondsOf({ timestampHigh, timestampLow }: SentTimestamp): number | undefined {
  const timestampMs = timestampHigh * 2 ** 32 + timestampLow;
  return timestampMs >= 1e11 && timestampMs < 1e14 ? timestampMs : undefined;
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

function sampleRejection(reportIndex: number, hostId: string, fault: Fault): Rejection {
  const { sampleIndex, name, reason, field, message } = fault;
  return { ...rejection(reportIndex, hostId, reason, field, message), sampleIndex: sampleIndex!, name };
}

/** Creates the result for a batch that is rejected as a whole. */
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
