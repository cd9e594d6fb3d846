import { compareSeries, fieldEnd, SampleFlag, tag, varintEnd } from "@mon/store/internal";
import type { BatchBuffers } from "./batch-buffers.ts";
import { isHostId, isSameText, utf8Text } from "./characters.ts";
import { checkTexts, checkValue, quotable, rangeFault, sampleValue } from "./check-sample.ts";
import { EncodeBuffer } from "./encode-buffer.ts";
import type { Fault, FoundFaults, SampleFault } from "./fault.ts";
import type { CheckedSamples } from "./known-layouts.ts";
import { mergeRuns } from "./merge-runs.ts";
import { reportTypeFault, sampleTypeFault } from "./mistyped-field.ts";
import { type PlainReport, wireTimestampOf } from "./plain-report.ts";
import type { Reason } from "./reason.ts";
import { type IntakeRules, isInRange, type RangeRules } from "./rules.ts";
import { RunScanner } from "./scan.ts";
import { createHeader, readHeader, type SentHeader } from "./sent-header.ts";
import { SentSample } from "./sent-sample.ts";
import { Translator } from "./translate.ts";
import { WireReader } from "./wire-reader.ts";
import { writeSample } from "./write-sample.ts";

/** The valid samples of a report, and the reasons why the others were rejected. */
export interface CleanedReport {
  readonly header: SentHeader;
  /** The bytes that the header refers to; valid until the next report is cleaned. */
  readonly headerBytes: Uint8Array;
  /** Number of samples sent. It is a lower bound if the report has too many, because reading then stops early. */
  readonly samplesSent: number;
  /** The canonical bytes of the valid samples; empty if there are none. */
  readonly bytes: Uint8Array;
  /** For each sample in the canonical bytes, its index in the report. */
  readonly places: readonly number[];
  readonly faults: readonly Fault[];
  /** The samples that were marked as outliers; undefined if there are none. */
  readonly outliers?: readonly Fault[] | undefined;
}

const noSamples: Fault = {
  name: "",
  reason: "samples_missing",
  field: "samples",
  message: "the report has no samples",
};

/**
 * Validates reports field by field, and encodes their valid samples canonically. It accepts plain values and any encoding that
 * Protobuf allows. Samples that are already canonical are copied, the others are re-encoded, and all are then sorted.
 */
export class ReportCleaner {
  readonly #rules: IntakeRules;
  readonly #ranges: RangeRules;
  readonly #scanner: RunScanner;
  readonly #reader = new WireReader();
  readonly #pool: BatchBuffers;
  readonly #translator: Translator;
  readonly #buffer = new EncodeBuffer();
  readonly #sample = new SentSample();
  /** For each sample of the report, the offset of its canonical field in the buffer, or −1 if the sample is invalid. */
  readonly #starts: number[] = [];
  readonly #ends: number[] = [];
  /** For each sample of the report, whether it is known to sort after the previous one. */
  readonly #ascends: boolean[] = [];
  /** The sort order of the last fully valid report. It is tried first, because senders keep the order of their series. */
  #order: readonly number[] = [];
  #outliers: Fault[] | undefined;

  /** @param pool - allocates the canonical bytes */
  constructor(rules: IntakeRules, ranges: RangeRules, pool: BatchBuffers) {
    this.#pool = pool;
    this.#rules = rules;
    this.#ranges = ranges;
    this.#scanner = new RunScanner(rules, ranges);
    this.#translator = new Translator(rules);
  }

  /**
   * Cleans an encoded report. O(n log n). It allocates no object for a canonical sample, and no string for a valid sample whose
   * names need no translation.
   *
   * @param samplesMax - a report with more is not read to its end, and none of its samples is kept
   * @throws {MalformedError} when the bytes are not a Protobuf message
   */
  clean(report: Uint8Array, samplesMax: number): CleanedReport {
    this.#buffer.put(report);
    return this.#cleanFields(report, createHeader(), samplesMax);
  }

  /**
   * Like {@link clean}, for a report of plain values.
   *
   * @param samples - the report's samples, encoded as Protobuf fields
   */
  cleanPlain(report: PlainReport, samples: Uint8Array, samplesMax: number): CleanedReport {
    const buffer = this.#buffer;
    buffer.put(samples);
    const header = createHeader();
    header.hostStart = buffer.length;
    buffer.addText(report.hostId);
    header.hostEnd = buffer.length;
    const { faults } = report;
    return this.#cleanFields(
      samples,
      header,
      samplesMax,
      [faults?.get(-1), placeTime(report, header)],
      faults,
    );
  }

  /**
   * @param fields - the encoded fields of a report; the buffer must begin with a copy of them
   * @param headerFaults - faults of the whole report that the caller has already found
   * @param found - faults of single samples that the caller has already found
   */
  #cleanFields(
    fields: Uint8Array,
    header: SentHeader,
    samplesMax: number,
    headerFaults: readonly (Fault | undefined)[] = [],
    found?: FoundFaults,
  ): CleanedReport {
    const faults: Fault[] = [];
    this.#outliers = undefined;
    let samples = 0;
    const reader = this.#reader;
    const { length } = fields;
    this.#scanner.open(fields);
    for (let position = 0, regularEnd = -1; position < length; ) {
      if (samples > samplesMax) return tooLong(header, this.#buffer.bytes, samples);
      const known = found?.get(samples);
      const end = known === undefined ? this.#scanner.scanSample(position) : -1;
      this.#ascends[samples] = end > 0 && position === regularEnd && this.#scanner.isAscending;
      if (end > 0) {
        regularEnd = end;
        this.#starts[samples] = position;
        this.#ends[samples++] = end;
        position = end;
        continue;
      }
      reader.open(fields, position, length);
      const fieldTag = reader.tag();
      if (fieldTag === tag.samples) {
        this.#sample.read(fields, reader.content(), reader.position);
        const fault = known ?? this.#rewrite(samples);
        if (fault !== undefined) this.#starts[samples] = -1;
        samples++;
        if (fault !== undefined) faults.push(fault);
      } else {
        readHeader(header, fieldTag, fields, reader);
      }
      position = reader.position;
    }
    const typeFault =
      header.mistypedTag === 0 ? undefined : { name: "", ...reportTypeFault(header.mistypedTag) };
    return this.#conclude(header, samples, faults, [...headerFaults, typeFault]);
  }

  /** @param headerFaults - faults of the whole report; the host id is checked here */
  #conclude(
    header: SentHeader,
    samplesSent: number,
    faults: Fault[],
    headerFaults: readonly (Fault | undefined)[],
  ): CleanedReport {
    const places = this.#inOrder(samplesSent, faults);
    const bytes = this.#gather(places);
    const headerBytes = this.#buffer.bytes;
    const hostFault = checkHostId(headerBytes, header.hostStart, header.hostEnd);
    if (samplesSent === 0) faults.push(noSamples);
    faults.unshift(...[...headerFaults, hostFault].filter((fault) => fault !== undefined));
    return { header, headerBytes, samplesSent, bytes, places, faults, outliers: this.#outliers };
  }

  /** Appends the canonical field of the current sample to the buffer. @returns the fault, if it has one */
  #rewrite(place: number): Fault | undefined {
    const buffer = this.#buffer;
    const sample = this.#sample;
    const { nameStart, nameEnd } = sample;
    const fault = this.#clean(sample, place);
    if (fault !== undefined) return faultOf(quotable(buffer.bytes, nameStart, nameEnd), place, fault);
    this.#starts[place] = buffer.length;
    writeSample(buffer, sample);
    this.#ends[place] = buffer.length;
    return undefined;
  }

  /** Checks and translates a sample. @returns its fault, if it has one */
  #clean(sample: SentSample, place: number): SampleFault | undefined {
    const buffer = this.#buffer;
    const rules = this.#rules;
    if (sample.mistypedTag !== 0) return sampleTypeFault(sample.mistypedTag, sample.mistypedLabel);
    const fault = checkTexts(buffer.bytes, sample, rules);
    if (fault !== undefined) return fault;
    sample.dropEmptyLabels();
    if (this.#translator.translate(buffer, sample)) {
      // Translated names are longer, and values may have been joined.
      const translatedFault = checkTexts(buffer.bytes, sample, rules);
      if (translatedFault !== undefined) return translatedFault;
    }
    const range = this.#ranges.findBytes(buffer.bytes, sample.nameStart, sample.nameEnd);
    const valueFault = checkValue(buffer.bytes, sample, rules, range);
    if (valueFault !== undefined) return valueFault;
    if (range !== undefined) {
      const value = sampleValue(buffer.bytes, sample);
      if (!Number.isNaN(value) && !isInRange(range, value)) {
        sample.flags = (sample.flags | SampleFlag.outlier) >>> 0;
        const name = quotable(buffer.bytes, sample.nameStart, sample.nameEnd);
        this.#outliers ??= [];
        this.#outliers.push(faultOf(name, place, rangeFault(range, value)));
      }
    }
    sample.sortLabels(buffer.bytes);
    return undefined;
  }

  /**
   * Returns the indexes of the valid samples in canonical order. If a series was sent twice, the first sample is kept and the
   * later ones are added to `faults`, unless `exactRepeats` allows them.
   */
  #inOrder(samples: number, faults: Fault[]): readonly number[] {
    const { bytes, view } = this.#buffer;
    const starts = this.#starts;
    const ascends = this.#ascends;
    let hasRepeats = false;
    const isBefore = (a: number, b: number): boolean => {
      const order = compareSeries(bytes, starts[a]!, starts[b]!, view);
      hasRepeats ||= order === 0;
      return order < 0;
    };
    const isNext = (place: number, i: number, places: readonly number[]): boolean =>
      i === 0 || (ascends[place]! && places[i - 1] === place - 1) || isBefore(places[i - 1]!, place);
    const isFaultless = faults.length === 0;
    if (isFaultless && this.#order.length === samples && this.#order.every(isNext)) return this.#order;
    const good: number[] = [];
    const runStarts: number[] = [];
    for (let place = 0; place < samples; place++) {
      if (starts[place]! < 0) continue;
      if (!ascends[place]) runStarts.push(good.length);
      good.push(place);
    }
    const places = mergeRuns(good, runStarts, isBefore);
    // A sort compares all samples that end up adjacent, so it has seen any duplicate.
    if (!hasRepeats) {
      if (isFaultless) this.#order = places;
      return places;
    }
    const ends = this.#ends;
    let first = 0;
    for (const [i, place] of places.entries()) {
      if (isNext(place, i, places)) {
        first = place;
        continue;
      }
      const isExact = isSameText(bytes, starts[first]!, ends[first]!, starts[place]!, ends[place]!);
      if (isExact && this.#rules.exactRepeats === true) continue;
      const name = nameOf(bytes, starts[place]!).slice(0, 128);
      const message = `${name} occurs twice with the same labels`;
      faults.push(faultOf(name, place, { reason: "duplicate_series", field: "", message }));
    }
    faults.sort((a, b) => a.sampleIndex! - b.sampleIndex!);
    return places.filter(isNext);
  }

  /** Concatenates the canonical fields of the samples, in the given order. */
  #gather(places: readonly number[]): Uint8Array {
    const buffer = this.#buffer;
    const start = buffer.length;
    for (let i = 0; i < places.length; ) {
      const from = this.#starts[places[i]!]!;
      let end = this.#ends[places[i++]!]!;
      while (i < places.length && this.#starts[places[i]!] === end) end = this.#ends[places[i++]!]!;
      buffer.copy(from, end);
    }
    const bytes = this.#pool.take(buffer.length - start);
    bytes.set(buffer.bytes.subarray(start, buffer.length));
    return bytes;
  }
}

/** The result for a report with too many samples. */
function tooLong(header: SentHeader, headerBytes: Uint8Array, samplesSent: number): CleanedReport {
  return { header, headerBytes, samplesSent, bytes: headerBytes.subarray(0, 0), places: [], faults: [] };
}

/**
 * Copies a plain report's timestamp into the header.
 *
 * @returns a fault if the timestamp is not an unsigned 64-bit integer
 */
function placeTime(report: PlainReport, header: SentHeader): Fault | undefined {
  const timestamp = wireTimestampOf(report);
  if (timestamp === undefined) {
    const message = `expected whole milliseconds since the Unix epoch, got ${report.timestampMs}`;
    return { name: "", reason: "field_invalid", field: "timestamp_ms", message };
  }
  Object.assign(header, timestamp, { time: report.time });
  return undefined;
}

/**
 * Returns what the layout cache needs of a report, or undefined if the report has a fault, an outlier or a duplicate sample.
 *
 * @param sent - the report's encoded samples, without its other fields
 */
export function checkedSamplesOf(
  { bytes, places, faults, outliers, samplesSent }: CleanedReport,
  sent: Uint8Array,
): CheckedSamples | undefined {
  if (faults.length > 0 || outliers !== undefined || places.length < samplesSent) return undefined;
  const checked = { sent, canonical: bytes, samples: places.length };
  return isEqual(sent, bytes) ? checked : { ...checked, places };
}

function isEqual(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

/** The metric name of the canonical sample at `at`. */
function nameOf(bytes: Uint8Array, at: number): string {
  const name = varintEnd(bytes, at + 1);
  return utf8Text(bytes, varintEnd(bytes, name + 1), fieldEnd(bytes, name));
}

function faultOf(name: string, place: number, { reason, field, message }: SampleFault): Fault {
  return { sampleIndex: place, name, reason, field: `samples[${place}]${field}`, message };
}

function checkHostId(bytes: Uint8Array, start: number, end: number): Fault | undefined {
  const length = end - start;
  const fault = (reason: Reason, message: string): Fault => ({ name: "", reason, field: "host_id", message });
  if (length === 0) return fault("host_id_missing", "the report has no host id");
  if (length > 128) return fault("host_id_invalid", `expected a host id of at most 128 bytes, got ${length}`);
  if (isHostId(bytes, start, end)) return undefined;
  const got = JSON.stringify(quotable(bytes, start, end));
  return fault(
    "host_id_invalid",
    `expected a host id of letters, digits, ".", "_" and "-" that starts with a letter or digit, got ${got}`,
  );
}
