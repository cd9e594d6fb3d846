import {
  allocateSlots,
  encodeSlots,
  fieldEnd,
  instanceValueField,
  longHashWords,
  type SampleSlots,
  type SeriesDictionary,
  slotNote,
  varintEnd,
} from "@mon/store/internal";
import { isKeptValueAt } from "../check-sample.ts";
import { type IntakeRules, isInRange, type RangeRules } from "../rules.ts";
import { RunScanner } from "../scan.ts";
import { canonicalPlaces } from "./slot-order.ts";

/** The samples of a report in canonical order. */
export interface CheckedSlots {
  readonly samples: SampleSlots;
  /** For each sample, its index in the report; undefined if the indexes are the same. */
  readonly places: readonly number[] | undefined;
}

/** The verdicts of all checkers so far. Each takes the next numbers, so that it ignores the verdicts of other rules. */
let verdictCount = 0;

/** The bits that are set in the upper half of a NaN or an infinity. */
const exponentBits = 0x7ff0_0000;

/** Three views of one value. */
const double = new Float64Array(1);
const doubleWords = new Int32Array(double.buffer);
const doubleBytes = new Uint8Array(double.buffer);

/**
 * Validates and sorts samples by their slots. A series is validated only the first time that its slot is met. That it is in a dictionary
 * proves nothing, because it may come from an import, from another broker, or from a time with other rules.
 */
export class SlotChecker {
  readonly #rules: IntakeRules;
  readonly #ranges: RangeRules;
  readonly #scanner: RunScanner;
  /** The verdict on a valid series without a range rule. The following ones stand for valid series with each of those rules. */
  readonly #valid: number;
  #hashes = new Int32Array(0);

  constructor(rules: IntakeRules, ranges: RangeRules) {
    this.#rules = rules;
    this.#ranges = ranges;
    this.#valid = verdictCount + 1;
    verdictCount += 1 + rules.ranges.length;
    this.#scanner = new RunScanner(rules, ranges);
  }

  /** Returns undefined unless each series occurs once and has a label `instance`, and each sample can be stored as it is. */
  check(sent: SampleSlots): CheckedSlots | undefined {
    const { dictionary, count, slots, words } = sent;
    for (let i = 0; i < count; i++) {
      const isValid = dictionary.noteAt(slots[i]!, slotNote.verdict) === this.#valid;
      if (isValid && (words[2 * i + 1]! & exponentBits) !== exponentBits) continue;
      if (!this.#isJudged(dictionary, slots[i]!) && !this.#checkSeries(sent)) return undefined;
      const verdict = dictionary.noteAt(slots[i]!, slotNote.verdict);
      if (!this.#isValueKept(words[2 * i]!, words[2 * i + 1]!, verdict)) return undefined;
    }
    const places = canonicalPlaces(dictionary, slots, count);
    const samples = places === undefined ? sent : reordered(sent, places);
    return this.#mayRepeatSeries(samples) ? undefined : { samples, places };
  }

  #isJudged(dictionary: SeriesDictionary, slot: number): boolean {
    const verdict = dictionary.noteAt(slot, slotNote.verdict);
    return verdict >= this.#valid && verdict <= this.#valid + this.#rules.ranges.length;
  }

  /** Validates the series that have no verdict yet. @returns whether all are valid */
  #checkSeries({ dictionary, slots: all }: SampleSlots): boolean {
    const slots = all.filter((slot) => !this.#isJudged(dictionary, slot));
    const count = slots.length;
    const bytes = encodeSlots({ dictionary, count, slots, words: new Int32Array(2 * count), isKnown: true });
    this.#scanner.open(bytes);
    for (let i = 0, at = 0; i < count; i++, at = fieldEnd(bytes, at)) {
      if (instanceValueField(bytes, at) < 0 || !this.#scanner.isRegularSeries(at)) return false;
      const name = varintEnd(bytes, at + 1);
      const range = this.#ranges.findBytes(bytes, varintEnd(bytes, name + 1), fieldEnd(bytes, name));
      const verdict = range === undefined ? this.#valid : this.#valid + 1 + this.#rules.ranges.indexOf(range);
      dictionary.setNote(slots[i]!, slotNote.verdict, verdict);
    }
    return true;
  }

  #isValueKept(low: number, high: number, verdict: number): boolean {
    doubleWords[0] = low;
    doubleWords[1] = high;
    const value = double[0]!;
    if (!Number.isFinite(value) && !isKeptValueAt(doubleBytes, 0, this.#rules)) return false;
    // Ranges do not apply to a NaN.
    if (verdict === this.#valid || Number.isNaN(value)) return true;
    return isInRange(this.#rules.ranges[verdict - this.#valid - 1]!, value);
  }

  /** Whether two neighbours may be the same series. That is also possible for two slots, if they differ in their kind. */
  #mayRepeatSeries({ dictionary, count, slots }: SampleSlots): boolean {
    if (this.#hashes.length < longHashWords * count) this.#hashes = new Int32Array(2 * longHashWords * count);
    const hashes = this.#hashes;
    dictionary.putLongHashes(slots, count, hashes);
    for (let at = longHashWords; at < longHashWords * count; at += longHashWords)
      if (hashes[at] === hashes[at - longHashWords]) return true;
    return false;
  }
}

function reordered({ dictionary, count, slots, words }: SampleSlots, places: readonly number[]): SampleSlots {
  const sorted = allocateSlots(dictionary, count);
  for (let i = 0; i < count; i++) {
    const place = places[i]!;
    sorted.slots[i] = slots[place]!;
    sorted.words[2 * i] = words[2 * place]!;
    sorted.words[2 * i + 1] = words[2 * place + 1]!;
  }
  return sorted;
}
