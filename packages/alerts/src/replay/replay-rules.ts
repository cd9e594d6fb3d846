import { type Labels, type QueryOptions, type QueryRange, queryRange, type SeriesSource } from "@mon/promql";
import type { Alert } from "../evaluate/alert.ts";
import { alertSeriesNames } from "../evaluate/alert-series.ts";
import { GroupEvaluator } from "../evaluate/group-evaluator.ts";
import type { RuleAnswer, RuleStore } from "../evaluate/rule-store.ts";
import { MemoryRuleStore } from "../memory-rule-store.ts";
import type { RuleGroup } from "../rules/rule.ts";
import type { TemplateSettings } from "../template/alert-template.ts";

/** A time in which an alert fired. */
export interface Firing {
  readonly labels: Labels;
  /** As they were first. */
  readonly annotations: ReadonlyMap<string, string>;
  readonly startMs: number;
  /** Undefined for one that still fires at the end of the range. */
  readonly endMs: number | undefined;
}

/** What a rule would have done. */
export interface ReplayedRule {
  readonly group: string;
  readonly name: string;
  /** In order of their start. */
  readonly firings: readonly Firing[];
  /** Why the rule failed, the last time; empty when it did not. */
  readonly lastError: string;
}

/** How rules are replayed. */
export interface ReplayOptions {
  readonly range: QueryRange;
  readonly settings: TemplateSettings;
  /** Of each rule's query over the whole range. */
  readonly query?: QueryOptions;
}

/**
 * Evaluates rules over a range in the past, and says which alerts would have fired. Series of recording rules are kept in memory, for the
 * rules after them; nothing is stored.
 *
 * @returns alerting rules, in their order
 */
export async function replayRules(
  groups: readonly RuleGroup[],
  source: SeriesSource,
  { range, settings, query = {} }: ReplayOptions,
): Promise<ReplayedRule[]> {
  const recorded = new MemoryRuleStore();
  const replayed: ReplayedRule[] = [];
  const recordedNames = new Set(
    groups.flatMap(({ rules }) => rules.flatMap((rule) => (rule.kind === "recording" ? [rule.name] : []))),
  );
  const known = new RecordedSource(recorded, recordedNames, source);
  for (const group of groups) {
    for (const rule of group.rules) {
      // Each rule goes through the whole range before the next, so that its query is evaluated once.
      const store = new ReplayStore({ source: known, recorded, range, query });
      const alone = { ...group, queryOffsetMs: 0, rules: [rule] };
      const evaluator = new GroupEvaluator(alone, { store, settings, monotonicNow: () => 0 });
      const firings = new Firings();
      for (let atMs = range.startMs; atMs <= range.endMs; atMs += range.stepMs) {
        await evaluator.evaluate(atMs);
        firings.note(evaluator.alerts, atMs);
      }
      const { lastError } = evaluator.rules[0]!;
      if (rule.kind === "alerting")
        replayed.push({ group: group.name, name: rule.name, firings: firings.all, lastError });
    }
  }
  return replayed;
}

/** Follows the alerts of a rule. */
class Firings {
  readonly all: Firing[] = [];
  /** Places in {@link all} of those that fire, by the key of their labels. */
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

/** Stored series, but for those that the rules record themselves. */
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

interface ReplayStoreDeps {
  readonly source: SeriesSource;
  readonly recorded: MemoryRuleStore;
  readonly range: QueryRange;
  readonly query: QueryOptions;
}

/** Evaluates a query over the whole range when it is first asked, and answers for each instant from that. */
class ReplayStore implements RuleStore {
  readonly #deps: ReplayStoreDeps;
  readonly #answers = new Map<string, Promise<ReadonlyMap<number, RuleAnswer["samples"]>>>();

  constructor(deps: ReplayStoreDeps) {
    this.#deps = deps;
  }

  async query(query: string, atMs: number): Promise<RuleAnswer> {
    let answer = this.#answers.get(query);
    if (answer === undefined) {
      answer = this.#evaluate(query);
      this.#answers.set(query, answer);
    }
    // One range query answers for all instants, and does not tell at which of them it read nothing.
    return { samples: (await answer).get(atMs) ?? [], missing: [], hasData: true };
  }

  select(request: Parameters<SeriesSource["select"]>[0]): ReturnType<SeriesSource["select"]> {
    return this.#deps.source.select(request);
  }

  async write(samples: Parameters<RuleStore["write"]>[0], timestampMs: number): Promise<void> {
    // The states of alerts are not kept: over a long range they would fill the memory.
    await this.#deps.recorded.write(
      samples.filter(({ labels }) => !alertSeriesNames.has(labels.get("__name__"))),
      timestampMs,
    );
  }

  async #evaluate(query: string): Promise<ReadonlyMap<number, RuleAnswer["samples"]>> {
    const { source, range, query: options } = this.#deps;
    const answers = new Map<number, { labels: Labels; value: number }[]>();
    const { series } = await queryRange(source, query, range, options);
    for (const { labels, timestampsMs, values } of series) {
      for (const [i, timestampMs] of timestampsMs.entries()) {
        const samples = answers.get(timestampMs);
        if (samples === undefined) answers.set(timestampMs, [{ labels, value: values[i]! }]);
        else samples.push({ labels, value: values[i]! });
      }
    }
    return answers;
  }
}
