import type { Labels } from "@mon/promql";
import type { Rule } from "../rules/rule.ts";
import type { TemplateSettings } from "../template/alert-template.ts";
import type { Alert } from "./alert.ts";
import type { RuleSample, RuleStore } from "./rule-store.ts";

/** What rules are evaluated with. */
export interface RuleEvaluatorDeps {
  readonly store: RuleStore;
  readonly settings: TemplateSettings;
  /** Awaited every so often while the templates of many alerts are expanded. Default: none. */
  readonly breathe?: () => Promise<void>;
  /** Milliseconds of a clock that only goes forward, for the time that rules take. */
  readonly monotonicNow: () => number;
}

/** How a rule does. */
export interface RuleStatus {
  readonly rule: Rule;
  /** `unknown` before its first evaluation. */
  readonly health: "err" | "ok" | "unknown";
  /** Why the last evaluation failed, or what it could not see; empty otherwise. */
  readonly lastError: string;
  /** 0 before the first one. */
  readonly evaluatedAtMs: number;
  readonly durationMs: number;
  /** Of an alerting rule. */
  readonly alerts: readonly Alert[];
}

/** Evaluates one rule. */
export abstract class RuleEvaluator<Kind extends Rule = Rule> {
  protected readonly rule: Kind;
  protected readonly limit: number;
  protected readonly deps: RuleEvaluatorDeps;
  #outcome: Omit<RuleStatus, "alerts" | "rule"> = {
    health: "unknown",
    lastError: "",
    evaluatedAtMs: 0,
    durationMs: 0,
  };
  /** The series that the last evaluation stored, by key. */
  #stored = new Map<string, Labels>();

  constructor(rule: Kind, limit: number, deps: RuleEvaluatorDeps) {
    this.rule = rule;
    this.limit = limit;
    this.deps = deps;
  }

  get status(): RuleStatus {
    return { rule: this.rule, ...this.#outcome, alerts: this.alerts };
  }

  async evaluate(atMs: number, readMs: number): Promise<void> {
    const { monotonicNow } = this.deps;
    const begun = monotonicNow();
    let lastError = "";
    let health: RuleStatus["health"] = "ok";
    try {
      const missing = await this.run(atMs, readMs);
      if (missing.length > 0) lastError = `data is missing: ${missing.join("; ")}`;
    } catch (error) {
      health = "err";
      lastError = error instanceof Error ? error.message : String(error);
    }
    this.#outcome = { health, lastError, evaluatedAtMs: atMs, durationMs: monotonicNow() - begun };
  }

  async restore(_atMs: number): Promise<void> {}

  /** Notes that all receivers were told that an alert fires, or that it has ended. @param _key - of its labels */
  notified(_key: string, _atMs: number): void {}

  protected get alerts(): readonly Alert[] {
    return [];
  }

  /** @returns what could not be read */
  protected abstract run(atMs: number, readMs: number): Promise<readonly string[]>;

  /** Stores samples, and ends the series that the evaluation before stored and this one does not. */
  protected async write(samples: readonly RuleSample[], atMs: number): Promise<void> {
    const now = new Set(samples.map(({ labels }) => labels.key));
    const ended = [...this.#stored.values()].filter(({ key }) => !now.has(key));
    const all = [...samples, ...ended.map((labels) => ({ labels, value: undefined }))];
    // Where this fails, some of it may be stored: all of it is ended when its time comes.
    for (const { labels } of samples) this.#stored.set(labels.key, labels);
    if (all.length > 0) await this.deps.store.write(all, atMs);
    this.noteStored(samples);
  }

  /** Says which series the last evaluation has stored. */
  protected noteStored(samples: readonly RuleSample[]): void {
    this.#stored = new Map(samples.map(({ labels }) => [labels.key, labels]));
  }
}

/** Labels with others set. */
export function withLabels(labels: Labels, added: Iterable<readonly [string, string]>): Labels {
  let all = labels;
  for (const [name, text] of added) all = all.with(name, text);
  return all;
}

/** @throws where two series have the same labels */
export function assertDifferent(series: readonly { readonly labels: Labels }[], applied: string): void {
  if (new Set(series.map(({ labels }) => labels.key)).size === series.length) return;
  throw new Error(`vector contains metrics with the same labelset after applying ${applied}`);
}
