import type { Series } from "@mon/store";
import { utf8Text } from "./characters.ts";
import { assertIntegers } from "./integer-bounds.ts";

/** What happens to a sample whose value is out of range: it is rejected, or stored with a mark. */
export type RangeAction = "drop" | "mark";

/** The plausible range of the metrics that match a pattern. */
export interface RangeRule {
  /** A metric name; `*` matches any characters and `?` one. The first rule that matches a metric applies. */
  readonly metric: string;
  /** Smallest plausible value; absent for none. */
  readonly min?: number | undefined;
  /** Largest plausible value; absent for none. */
  readonly max?: number | undefined;
  readonly action: RangeAction;
}

/** Assigns a unit to the metrics that match a pattern, because reports carry no units. */
export interface UnitRule {
  /** An OpenTelemetry name, with `*` and `?` as in {@link RangeRule}. The first rule that matches a metric applies. */
  readonly metric: string;
  /** As in {@link OpenTelemetryMetric}; empty for none. */
  readonly unit: string;
}

/** What happens to values that are not finite. Prometheus's stale marker is always kept. */
export type NonFinitePolicy = "reject" | "keep";

/**
 * What happens to names that are valid in OpenTelemetry (letters, digits, `_`, `.`, `-`, `/`, a letter first) but not in
 * Prometheus: they are translated by OpenTelemetry's rules, or rejected. `keep` stores every name that is UTF-8 as it is sent.
 */
export type NamePolicy = "translate" | "reject" | "keep";

/** The rules for reports. {@link Intake.configure} changes them at run time. */
export interface IntakeRules {
  /** Maximum age of a report, in milliseconds. Default 7 days. */
  readonly behindMs: number;
  /**
   * Returns the maximum age for one host, if hosts differ. It must be at least `behindMs`, as newer reports may skip this call.
   */
  readonly behindMsOf?: (hostId: string) => number;
  /** Returns the maximum age for one series, if series differ. It must be at least `behindMs`, and at most that of the host. */
  readonly behindMsOfSeries?: (hostId: string, series: Pick<Series, "name" | "labels">) => number;
  /** How far a report's timestamp may be ahead of the clock, in milliseconds. Default 10 minutes. */
  readonly aheadMs: number;
  /** Whether `timestamp_ms` is always signed milliseconds. By default its unit is inferred from its magnitude, and 0 means absent. */
  readonly exactTimestamps?: boolean;
  /** Maximum number of samples in a batch. Default 10,000. A batch with more is rejected as a whole. */
  readonly samplesMax: number;
  /** Maximum number of labels of a series. Default 32. */
  readonly labelsMax: number;
  /** Maximum number of buckets of a native histogram. Default 1,024. */
  readonly histogramBucketsMax?: number | undefined;
  /** Whether the samples are parts of native histograms, which have a reserved label. Only the intake itself sets this. */
  readonly histogramParts?: boolean;
  /** Maximum length of a metric or label name, in bytes. Default 1,024; at most 65,536. */
  readonly nameBytesMax: number;
  /** Default "translate"; see {@link prometheusName}. */
  readonly names: NamePolicy;
  /**
   * Whether, with `translate`, the names that are not translated may be any UTF-8 as in Prometheus 3, including labels that start
   * with `__`. Default false.
   */
  readonly utf8Names?: boolean;
  /** Whether a sample that a report has twice with the same value is stored once, instead of rejected. Default false. */
  readonly exactRepeats?: boolean;
  /**
   * Units of metrics whose names are translated; the unit becomes a suffix of the name. Default none. The units of
   * OpenTelemetry's system and process metrics are built in, and apply if none of these rules matches.
   */
  readonly units: readonly UnitRule[];
  /** Maximum length of a label value, in bytes. Default 2,048; at most 65,536. */
  readonly labelValueBytesMax: number;
  /** Default "reject". */
  readonly nan: NonFinitePolicy;
  /** Default "reject". */
  readonly infinite: NonFinitePolicy;
  /** Default none. */
  readonly ranges: readonly RangeRule[];
}

/** The default rules. */
export const defaultRules: IntakeRules = Object.freeze({
  behindMs: 7 * 24 * 3_600_000,
  aheadMs: 600_000,
  samplesMax: 10_000,
  labelsMax: 32,
  nameBytesMax: 1_024,
  names: "translate",
  units: [],
  labelValueBytesMax: 2_048,
  nan: "reject",
  infinite: "reject",
  ranges: [],
});

/**
 * Fills in the defaults and validates the rules.
 *
 * @throws {RangeError} that names the invalid rule and its value
 */
export function resolveRules(rules: Partial<IntakeRules>): IntakeRules {
  const resolved = { ...defaultRules, ...rules };
  assertIntegers(resolved, {
    behindMs: [1, Number.MAX_SAFE_INTEGER],
    aheadMs: [0, Number.MAX_SAFE_INTEGER],
    samplesMax: [1, 1_000_000],
    labelsMax: [0, 1_000],
    nameBytesMax: [1, 65_536],
    labelValueBytesMax: [0, 65_536],
  });
  assertPolicy("names", resolved.names, ["translate", "reject", "keep"]);
  assertPolicy("nan", resolved.nan, ["reject", "keep"]);
  assertPolicy("infinite", resolved.infinite, ["reject", "keep"]);
  for (const [index, rule] of resolved.units.entries()) assertMetric(`units[${index}]`, rule);
  for (const [index, rule] of resolved.ranges.entries()) assertRange(`ranges[${index}]`, rule);
  return resolved;
}

function assertPolicy(rule: string, policy: string, known: readonly string[]): void {
  if (known.includes(policy)) return;
  throw new RangeError(`expected ${rule} to be "${known.join('" or "')}", got ${JSON.stringify(policy)}`);
}

function assertMetric(path: string, { metric }: { readonly metric: string }): void {
  if (metric === "") throw new RangeError(`expected ${path}.metric to name a metric, got an empty string`);
}

function assertRange(path: string, rule: RangeRule): void {
  assertMetric(path, rule);
  const { min, max, action } = rule;
  if (action !== "drop" && action !== "mark")
    throw new RangeError(`expected ${path}.action to be "drop" or "mark", got ${JSON.stringify(action)}`);
  const low = min ?? Number.NEGATIVE_INFINITY;
  const high = max ?? Number.POSITIVE_INFINITY;
  if (!(low <= high))
    throw new RangeError(`expected ${path}.min to be at most ${path}.max, got ${min} and ${max}`);
}

/** Maximum number of metric names whose rule {@link RangeRules} caches. */
const rememberedNames = 10_000;

/** Range rules, found by metric name. */
export class RangeRules {
  readonly #rules: readonly RangeRule[];
  readonly #byName = new Map<string, RangeRule | undefined>();

  constructor(rules: readonly RangeRule[]) {
    this.#rules = rules;
  }

  get isEmpty(): boolean {
    return this.#rules.length === 0;
  }

  /** The rule for a metric. O(1) for a cached name, else O(rules). */
  find(name: string): RangeRule | undefined {
    if (this.#byName.has(name)) return this.#byName.get(name);
    const rule = this.#rules.find(({ metric }) => matchesGlob(metric, name));
    if (this.#byName.size === rememberedNames) this.#byName.clear();
    this.#byName.set(name, rule);
    return rule;
  }

  /** As {@link RangeRules.find}, for a name in UTF-8. */
  findBytes(bytes: Uint8Array, start: number, end: number): RangeRule | undefined {
    return this.isEmpty ? undefined : this.find(utf8Text(bytes, start, end));
  }
}

/** Whether a string matches a pattern with `*` and `?`. O(pattern × text) at worst. */
export function matchesGlob(pattern: string, text: string): boolean {
  let p = 0;
  let t = 0;
  /** For backtracking: the last star, and the end of what it matches so far. */
  let star = -1;
  let starEnd = 0;
  while (t < text.length) {
    if (pattern[p] === "*") {
      star = p++;
      starEnd = t;
    } else if (pattern[p] === "?" || pattern[p] === text[t]) {
      p++;
      t++;
    } else if (star >= 0) {
      p = star + 1;
      t = ++starEnd;
    } else {
      return false;
    }
  }
  while (pattern[p] === "*") p++;
  return p === pattern.length;
}

/** Whether a value lies in a rule's range; NaN does not. */
export function isInRange(rule: RangeRule, value: number): boolean {
  return value >= (rule.min ?? Number.NEGATIVE_INFINITY) && value <= (rule.max ?? Number.POSITIVE_INFINITY);
}
