import { Labels, type QueryOptions, type VectorSample } from "@mon/promql";
import { areEqualHistograms, formatHistogram, formatNumber } from "@mon/promql/internal";
import { GroupEvaluator } from "../evaluate/group-evaluator.ts";
import { MemoryRuleStore } from "../memory-rule-store.ts";
import type { RuleGroup } from "../rules/rule.ts";
import type {
  AlertExpectation,
  InputSeries,
  QueryExpectation,
  RuleTest,
  RuleTestFile,
} from "./rule-test-file.ts";

/** A failed expectation of a test. */
export interface RuleTestFailure {
  /** The alert name or the query that was checked. */
  readonly subject: string;
  /** Counted from the start of the test. */
  readonly atMs: number;
  /** Undefined if a rule or query failed. `got` then holds the error. */
  readonly expected: readonly string[] | undefined;
  readonly got: readonly string[];
}

/**
 * Runs a test in virtual time. Like `promtool test rules`, it evaluates all groups at every evaluation interval and ignores
 * their own intervals.
 *
 * @returns the failed expectations; empty if the test passes
 */
export async function runRuleTest(
  test: RuleTest,
  {
    evaluationIntervalMs,
    groupOrder,
    fuzzyCompare = false,
  }: Pick<RuleTestFile, "evaluationIntervalMs" | "fuzzyCompare" | "groupOrder">,
  groups: readonly RuleGroup[],
  query: QueryOptions = {},
): Promise<RuleTestFailure[]> {
  const store = new MemoryRuleStore({ subqueryStepMs: evaluationIntervalMs, ...query });
  const evaluators = ordered(groups, groupOrder).map(
    (group) =>
      new GroupEvaluator(group, {
        store,
        settings: { externalLabels: test.externalLabels, externalUrl: test.externalUrl },
        monotonicNow: () => 0,
      }),
  );
  const failures: RuleTestFailure[] = [];
  const alerts = [...test.alerts].sort((a, b) => a.atMs - b.atMs);
  const endMs = Math.max(0, ...[...test.alerts, ...test.queries].map(({ atMs }) => atMs));
  const { startMs = 0 } = test;
  const input = new Input(test, store);
  for (let atMs = 0; atMs <= endMs; atMs += evaluationIntervalMs) {
    input.load(atMs);
    for (const evaluator of evaluators) await evaluator.evaluate(startMs + atMs);
    const failed = evaluators.flatMap(({ rules }) => rules).filter(({ health }) => health === "err");
    if (failed.length > 0) {
      return [
        ...failures,
        ...failed.map(({ rule, lastError }) => ({
          subject: rule.name,
          atMs,
          expected: undefined,
          got: [lastError],
        })),
      ];
    }
    while (alerts[0] !== undefined && alerts[0].atMs < atMs + evaluationIntervalMs) {
      failures.push(...compareAlerts(alerts.shift()!, evaluators));
    }
  }
  // As in promtool, queries see no input sample that is newer than the last evaluation.
  for (const expectation of test.queries)
    failures.push(...(await compareQuery(expectation, store, { startMs, fuzzyCompare })));
  return failures;
}

/** Sorts groups by `order`. As in promtool, groups that it does not list come first. */
function ordered(groups: readonly RuleGroup[], order: readonly string[]): RuleGroup[] {
  return [...groups].sort((a, b) => order.indexOf(a.name) - order.indexOf(b.name));
}

/** Loads a test's input series into the store as virtual time advances. */
class Input {
  readonly #test: RuleTest;
  readonly #store: MemoryRuleStore;
  readonly #series: readonly InputSeries[];
  #next = 0;

  constructor(test: RuleTest, store: MemoryRuleStore) {
    this.#test = test;
    this.#store = store;
    // As in promtool, a series that is listed again replaces the earlier one.
    this.#series = [...new Map(test.series.map((series) => [series.labels.key, series])).values()];
  }

  load(untilMs: number): void {
    const { intervalMs, startMs = 0 } = this.#test;
    for (; this.#next * intervalMs <= untilMs; this.#next++) {
      for (const { labels, values, histograms } of this.#series) {
        const value = histograms?.get(this.#next) ?? values[this.#next];
        if (value === undefined || value === "missing") continue;
        this.#store.add(labels, startMs + this.#next * intervalMs, value === "stale" ? undefined : value);
      }
    }
  }
}

function compareAlerts(
  { atMs, name, alerts: expected }: AlertExpectation,
  evaluators: readonly GroupEvaluator[],
): RuleTestFailure[] {
  const firing = evaluators
    .flatMap(({ rules }) => rules)
    .filter(({ rule }) => rule.name === name)
    .flatMap(({ alerts }) => alerts)
    .filter(({ state }) => state === "firing");
  const textOf = ({ labels, annotations }: AlertExpectation["alerts"][number]): string =>
    `labels ${labels}, annotations ${JSON.stringify(Object.fromEntries([...annotations].sort()))}`;
  return compare(name, atMs, expected.map(textOf), firing.map(textOf));
}

async function compareQuery(
  { atMs, query, samples }: QueryExpectation,
  store: MemoryRuleStore,
  { startMs, fuzzyCompare }: { readonly startMs: number; readonly fuzzyCompare: boolean },
): Promise<RuleTestFailure[]> {
  const sorted = (list: readonly VectorSample[]): VectorSample[] =>
    list.toSorted((a, b) => Labels.compare(a.labels, b.labels));
  try {
    const [expected, got] = [sorted(samples), sorted((await store.query(query, startMs + atMs)).samples)];
    const isSame =
      expected.length === got.length &&
      expected.every((sample, i) => isSameSample(sample, got[i]!, fuzzyCompare));
    return isSame
      ? []
      : [{ subject: query, atMs, expected: expected.map(sampleText), got: got.map(sampleText) }];
  } catch (error) {
    return [
      {
        subject: query,
        atMs,
        expected: undefined,
        got: [error instanceof Error ? error.message : String(error)],
      },
    ];
  }
}

function sampleText({ labels, value, histogram }: VectorSample): string {
  if (histogram === undefined) return `${labels} ${formatNumber(value)}`;
  const { schema, zeroThreshold, customBounds } = histogram.layout;
  const bounds =
    customBounds.length > 0 ? `custom_values:[${customBounds.join(" ")}]` : `z_bucket_w:${zeroThreshold}`;
  return `${labels} ${formatHistogram(histogram)} with schema:${schema} ${bounds}`;
}

function isSameSample(a: VectorSample, b: VectorSample, isFuzzy: boolean): boolean {
  if (a.labels.key !== b.labels.key) return false;
  if (a.histogram === undefined || b.histogram === undefined)
    return a.histogram === b.histogram && isEqual(a.value, b.value, isFuzzy);
  return areEqualHistograms(a.histogram, b.histogram, (x, y) => isEqual(x, y, isFuzzy));
}

/** @param isFuzzy - whether adjacent floating-point numbers are equal */
function isEqual(a: number, b: number, isFuzzy: boolean): boolean {
  if (Number.isNaN(a) || Number.isNaN(b)) return Number.isNaN(a) && Number.isNaN(b);
  if (a === b || !isFuzzy) return a === b;
  const [aBits, bBits] = new BigInt64Array(Float64Array.of(a, b).buffer);
  return Math.abs(Number(aBits! - bBits!)) === 1;
}

function compare(subject: string, atMs: number, expected: string[], got: string[]): RuleTestFailure[] {
  expected.sort();
  got.sort();
  const isSame = expected.length === got.length && expected.every((text, i) => text === got[i]);
  return isSame ? [] : [{ subject, atMs, expected, got }];
}
