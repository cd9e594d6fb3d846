import { Memory } from "@mon/base/internal";
import type { ProtocolIntake, SlotReport } from "@mon/intake";
import {
  allocateSlots,
  fieldEnd,
  type SampleSlots,
  type SeriesDictionary,
  slotNote,
  varintEnd,
} from "@mon/store/internal";
import { matchSeries } from "./match-series.ts";
import { SentSample } from "./sent-sample.ts";
import type { SentSeries } from "./sent-series.ts";
import { writeTags } from "./series-labels.ts";

/** A part of a request whose series all have slots. */
export interface SlotPart {
  readonly slotReports: readonly SlotReport[];
  /** The number of samples in each report. */
  readonly sampleCounts: readonly number[];
  readonly samples: number;
}

/** A host of the current part that has a dictionary. */
interface OpenHost {
  readonly dictionary: SeriesDictionary;
  /** The report that got the last sample. */
  last: OpenReport | undefined;
  /** Its reports by timestamp, once it has more than one. */
  reports: Map<number, OpenReport> | undefined;
}

interface OpenReport {
  readonly host: OpenHost;
  readonly timestampMs: number;
  readonly index: number;
  count: number;
}

/** For each sample of the current part: the index of its report, its slot, and the offset of its value. A part is read without a pause. */
const sampleFields = 3;
let found = new Int32Array(sampleFields * 8_192);
/** The current series in the stored form. Longer series than this are not looked up. */
const encoded = new Memory(new Uint8Array(65_536));

/**
 * Gathers the samples of series that are in their host's dictionary, into one report per host and timestamp. Once a series is found, the
 * next ones are expected to follow as they did last time, and are only compared. A slot is expected only after its series was parsed in
 * full, and its labels alone named the host. The same labels name the same host again, so they need not be parsed when they match.
 */
export class SlotReports {
  readonly #request: DataView;
  readonly #sample: SentSample;
  readonly #dictionaryOf: ProtocolIntake["dictionaryOf"];
  readonly #hosts = new Map<string, OpenHost | undefined>();
  #reports: OpenReport[] = [];
  /** The host and the slot of the last series that was found. */
  #host: OpenHost | undefined;
  #slot = -1;
  /** Whether that is the current series; undefined until the current series is looked up. */
  #isFound: boolean | undefined;
  #samples = 0;
  #bytes = 0;

  constructor(request: Buffer, dictionaryOf: ProtocolIntake["dictionaryOf"]) {
    this.#request = new Memory(request).view;
    this.#sample = new SentSample(request);
    this.#dictionaryOf = dictionaryOf;
  }

  /** Samples since the last {@link take}. */
  get samples(): number {
    return this.#samples;
  }

  /** Their approximate size with their labels. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The host of the last series that was found. */
  get hostId(): string | undefined {
    return this.#host?.dictionary.hostId;
  }

  /** Must be called before the first sample of each series. */
  beginSeries(): void {
    this.#isFound = undefined;
  }

  /**
   * @param valueAt - see {@link SentSeries.writeSample}
   * @returns whether the sample was added, which it is only if its series has a slot
   */
  add(hostId: string, timestampMs: number, series: SentSeries, valueAt: number): boolean {
    if (!(timestampMs > 0 && Number.isSafeInteger(timestampMs))) return false;
    this.#isFound ??= this.#lookUp(hostId, timestampMs, series);
    if (this.#isFound) this.#push(this.#host!, timestampMs, valueAt, series.sampleBytesMax);
    return this.#isFound;
  }

  /**
   * Adds series of remote write 1.0 for as long as they are the expected ones, and have one sample each. From half of the limits on,
   * it stops at the end of a host, where the caller may end the part.
   *
   * @returns the offset in the request at which to continue
   */
  addFollowing(from: number, samplesMax: number, bytesMax: number): number {
    let host = this.#host;
    if (host?.last === undefined) return from;
    const request = this.#request;
    const sample = this.#sample;
    const { byteLength } = request;
    let at = from;
    while (this.#samples < samplesMax && this.#bytes < bytesMax && at + 3 < byteLength) {
      const successor = host.dictionary.noteAt(this.#slot, slotNote.successor);
      const slot = Math.abs(successor) - 1;
      if (successor < 0) {
        if (2 * this.#samples >= samplesMax || 2 * this.#bytes >= bytesMax) break;
        host = this.#hostOf(host.dictionary.nextHostId!, host.last!.timestampMs);
        // The successor may be meant for another host or dictionary.
        if (host === undefined || slot >= host.dictionary.size) break;
      }
      if (slot < 0 || host.dictionary.noteAt(slot, slotNote.namesHost) === 0) break;
      const first = request.getUint8(at + 1);
      const second = first < 0x80 ? 0 : request.getUint8(at + 2);
      const start = at + (first < 0x80 ? 2 : 3);
      const end = start + (first & 0x7f) + (second << 7);
      if (request.getUint8(at) !== writeTags[1].series || second >= 0x80 || end > byteLength) break;
      const labelsEnd = matchSeries(request, start, end, host.dictionary, slot);
      if (labelsEnd < 0 || sample.readUsual(labelsEnd, end) !== end || sample.timestampMs === 0) break;
      this.#host = host;
      this.#slot = slot;
      this.#push(host, sample.timestampMs, sample.valueAt, end - start);
      at = end;
    }
    return at;
  }

  /** Takes the reports of all samples since the last call; undefined if there are none. */
  take(): SlotPart | undefined {
    const open = this.#reports;
    const samples = this.#samples;
    this.#reports = [];
    this.#hosts.clear();
    this.#host = this.#isFound = undefined;
    this.#samples = this.#bytes = 0;
    if (samples === 0) return undefined;
    const slotReports = open.map(({ host, timestampMs, count }) => ({
      hostId: host.dictionary.hostId,
      timestampMs,
      slots: allocateSlots(host.dictionary, count),
    }));
    const sampleCounts = open.map(() => 0);
    for (let at = 0; at < sampleFields * samples; at += sampleFields) {
      const index = found[at]!;
      this.#put(slotReports[index]!.slots, sampleCounts[index]!++, found[at + 1]!, found[at + 2]!);
    }
    return { slotReports, sampleCounts, samples };
  }

  #put({ slots, words }: SampleSlots, place: number, slot: number, valueAt: number): void {
    slots[place] = slot;
    words[2 * place] = valueAt < 0 ? 0 : this.#request.getInt32(valueAt, true);
    words[2 * place + 1] = valueAt < 0 ? 0 : this.#request.getInt32(valueAt + 4, true);
  }

  #lookUp(hostId: string, timestampMs: number, series: SentSeries): boolean {
    const host = this.hostId === hostId ? this.#host : this.#hostOf(hostId, timestampMs);
    if (host === undefined || series.sampleBytesMax > encoded.bytes.length) return false;
    const end = series.writeSample(encoded, 0, -1);
    const name = varintEnd(encoded.bytes, 1);
    const nameEnd = fieldEnd(encoded.bytes, name);
    const follows = host === this.#host;
    const slot = host.dictionary.slotOf(
      encoded.view,
      name,
      nameEnd,
      nameEnd,
      end,
      follows ? this.#slot + 1 : -1,
    );
    if (slot < 0) return false;
    if (series.isSelfContained) {
      host.dictionary.setNote(slot, slotNote.namesHost, 1);
      const previous = this.#host?.dictionary;
      previous?.setNote(this.#slot, slotNote.successor, follows ? slot + 1 : -slot - 1);
      if (previous !== undefined && !follows) previous.nextHostId = host.dictionary.hostId;
    }
    this.#host = host;
    this.#slot = slot;
    return true;
  }

  #hostOf(hostId: string, timestampMs: number): OpenHost | undefined {
    const known = this.#hosts.get(hostId);
    if (known !== undefined || this.#hosts.has(hostId)) return known;
    const dictionary = this.#dictionaryOf(hostId, timestampMs);
    const host = dictionary && {
      dictionary,
      last: undefined,
      reports: undefined,
    };
    this.#hosts.set(hostId, host);
    return host;
  }

  /** Adds a sample of the last series that was found. */
  #push(host: OpenHost, timestampMs: number, valueAt: number, bytes: number): void {
    const report = host.last?.timestampMs === timestampMs ? host.last : this.#reportOf(host, timestampMs);
    const at = sampleFields * this.#samples++;
    if (at === found.length) {
      const earlier = found;
      found = new Int32Array(2 * at);
      found.set(earlier);
    }
    found[at] = report.index;
    found[at + 1] = this.#slot;
    found[at + 2] = valueAt;
    report.count++;
    this.#bytes += bytes;
  }

  #reportOf(host: OpenHost, timestampMs: number): OpenReport {
    if (host.last !== undefined) host.reports ??= new Map([[host.last.timestampMs, host.last]]);
    let report = host.reports?.get(timestampMs);
    if (report === undefined) {
      report = { host, timestampMs, index: this.#reports.length, count: 0 };
      this.#reports.push(report);
      host.reports?.set(timestampMs, report);
    }
    host.last = report;
    return report;
  }
}
