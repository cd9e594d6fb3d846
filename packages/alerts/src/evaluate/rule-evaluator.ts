import { type Expression, type Labels, parse } from "@mon/promql";
import type { Rule } from "../rules/rule.ts";
import type { TemplateSettings } from "../template/alert-template.ts";
import { type Alert, asHeld, noAlerts } from "./alert.ts";
import { canProduce } from "./rule-identity.ts";
import type { RuleAnswer, RuleStore } from "./rule-store.ts";
import { isStoreUnavailable } from "./rule-store.ts";
import { WrittenSeries } from "./written-series.ts";

/** The dependencies of a rule evaluator. */
export interface RuleEvaluatorDeps {
  readonly store: RuleStore;
  readonly settings: TemplateSettings;
  /** Awaited periodically to yield to the event loop while the templates of many alerts are expanded. Default: none. */
  readonly breathe?: () => Promise<void>;
  /** A monotonic clock in milliseconds, used to measure evaluation times. */
  readonly monotonicNow: () => number;
  /** Returns all configured rules, to tell apart the alerts of rules with the same name. Default: the rules of the group. */
  readonly rules?: () => readonly Rule[];
  /** Looks up further labels for the new alerts of starter rules. Default: they get none. */
  readonly targetLabels?:
    | ((alerts: readonly Labels[], atMs: number) => Promise<readonly Labels[]>)
    | undefined;
  /** Returns why a rule's results cannot be trusted now. It then records nothing, and its alerts keep their states. Default: never. */
  readonly holdReason?: (rule: Rule) => string | undefined;
  /** Returns whether the samples behind a firing alert are not being collected. It then does not resolve. Default: never. */
  readonly lacksSamples?: (rule: Rule, alert: Labels) => boolean;
  /** Returns the alerts with a name that any process has recently reported. A restore combines them with the stored ones. */
  readonly reportedAlerts?: (name: string) => readonly Alert[];
  /** Asked before each evaluation. A reason holds the rule until the next one. It must not reject. Default: never. */
  readonly waitReason?: (rule: Rule, readMs: number) => Promise<string | undefined>;
  /** Returns when a recent period without evaluations began. `for` then also counts the samples since that time. Default: none. */
  readonly pausedAtMs?: () => number | undefined;
  /** Returns the `activeAtMs` of an alert that some receiver believes to be firing. A restore then keeps its end, to be sent. */
  readonly openSinceMs?: (labels: Labels) => number | undefined;
}

/** When a group is restored, and how it is scheduled. */
export interface RestoreTimes {
  readonly atMs: number;
  readonly intervalMs: number;
  /** The group's query offset. Its samples are stored this much earlier than it is evaluated. */
  readonly offsetMs: number;
}

/** The health and last evaluation of a rule. */
export interface RuleStatus {
  readonly rule: Rule;
  /** `unknown` before its first evaluation. */
  readonly health: "err" | "ok" | "unknown";
  /** The error of the last evaluation, a description of the data that was missing, or why the rule is held. Otherwise empty. */
  readonly lastError: string;
  /** Set if the last evaluation got a partial result, so that it resolved no alerts and recorded nothing. */
  readonly isPartial?: true;
  /** Set if the last evaluation failed with an error whose `code` is `STORE_UNAVAILABLE`. */
  readonly lacksStore?: true;
  /** The time of the last evaluation, or 0 before the first one. */
  readonly evaluatedAtMs: number;
  readonly durationMs: number;
  /** The samples that its query last read, and the mean CPU time of its last ten runs. */
  readonly cost?: RuleAnswer["cost"];
  /** The alerts of an alerting rule. Empty for a recording rule. */
  readonly alerts: readonly Alert[];
  /** The recently resolved occurrences of the pending alerts, which receivers may still have to be told of. Absent if there are none. */
  readonly superseded?: readonly Alert[];
}

/** A thread's CPU time advances in ticks of some milliseconds, so only a mean is meaningful for a short query. */
const costsKept = 10;

/** Evaluates one rule. */
export abstract class RuleEvaluator<Kind extends Rule = Rule> {
  protected readonly rule: Kind;
  protected readonly limit: number;
  protected readonly deps: RuleEvaluatorDeps;
  protected readonly written: WrittenSeries;
  #parsed: Expression | undefined;
  #waitReason: string | undefined;
  #costs: readonly NonNullable<RuleAnswer["cost"]>[] = [];
  /** The status without alerts and without a hold, which is that of most rules most of the time. */
  #outcome: RuleStatus;

  constructor(rule: Kind, limit: number, deps: RuleEvaluatorDeps) {
    this.rule = rule;
    this.limit = limit;
    this.deps = deps;
    this.written = new WrittenSeries(deps.store);
    this.#outcome = {
      rule,
      health: "unknown",
      lastError: "",
      evaluatedAtMs: 0,
      durationMs: 0,
      alerts: noAlerts,
    };
  }

  get status(): RuleStatus {
    const alerts = this.shownAlerts;
    const lastError = this.#holdReason;
    if (lastError !== undefined) return { ...this.#outcome, lastError, alerts };
    return alerts.length === 0 ? this.#outcome : { ...this.#outcome, alerts };
  }

  /** The alerts of {@link status}. */
  get shownAlerts(): readonly Alert[] {
    const { alerts } = this;
    return alerts.length === 0 || this.#holdReason === undefined ? alerts : alerts.map(asHeld);
  }

  /** The series that the rule has written and not ended. */
  get series(): readonly Labels[] {
    return this.written.all;
  }

  async evaluate(atMs: number, readMs: number): Promise<void> {
    const { holdReason, waitReason, monotonicNow } = this.deps;
    if (waitReason !== undefined && holdReason?.(this.rule) === undefined)
      this.#waitReason = await waitReason(this.rule, readMs);
    if (this.#holdReason !== undefined) return await this.runHeld(atMs, readMs);
    const begun = monotonicNow();
    let lastError = "";
    let health: RuleStatus["health"] = "ok";
    let lacksStore = false;
    try {
      const missing = await this.run(atMs, readMs);
      if (missing.length > 0) lastError = `data is missing: ${missing.join("; ")}`;
    } catch (error) {
      if (this.#holdReason !== undefined) return;
      this.failed();
      health = "err";
      lastError = error instanceof Error ? error.message : String(error);
      lacksStore = isStoreUnavailable(error);
    }
    this.#outcome = {
      rule: this.rule,
      alerts: noAlerts,
      health,
      lastError,
      evaluatedAtMs: atMs,
      durationMs: monotonicNow() - begun,
      ...(this.#costs.length > 0 && {
        cost: {
          samples: this.#costs[0]!.samples,
          cpuMs: this.#costs.reduce((sum, { cpuMs }) => sum + cpuMs, 0) / this.#costs.length,
        },
      }),
      ...(health === "ok" && lastError !== "" && { isPartial: true }),
      ...(lacksStore && { lacksStore }),
    };
  }

  /** Takes over the alerts and series of earlier evaluators that this rule could have produced. */
  adopt(_alerts: readonly Alert[], series: readonly Labels[]): void {
    this.written.add(series.filter((labels) => canProduce(this.rule, labels)));
  }

  /** Takes over what other processes have reported. Unlike {@link restore}, it does not need the store. */
  adoptReported(): void {}

  /** Reads the rule's state. @returns the time of its last known evaluation by any process, or -Infinity */
  abstract restore(times: RestoreTimes): Promise<number>;

  /** Records that all receivers were notified of an alert's current state. `_key` is its `labels.key`. */
  notified(_key: string, _atMs: number): void {}

  protected get alerts(): readonly Alert[] {
    return noAlerts;
  }

  /** Evaluates the rule, and returns descriptions of the data that could not be read. `readMs` includes the query offset. */
  protected abstract run(atMs: number, readMs: number): Promise<readonly string[]>;

  /** Evaluates the rule's query. */
  protected async queryAt(readMs: number): Promise<RuleAnswer> {
    const { query } = this.rule;
    this.#parsed ??= parse(query, { stepMs: 0, rangeMs: 0 });
    return await this.deps.store.query(query, readMs, this.#parsed);
  }

  /** Notes the cost of the rule's query in an evaluation. */
  protected noteCost(cost: RuleAnswer["cost"]): void {
    if (cost === undefined) return;
    // Times are comparable only while the query reads about the same amount.
    const similar = this.#costs.filter(
      ({ samples }) => 2 * samples >= cost.samples && samples <= 2 * cost.samples,
    );
    this.#costs = [cost, ...similar].slice(0, costsKept);
  }

  /** Replaces {@link run} while the rule is held. It never rejects. */
  protected async runHeld(_atMs: number, _readMs: number): Promise<void> {}

  /** Called when {@link run} has failed. */
  protected failed(): void {}

  /** Ends an evaluation if a hold began while its queries were running. */
  protected assertNotHeld(): void {
    const reason = this.#holdReason;
    if (reason !== undefined) throw new Error(reason);
  }

  get #holdReason(): string | undefined {
    return this.deps.holdReason?.(this.rule) ?? this.#waitReason;
  }
}

/** Returns `labels` with the `added` labels set. */
export function withLabels(labels: Labels, added: Iterable<readonly [string, string]>): Labels {
  let all = labels;
  for (const [name, text] of added) all = all.with(name, text);
  return all;
}

/** @throws if two series have the same labels */
export function assertDifferent(series: readonly { readonly labels: Labels }[], applied: string): void {
  if (new Set(series.map(({ labels }) => labels.key)).size === series.length) return;
  throw new Error(`vector contains metrics with the same labelset after applying ${applied}`);
}
