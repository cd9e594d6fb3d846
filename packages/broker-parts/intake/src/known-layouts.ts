import { decodeSamples } from "@mon/store";
import { Layout, layoutHash, tag, type WordBuffer } from "@mon/store/internal";
import { isKeptValueAt } from "./check-sample.ts";
import { doubleAt } from "./double.ts";
import { type IntakeRules, isInRange, type RangeRule, type RangeRules } from "./rules.ts";
import { SentSample } from "./sent-sample.ts";
import { WireReader } from "./wire-reader.ts";
import { hasValue } from "./write-sample.ts";

/** The samples of a report that has passed every rule. */
export interface CheckedSamples {
  /** The samples as they were sent: all bytes of the report after its host and timestamp. */
  readonly sent: Uint8Array;
  /** The samples as they are stored (R2). */
  readonly canonical: Uint8Array;
  readonly samples: number;
  /** For each sample in the canonical bytes, its index in the report. Absent when `sent` is canonical. */
  readonly places?: readonly number[];
}

/**
 * Maps the layout in which samples are sent to the layout in which they are stored. Reports with the same layout differ only in
 * their values. Once one of them has passed the checks of names, labels, kinds, order and encoding, the others need only their
 * values checked.
 */
export class KnownLayout {
  readonly sent: Layout;
  /** The layout of the canonical bytes. It is the same object as `sent` if the samples are sent in canonical form. */
  readonly layout: Layout;
  readonly samples: number;
  readonly places: readonly number[] | undefined;
  /** Estimated memory use of this entry. */
  readonly memoryBytes: number;
  /** The offsets of the values as sent, in the order of `layout.valueOffsets`. */
  readonly #sentOffsets: readonly number[];
  readonly #rules: IntakeRules;
  /** The range rule of each value. Absent when no value has one. */
  readonly #ranges: readonly (RangeRule | undefined)[] | undefined;

  /** @param layout - an existing layout of the canonical bytes, to be shared */
  constructor(checked: CheckedSamples, layout: Layout | undefined, rules: IntakeRules, ranges: RangeRules) {
    this.layout = layout ?? new Layout(checked.canonical);
    this.samples = checked.samples;
    this.places = checked.places;
    this.memoryBytes = memoryOf(checked);
    this.#sentOffsets =
      checked.places === undefined ? this.layout.valueOffsets : sentOffsetsOf(checked.sent, checked.places);
    this.sent =
      checked.places === undefined
        ? this.layout
        : new Layout(
            checked.sent,
            this.#sentOffsets.toSorted((a, b) => a - b),
          );
    this.#rules = rules;
    if (!ranges.isEmpty) this.#ranges = rangesOfValues(checked.canonical, ranges);
  }

  /**
   * Whether all values pass every rule unchanged.
   *
   * @param samples - encoded samples that match `sent`
   */
  accepts(samples: Uint8Array): boolean {
    const offsets = this.#sentOffsets;
    for (let i = 0; i < offsets.length; i++)
      if (!isKeptValueAt(samples, offsets[i]!, this.#rules)) return false;
    return this.#ranges === undefined || this.#areInRange(this.#ranges, samples);
  }

  /** Whether the samples are sent as they are stored. */
  get isCanonical(): boolean {
    return this.sent === this.layout;
  }

  /** Writes the canonical bytes of accepted samples. @param target - as long as the layout */
  writeCanonical(samples: Uint8Array, target: Uint8Array): void {
    target.set(this.layout.blank);
    const sources = this.#sentOffsets;
    const targets = this.layout.valueOffsets;
    for (let i = 0; i < targets.length; i++) {
      const from = sources[i]!;
      const to = targets[i]!;
      for (let k = 0; k < 8; k++) target[to + k] = samples[from + k]!;
    }
  }

  #areInRange(ranges: readonly (RangeRule | undefined)[], samples: Uint8Array): boolean {
    for (let i = 0; i < ranges.length; i++) {
      const rule = ranges[i];
      if (rule === undefined) continue;
      const value = doubleAt(samples, this.#sentOffsets[i]!);
      // Ranges do not apply to a NaN.
      if (!Number.isNaN(value) && !isInRange(rule, value)) return false;
    }
    return true;
  }
}

/** The approximate memory of a known layout, in bytes: templates, masks, offsets. */
function memoryOf({ sent, canonical, places }: CheckedSamples): number {
  const own = 1_000 + 3 * canonical.length;
  return places === undefined ? own : own + 3 * sent.length;
}

/** The offsets of the values that were sent and are not 0, in the order of `places`. */
function sentOffsetsOf(sent: Uint8Array, places: readonly number[]): readonly number[] {
  const starts: number[] = [];
  const sample = new SentSample();
  const reader = new WireReader();
  reader.open(sent, 0, sent.length);
  while (!reader.done) {
    const fieldTag = reader.tag();
    if (fieldTag !== tag.samples) {
      reader.skip(fieldTag);
      continue;
    }
    sample.read(sent, reader.content(), reader.position);
    starts.push(hasValue(sent, sample) ? sample.valueStart : -1);
  }
  return places.map((place) => starts[place]!).filter((start) => start >= 0);
}

/** Returns the range rule of each non-zero value, or undefined if no value has one. */
function rangesOfValues(
  canonical: Uint8Array,
  ranges: RangeRules,
): readonly (RangeRule | undefined)[] | undefined {
  const rules = decodeSamples(canonical)
    .filter(({ value }) => !Object.is(value, 0))
    .map(({ name }) => ranges.find(name));
  return rules.some((rule) => rule !== undefined) ? rules : undefined;
}

/**
 * A cache of layouts that were checked by one set of rules, bounded in bytes. Eviction is CLOCK with random admission: when the
 * cache is full, about one new layout in eight replaces one that was not used in the last round. So frequent layouts are
 * learned soon and stay, and those that never return cost little.
 */
export class KnownLayouts {
  readonly #bytesMax: number;
  readonly #rules: IntakeRules;
  readonly #ranges: RangeRules;
  #bytes = 0;
  readonly #slots: (KnownLayout | undefined)[] = [];
  readonly #free: number[] = [];
  /** The reference bit of each slot: whether it was used since the CLOCK hand last passed it. */
  readonly #used: boolean[] = [];
  #hand = 0;
  /**
   * State of the random generator for admission to a full cache. Admitting every eighth layout could always skip the same ones.
   */
  #random = 1;
  /** The slots by the {@link layoutHash} of their layouts as sent. Of two with the same hash, the older is found only as a guess. */
  readonly #byHash = new Map<number, number>();

  /** @param bytesMax - approximate memory, in bytes; 0 turns the cache off */
  constructor(bytesMax: number, rules: IntakeRules, ranges: RangeRules) {
    this.#bytesMax = bytesMax;
    this.#rules = rules;
    this.#ranges = ranges;
  }

  /** The slot of the layout of some samples, or −1. @param guess - a slot to try first */
  find(samples: WordBuffer, guess: number): number {
    if (this.#covers(guess, samples)) return guess;
    const slot = this.#byHash.get(layoutHash(samples.bytes.subarray(0, samples.length))) ?? -1;
    return this.#covers(slot, samples) ? slot : -1;
  }

  /** The layout in a slot that {@link KnownLayouts.find} or {@link KnownLayouts.learn} has just returned. */
  at(slot: number): KnownLayout {
    return this.#slots[slot]!;
  }

  /**
   * Adds the layout of some samples, unless a value was changed to pass the rules.
   *
   * @param words - a scratch buffer, which is overwritten
   * @returns its slot, or −1 when it was not added
   */
  learn(checked: CheckedSamples, words: WordBuffer): number {
    const size = memoryOf(checked);
    // A very large layout would replace too many others.
    if (size > this.#bytesMax / 16) return -1;
    if (this.#bytes + size > this.#bytesMax && !this.#isAdmitted()) return -1;
    const layout = new KnownLayout(
      checked,
      this.#canonicalLayoutOf(checked, words),
      this.#rules,
      this.#ranges,
    );
    if (!layout.accepts(checked.sent)) return -1;
    while (this.#bytes + size > this.#bytesMax) this.#evict();
    return this.#put(layout);
  }

  #covers(slot: number, samples: WordBuffer): boolean {
    if (this.#slots[slot]?.sent.covers(samples) !== true) return false;
    this.#used[slot] = true;
    return true;
  }

  #isAdmitted(): boolean {
    // The linear congruential generator of Numerical Recipes, whose upper bits are random enough.
    this.#random = (Math.imul(this.#random, 1_664_525) + 1_013_904_223) >>> 0;
    return this.#random < 2 ** 29;
  }

  /** Returns the layout of the canonical bytes, if it was cached for a report that was sent in canonical form. */
  #canonicalLayoutOf({ canonical, places }: CheckedSamples, words: WordBuffer): Layout | undefined {
    if (places === undefined) return undefined;
    words.put(canonical);
    const known = this.#slots[this.find(words, -1)];
    return known?.isCanonical ? known.layout : undefined;
  }

  #put(layout: KnownLayout): number {
    const slot = this.#free.pop() ?? this.#slots.length;
    this.#slots[slot] = layout;
    this.#used[slot] = false;
    this.#bytes += layout.memoryBytes;
    this.#byHash.set(layoutHash(layout.sent.blank), slot);
    return slot;
  }

  /** Advances the CLOCK hand to the next layout that was not used in the last round, and evicts it. */
  #evict(): void {
    for (;;) {
      const slot = this.#hand;
      this.#hand = (slot + 1) % this.#slots.length;
      const layout = this.#slots[slot];
      if (layout === undefined) continue;
      if (this.#used[slot]) {
        this.#used[slot] = false;
        continue;
      }
      this.#slots[slot] = undefined;
      this.#free.push(slot);
      const hash = layoutHash(layout.sent.blank);
      if (this.#byHash.get(hash) === slot) this.#byHash.delete(hash);
      this.#bytes -= layout.memoryBytes;
      return;
    }
  }
}
