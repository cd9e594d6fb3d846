import { fieldEnd, isSameBytes, tag, varintEnd } from "@mon/store/driver";
import type { BatchBuffers } from "./batch-buffers.ts";
import { isKeptValueAt } from "./check-sample.ts";
import type { CheckedSamples } from "./known-layouts.ts";
import { reorderSamples, viewOf } from "./reorder-samples.ts";
import type { IntakeRules } from "./rules.ts";

/** Indexes of the four numbers that are kept per sample: offset and size of its name field, and of the fields after its value. */
const field = { name: 0, nameBytes: 1, rest: 2, restBytes: 3 } as const;
const fields = 4;

/** The size of a value with its tag. */
const valueBytes = 9;

/**
 * The series of a report that has passed every rule, used to check the next reports of the same batch. A sender that loads history
 * repeats a host's series for many timestamps. Comparing them costs a fraction of checking and sorting them again. Unlike a
 * `KnownLayout`, this is cheap to set up, and also matches when a value changes to or from 0.
 */
export class RepeatedSeries {
  /** See `Fragment.seriesIdentity`. */
  readonly seriesIdentity: object = {};
  readonly samples: number;
  /** For each sample in the canonical bytes, its index in the report. Undefined when the order is the same. */
  readonly places: readonly number[] | undefined;
  readonly #rules: IntakeRules;
  readonly #canonical: DataView;
  /** Four numbers for each sample, in the report's order, that locate it in the stored encoding. {@link field} names them. */
  readonly #fields: number[];
  /** The offset of each sample in the report that was matched last. The last entry is the report's length. */
  readonly #starts: number[];

  /**
   * @param checked - must not change while the result is in use
   * @param rules - must have no range rules
   * @returns undefined when cleaning has changed more than the order of the samples
   */
  static of(checked: CheckedSamples, rules: IntakeRules): RepeatedSeries | undefined {
    const series = new RepeatedSeries(checked, rules);
    return series.#matches(checked.sent) ? series : undefined;
  }

  private constructor({ canonical, samples, places }: CheckedSamples, rules: IntakeRules) {
    this.samples = samples;
    this.places = places?.some((place, i) => place !== i) === true ? places : undefined;
    this.#rules = rules;
    this.#canonical = viewOf(canonical);
    this.#fields = new Array(fields * samples).fill(0);
    this.#starts = new Array(samples + 1).fill(0);
    for (let i = 0, end = 0; i < samples; i++) {
      const name = varintEnd(canonical, end + 1);
      const nameEnd = fieldEnd(canonical, name);
      end = fieldEnd(canonical, end);
      const rest = nameEnd < end && canonical[nameEnd] === tag.value ? nameEnd + valueBytes : nameEnd;
      const own = fields * (places?.[i] ?? i);
      this.#fields[own + field.name] = name;
      this.#fields[own + field.nameBytes] = nameEnd - name;
      this.#fields[own + field.rest] = rest;
      this.#fields[own + field.restBytes] = end - rest;
    }
  }

  /** The canonical bytes of samples; undefined unless they have these series in the same order, and valid values. O(bytes). */
  canonicalOf(sent: Uint8Array, pool: BatchBuffers): Uint8Array | undefined {
    if (!this.#matches(sent)) return undefined;
    return this.places === undefined
      ? sent
      : reorderSamples(sent, this.#starts, this.places, pool.take(sent.length));
  }

  #matches(sent: Uint8Array): boolean {
    const view = viewOf(sent);
    const canonical = this.#canonical;
    const known = this.#fields;
    let at = 0;
    for (let place = 0; place < this.samples; place++) {
      const own = fields * place;
      const nameBytes = known[own + field.nameBytes]!;
      const restBytes = known[own + field.restBytes]!;
      const end = fieldEnd(sent, at);
      if (end > sent.length || sent[at] !== tag.samples) return false;
      const name = varintEnd(sent, at + 1);
      const value = name + nameBytes;
      const rest = end - restBytes;
      const isValueKept =
        rest === value ||
        (rest === value + valueBytes &&
          sent[value] === tag.value &&
          isKeptValueAt(sent, value + 1, this.#rules));
      if (
        !isValueKept ||
        !isSameBytes(view, name, canonical, known[own + field.name]!, nameBytes) ||
        !isSameBytes(view, rest, canonical, known[own + field.rest]!, restBytes)
      )
        return false;
      at = end;
      this.#starts[place + 1] = end;
    }
    return at === sent.length;
  }
}
