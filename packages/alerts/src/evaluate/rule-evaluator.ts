import type { Labels } from "@mon/promql";
import type { Rule } from "../rules/rule.ts";
import type { TemplateSettings } from "../template/alert-template.ts";
import type { Alert } from "./alert.ts";
import { canProduce } from "./rule-identity.ts";
import type { RuleStore } from "./rule-store.ts";
import { WrittenSeries } from "./written-series.ts";

/** What rules are evaluated with. */
export interface RuleEvaluatorDeps {
  readonly store: RuleStore;
  readonly settings: TemplateSettings;
  /** Awaited every so often while the templates of many alerts are expanded. Default: none. */
  readonly breathe?: () => Promise<void>;
  /** Milliseconds of a clock that only goes forward, for the time that rules take. */
  readonly monotonicNow: () => number;
  /** All rules that are in force, to tell apart the alerts of rules with the same name. Default: those of the group. */
  readonly rules?: () => readonly Rule[];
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
  protected readonly written: WrittenSeries;
  #outcome: Omit<RuleStatus, "alerts" | "rule"> = {
    health: "unknown",
    lastError: "",
    evaluatedAtMs: 0,
    durationMs: 0,
  };

  constructor(rule: Kind, limit: number, deps: RuleEvaluatorDeps) {
    this.rule = rule;
    this.limit = limit;
    this.deps = deps;
    this.written = new WrittenSeries(deps.store);
  }

  get status(): RuleStatus {
    return { rule: this.rule, ...this.#outcome, alerts: this.alerts };
  }

  /** The series that the rule has written and not ended. */
  get series(): readonly Labels[] {
    return this.written.all;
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

  /** Continues with those alerts and series of earlier evaluators that this rule can have produced. */
  adopt(_alerts: readonly Alert[], series: readonly Labels[]): void {
    this.written.add(series.filter((labels) => canProduce(this.rule, labels)));
  }

  async restore(_atMs: number, _intervalMs: number): Promise<void> {}

  /** Notes that all receivers were told that an alert fires, or that it has ended. @param _key - of its labels */
  notified(_key: string, _atMs: number): void {}

  protected get alerts(): readonly Alert[] {
    return [];
  }

  /** @returns what could not be read */
  protected abstract run(atMs: number, readMs: number): Promise<readonly string[]>;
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
