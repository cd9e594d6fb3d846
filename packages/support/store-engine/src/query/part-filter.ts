import { compileMatchers, Kind, type Label, type SeriesSelector } from "@mon/store";
import type { Condition, SeriesSubset } from "@mon/store/internal";
import { isInSubset } from "@mon/store/internal";
import type { LabelIndex } from "../segments/label-index.ts";
import { type SeriesPart, type Shape, targetLabels } from "../segments/series-parts.ts";

export interface ShardedSelector extends SeriesSelector {
  /** Keeps one shard of the values of `instance`. Stored series that PromQL merges are thus in the same shard. */
  readonly instanceShard?: SeriesSubset["shard"];
}

/** The conditions of a selector, split into those on metric names, on the other labels of shapes, and on targets. */
export class PartFilter {
  /** The only metric names that can match; undefined when the conditions do not list them. */
  readonly names: ReadonlySet<string> | undefined;
  /** The only host ids that can match; undefined if the selector does not list them. */
  readonly hostIds: ReadonlySet<string> | undefined;
  /** A label of targets, and its only values that can match; undefined when no condition lists them. */
  readonly targetValues: { readonly label: string; readonly values: ReadonlySet<string> } | undefined;
  /** The conditions on the labels of shapes. */
  readonly onShape: readonly Condition[];
  /** Whether {@link wantsTarget} can fail. */
  readonly hasTargetConditions: boolean;
  /** Whether neither {@link wantsHost} nor {@link wantsTarget} can fail. */
  readonly takesAllTargets: boolean;
  /** The work of all tests so far, as in `Condition.lastCost`. */
  cost = 0;
  readonly #onName: readonly CachedCondition[];
  readonly #onShape: readonly CachedCondition[];
  readonly #onHost: readonly CachedCondition[];
  readonly #onTarget: readonly CachedCondition[];
  readonly #instances: SeriesSubset | undefined;

  /** @throws {StoreError} STORE_MATCHER_INVALID */
  constructor({ matchers = [], hostIds, instanceShard }: ShardedSelector) {
    this.#instances = instanceShard && { shard: instanceShard };
    const { onHost, onSeries } = compileMatchers(matchers);
    const onName = onSeries.filter(({ label }) => label === "__name__");
    const onLabels = onSeries.filter(({ label }) => label !== "__name__");
    this.names = literalsOf(onName);
    this.hostIds = hostIds === undefined ? literalsOf(onHost) : new Set(hostIds);
    const listed = onLabels.find(
      ({ label, literals, isNegated }) =>
        targetLabels.has(label) && !isNegated && literals?.has("") === false,
    );
    this.targetValues = listed && { label: listed.label, values: listed.literals! };
    this.#onName = onName.map(cached);
    this.#onHost = onHost.map(cached);
    this.onShape = onLabels.filter(({ label }) => !targetLabels.has(label));
    this.#onShape = this.onShape.map(cached);
    this.#onTarget = onLabels.filter(({ label }) => targetLabels.has(label)).map(cached);
    this.hasTargetConditions = this.#onTarget.length > 0 || instanceShard !== undefined;
    this.takesAllTargets = !this.hasTargetConditions && hostIds === undefined && onHost.length === 0;
  }

  /** Whether {@link wantsShape} cannot fail in a segment. @param index - undefined if its labels are unknown */
  takesAllShapesOf(index: LabelIndex | undefined): boolean {
    return this.#onName.length === 0 && this.ignoresLabelsOf(index);
  }

  /** Whether the conditions only exclude labels that a segment lacks, as that on the parts of histograms mostly does. */
  ignoresLabelsOf(index: LabelIndex | undefined): boolean {
    return this.#onShape.every(
      (one) => index?.spansOf(one.condition.label).length === 0 && this.#test(one, ""),
    );
  }

  wantsName(name: string): boolean {
    return this.#testAll(this.#onName, name);
  }

  wantsShape({ name, labels }: Shape): boolean {
    return this.wantsName(name) && this.wantsLabels(labels);
  }

  /** Tests the labels of a shape, and not its name. Labels of the target may be among them. */
  wantsLabels(labels: readonly Label[]): boolean {
    return this.#testLabels(this.#onShape, labels);
  }

  /** Whether a shape that has these labels, and possibly others, may match. */
  mayWantWith(labels: readonly Label[]): boolean {
    for (const one of this.#onShape) {
      const text = valueIn(labels, one.condition.label);
      if (text !== undefined && !this.#test(one, text)) return false;
    }
    return true;
  }

  /** Tests a value with one of {@link onShape}. */
  meets(condition: Condition, text: string): boolean {
    return this.#test(this.#onShape[this.onShape.indexOf(condition)]!, text);
  }

  wantsHost(hostId: string): boolean {
    if (this.hostIds?.has(hostId) === false) return false;
    return this.#onHost.length === 0 || this.#testAll(this.#onHost, hostId);
  }

  /** Tests the labels of a target, and not its host. Other labels may be among them. */
  wantsTarget(target: Pick<SeriesPart, "name" | "labels">): boolean {
    if (this.#instances !== undefined) {
      const labels = target.labels.filter(({ name }) => name === "instance");
      if (!isInSubset(this.#instances, target.name, { name: "", labels, kind: Kind.gauge })) return false;
    }
    return this.#onTarget.length === 0 || this.#testLabels(this.#onTarget, target.labels);
  }

  #testAll(conditions: readonly CachedCondition[], text: string): boolean {
    for (let i = 0; i < conditions.length; i++) if (!this.#test(conditions[i]!, text)) return false;
    return true;
  }

  #testLabels(conditions: readonly CachedCondition[], labels: readonly Label[]): boolean {
    for (const one of conditions)
      if (!this.#test(one, valueIn(labels, one.condition.label) ?? "")) return false;
    return true;
  }

  #test({ condition, results }: CachedCondition, text: string): boolean {
    let result = results?.get(text);
    if (result === undefined) {
      result = condition.test(text);
      this.cost += condition.lastCost;
      if (results !== undefined && results.size < resultsMax) results.set(text, result);
    }
    return result;
  }
}

export function valueIn(labels: readonly Label[], name: string): string | undefined {
  for (let i = 0; i < labels.length; i++) if (labels[i]!.name === name) return labels[i]!.value;
  return undefined;
}

/** A regular expression is run once for each text, up to this many texts. */
const resultsMax = 65_536;

interface CachedCondition {
  readonly condition: Condition;
  readonly results: Map<string, boolean> | undefined;
}

function cached(condition: Condition): CachedCondition {
  return { condition, results: condition.size > 0 ? new Map() : undefined };
}

/** Returns the only texts that can meet some conditions on one label, if a condition lists them. */
export function literalsOf(conditions: readonly Condition[]): ReadonlySet<string> | undefined {
  return conditions.find(({ literals, isNegated }) => literals !== undefined && !isNegated)?.literals;
}
