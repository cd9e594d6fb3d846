import { Kind } from "@mon/store";
import { asciiText } from "./characters.ts";
import { conventionalUnits } from "./conventional-units.ts";
import type { EncodeBuffer } from "./encode-buffer.ts";
import { KnownTexts } from "./known-texts.ts";
import { labelNameAction, metricNameAction } from "./name-rules.ts";
import { prometheusLabel, prometheusName } from "./prometheus-name.ts";
import { type IntakeRules, matchesGlob, type UnitRule } from "./rules.ts";
import { compareNames, type SentSample } from "./sent-sample.ts";

/** Maximum number of translations that a {@link Translator} caches for each type of name. */
const rememberedNames = 10_000;
const encoder = new TextEncoder();
const semicolon = 0x3b;

/** What a name belongs to: a metric of some kind, or a label. */
type NameType = Kind | "label";

/** An OpenTelemetry name and its Prometheus translation. */
interface KnownName {
  readonly text: Uint8Array;
  readonly translation: Uint8Array;
}

/** Translates OpenTelemetry's names to Prometheus's, and caches them, as each report has the same names. */
export class Translator {
  readonly #names: Readonly<Record<NameType, KnownTexts<KnownName>>> = {
    0: new KnownTexts(rememberedNames),
    1: new KnownTexts(rememberedNames),
    2: new KnownTexts(rememberedNames),
    label: new KnownTexts(rememberedNames),
  };
  readonly #rules: IntakeRules;

  constructor(rules: IntakeRules) {
    this.#rules = rules;
  }

  /**
   * Translates the names of a sample that has passed all checks, and appends the new ones to the buffer. Labels whose names become
   * the same are merged into one, and their values are joined with `;` in the sort order of the original names.
   *
   * @returns whether a name was translated
   */
  translate(buffer: EncodeBuffer, sample: SentSample): boolean {
    const { labels } = sample;
    const { length } = buffer;
    // The kind has been checked.
    if (metricNameAction(buffer.bytes, sample.nameStart, sample.nameEnd, this.#rules) === "translate")
      this.#rename(buffer, sample, sample.kind as Kind);
    sample.sortLabels(buffer.bytes);
    for (let i = 0; i < sample.labelCount; i++) {
      const label = labels[i]!;
      if (labelNameAction(buffer.bytes, label.nameStart, label.nameEnd, this.#rules) === "translate")
        this.#rename(buffer, label, "label");
    }
    if (buffer.length === length) return false;
    joinLabels(buffer, sample);
    return true;
  }

  #rename(buffer: EncodeBuffer, named: { nameStart: number; nameEnd: number }, type: NameType): void {
    const { nameStart, nameEnd } = named;
    const known =
      this.#names[type].find(buffer.bytes, nameStart, nameEnd) ??
      this.#learn(buffer.bytes.slice(nameStart, nameEnd), type);
    named.nameStart = buffer.length;
    buffer.add(known.translation);
    named.nameEnd = buffer.length;
  }

  #learn(text: Uint8Array, type: NameType): KnownName {
    const name = asciiText(text, 0, text.length);
    const translation =
      type === "label" ? prometheusLabel(name) : translatedName(name, type, this.#rules.units);
    return this.#names[type].add({ text, translation: encoder.encode(translation) });
  }
}

/** Whether the name of a metric is valid in OpenTelemetry, and not in Prometheus's classic syntax. */
export function isTranslated(name: string): boolean {
  return /[./-]/.test(name) && /^[a-zA-Z][\w./-]*$/.test(name);
}

/** Prometheus's name for a metric of OpenTelemetry. @param units - tried before the conventional ones */
export function translatedName(name: string, kind: Kind, units: readonly UnitRule[]): string {
  const matches = ({ metric }: UnitRule): boolean => matchesGlob(metric, name);
  const unit = (units.find(matches) ?? conventionalUnits.find(matches))?.unit ?? "";
  // A metric without a kind is treated as a gauge.
  return prometheusName({ name, unit, kind: kind === Kind.unspecified ? Kind.gauge : kind });
}

/** Merges labels that have the same name, joining their values with `;`. */
function joinLabels(buffer: EncodeBuffer, sample: SentSample): void {
  const { labels } = sample;
  for (let i = 0; i < sample.labelCount; i++) {
    const label = labels[i]!;
    const start = buffer.length;
    let kept = i + 1;
    for (let k = kept; k < sample.labelCount; k++) {
      const other = labels[k]!;
      if (compareNames(buffer.bytes, label, other) === 0) {
        if (buffer.length === start) buffer.copy(label.valueStart, label.valueEnd);
        buffer.addByte(semicolon);
        buffer.copy(other.valueStart, other.valueEnd);
      } else {
        labels[k] = labels[kept]!;
        labels[kept++] = other;
      }
    }
    sample.labelCount = kept;
    if (buffer.length === start) continue;
    label.valueStart = start;
    label.valueEnd = buffer.length;
  }
}
