import type { Labels, QueryOptions, QueryRange, SeriesSource } from "@mon/promql";
import type { Alert } from "../evaluate/alert.ts";
import { GroupEvaluator } from "../evaluate/group-evaluator.ts";
import { MemoryRuleStore } from "../memory-rule-store.ts";
import type { RuleGroup } from "../rules/rule.ts";
import type { TemplateSettings } from "../template/alert-template.ts";
import { ReplayStore } from "./replay-store.ts";

/** A period during which an alert fired. */
export interface Firing {
  readonly labels: Labels;
  /** The annotations at the start of the period. */
  readonly annotations: ReadonlyMap<string, string>;
  readonly startMs: number;
  /** Undefined for one that still fires at the end of the range. */
  readonly endMs: number | undefined;
}

/** The result of replaying one alerting rule. */
export interface ReplayedRule {
  readonly group: string;
  readonly name: string;
  /** In order of their start. */
  readonly firings: readonly Firing[];
  /** The most recent evaluation error, or empty if there was none. */
  readonly lastError: string;
}

/** How rules are replayed. */
export interface ReplayOptions {
  readonly range: QueryRange;
  readonly settings: TemplateSettings;
  /** Options for each range query. A query that exceeds its limits is retried with half the range. */
  readonly query?: QueryOptions;
  /** The most evaluations that one range query covers. Fewer take less memory and report progress sooner. Default: all. */
  readonly sliceSteps?: number;
}

/** How far a replay has come. */
export interface ReplayProgress {
  /** The timestamp of the latest evaluation. */
  readonly atMs: number;
  /** The rule that is being replayed. Its list of firings changes with later steps. */
  readonly rule: ReplayedRule;
}

const minuteMs = 60_000;
/** Maximum number of evaluations per rule. Longer ranges use a step of more than one minute. */
const stepsMax = 20_000;

/** The time between the evaluations of a replay: a minute, or more for a range of over 13 days. */
export function replayStepMs(startMs: number, endMs: number): number {
  return minuteMs * Math.max(1, Math.ceil((endMs - startMs) / stepsMax / minuteMs));
}

/**
 * Evaluates rules over a past time range, and returns the alerts that would have fired. The output of recording rules is
 * kept in memory for later rules. Nothing is written to the store.
 *
 * @returns alerting rules, in their order
 */
export async function replayRules(
  groups: readonly RuleGroup[],
  source: SeriesSource,
  options: ReplayOptions,
): Promise<ReplayedRule[]> {
  const { endMs, stepMs } = options.range;
  const replayed: ReplayedRule[] = [];
  for await (const { atMs, rule } of replaySteps(groups, source, options))
    if (atMs + stepMs > endMs) replayed.push(rule);
  return replayed;
}

/** Does the work of {@link replayRules}, and yields after each evaluation of an alerting rule. The caller may stop at any step. */
export async function* replaySteps(
  groups: readonly RuleGroup[],
  source: SeriesSource,
  { range, settings, query = {}, sliceSteps = Number.POSITIVE_INFINITY }: ReplayOptions,
): AsyncGenerator<ReplayProgress> {
  const recorded = new MemoryRuleStore();
  const recordedNames = new Set(
    groups.flatMap(({ rules }) => rules.flatMap((rule) => (rule.kind === "recording" ? [rule.name] : []))),
  );
  const known = new RecordedSource(recorded, recordedNames, source);
  const breathing = query.breathe && { breathe: query.breathe };
  for (const group of groups) {
    for (const rule of group.rules) {
      // Each rule is replayed over the whole range before the next, so that range queries can replace instant queries.
      const store = new ReplayStore({ source: known, recorded, range, sliceSteps, query });
      const alone = { ...group, queryOffsetMs: 0, rules: [rule] };
      const evaluator = new GroupEvaluator(alone, { store, settings, monotonicNow: () => 0, ...breathing });
      const firings = new Firings();
      let lastError = "";
      for (let atMs = range.startMs; atMs <= range.endMs; atMs += range.stepMs) {
        await evaluator.evaluate(atMs);
        const status = evaluator.rules[0]!;
        firings.note(status.alerts, atMs);
        lastError = status.lastError || lastError;
        if (rule.kind === "alerting")
          yield { atMs, rule: { group: group.name, name: rule.name, firings: firings.all, lastError } };
      }
    }
  }
}

/** Collects the firing periods of a rule's alerts. */
class Firings {
  readonly all: Firing[] = [];
  /** Indexes into {@link all} of the alerts that are still firing, by `labels.key`. */
  #open = new Map<string, number>();

  note(alerts: readonly Alert[], atMs: number): void {
    const before = this.#open;
    this.#open = new Map();
    for (const { labels, annotations, state } of alerts) {
      if (state !== "firing") continue;
      const place =
        before.get(labels.key) ?? this.all.push({ labels, annotations, startMs: atMs, endMs: undefined }) - 1;
      this.#open.set(labels.key, place);
      before.delete(labels.key);
    }
    for (const place of before.values()) this.all[place] = { ...this.all[place]!, endMs: atMs };
  }
}

/** Reads stored series, except that the metrics of the replayed recording rules come from memory. */
class RecordedSource implements SeriesSource {
  readonly #recorded: SeriesSource;
  readonly #names: ReadonlySet<string>;
  readonly #source: SeriesSource;

  constructor(recorded: SeriesSource, names: ReadonlySet<string>, source: SeriesSource) {
    this.#recorded = recorded;
    this.#names = names;
    this.#source = source;
  }

  async *select(request: Parameters<SeriesSource["select"]>[0]): ReturnType<SeriesSource["select"]> {
    yield* this.#recorded.select(request);
    for await (const batch of this.#source.select(request)) {
      const others = batch.filter(({ labels }) => !this.#names.has(labels.get("__name__")));
      if (others.length > 0) yield others;
    }
  }
}
