import type { GroupEvaluator, Rule, RuleStatus } from "@mon/alerts";
import { addGauges } from "@mon/runtime";
import { isUnmovedReason } from "@mon/store/internal";
import type { Registry } from "prom-client";

/** A group that this broker currently evaluates. */
export interface OwnGroup {
  readonly file: string;
  readonly evaluator: GroupEvaluator;
  readonly intervalMs: number;
  readonly isHeld: boolean;
  readonly isLate: boolean;
}

interface Problem {
  readonly group: string;
  /** The rule that fails; undefined if the group is late. */
  readonly rule: string | undefined;
  readonly text: string;
  readonly sinceMs: number;
}

/** How long a problem lasts before the status shows it, so that one failed write during a failover is not reported. */
const lastingMs = 30_000;
/** Held rules are reported sooner if holders are absent, because a hold may not last much longer than `lastingMs`. */
const heldLastingMs = 15_000;
/** An evaluation that began during an outage may fail this much later, in milliseconds. */
const outageLagMs = 5_000;
const textsMax = 10;
const textLengthMax = 400;

/** A migration has its own notice, and ends by itself. */
function lacksData({ isPartial, lastError }: RuleStatus): boolean {
  return isPartial === true && !lastError.split("; ").every(isUnmovedReason);
}

/** Tracks which of this broker's rules fail, get partial results, are late or are held. */
export class RuleHealth {
  #problems = new Map<string, Problem>();
  /** The groups that have rules with partial results, by file and name. */
  #partial = new Map<string, { readonly rules: number; readonly sinceMs: number }>();
  #heldGroups = 0;
  #updatedAtMs = 0;
  /** For each rule that was held while holders were absent, the time of its last evaluation before that. */
  readonly #heldAfterMs = new WeakMap<Rule, number>();
  readonly #lacksHolders: () => boolean;
  readonly #isStoreDegraded: () => boolean;
  /** When the store was last seen to be unavailable, wholly or in part. */
  #outageAtMs = Number.NEGATIVE_INFINITY;
  /** For each rule that has failed for lack of the store, the time of that evaluation, and when its failure was first seen. */
  readonly #storeFailures = new WeakMap<Rule, { readonly evaluatedAtMs: number; readonly seenMs: number }>();
  #hasHeldGroups = false;

  /**
   * @param lacksHolders - whether so many members are absent that query results are partial
   * @param isStoreDegraded - whether a part of the store is unavailable
   */
  constructor(lacksHolders: () => boolean, isStoreDegraded: () => boolean) {
    this.#isStoreDegraded = isStoreDegraded;
    this.#lacksHolders = lacksHolders;
  }

  /** Whether any group is held or has partial results, for however short a time. */
  get mayBePartial(): boolean {
    return this.#hasHeldGroups || this.#partial.size > 0;
  }

  /** Describes the lasting problems. */
  get problems(): string[] {
    const lasting = [...this.#problems.values()].filter(
      ({ sinceMs }) => this.#updatedAtMs - sinceMs >= lastingMs,
    );
    // An error may quote labels that a sender chose, and the text is printed on terminals.
    return lasting.slice(0, textsMax).map(({ text }) => text.slice(0, textLengthMax).replace(/\p{C}/gu, "?"));
  }

  /** The number of rules whose groups keep getting partial results. They resolve no alerts and record nothing. */
  get partialRules(): number {
    const lasting = [...this.#partial.values()].filter(
      ({ sinceMs }) => this.#updatedAtMs - sinceMs >= lastingMs,
    );
    return lasting.reduce((sum, { rules }) => sum + rules, 0);
  }

  /** The number of groups that are held because no samples can be stored. */
  get heldGroups(): number {
    return this.#heldGroups;
  }

  /** @param isOutage - whether samples cannot be stored. The short holds with other causes are not counted. */
  update(groups: readonly OwnGroup[], isOutage: boolean, nowMs: number): void {
    if (isOutage || this.#isStoreDegraded()) this.#outageAtMs = nowMs;
    const before = this.#problems;
    this.#problems = new Map();
    const add = (group: string, rule: string | undefined, text: string): void => {
      const key = JSON.stringify([group, rule]);
      this.#problems.set(key, { group, rule, text, sinceMs: before.get(key)?.sinceMs ?? nowMs });
    };
    for (const { evaluator, isLate } of groups.filter(({ isHeld }) => !isHeld)) {
      const { name } = evaluator.group;
      if (isLate) add(name, undefined, `the rule group ${name} is late: it takes longer than its interval`);
      for (const status of evaluator.rules) {
        const { rule, health, lastError } = status;
        if (health === "err" && !this.#isDueToOutage(status, nowMs))
          add(name, rule.name, `the rule ${rule.name} of the group ${name} fails: ${lastError}`);
      }
    }
    // The failures of held groups are dated too, or they would seem to have occurred after the hold.
    for (const { evaluator, isHeld } of groups)
      if (isHeld) for (const status of evaluator.rules) this.#isDueToOutage(status, nowMs);
    // A hold neither causes nor ends the problems of a group.
    const held = new Set(groups.filter(({ isHeld }) => isHeld).map(({ evaluator }) => evaluator.group.name));
    for (const [key, problem] of before)
      if (held.has(problem.group) && this.#updatedAtMs - problem.sinceMs >= lastingMs)
        this.#problems.set(key, problem);
    this.#updatePartial(groups, !isOutage && this.#lacksHolders(), nowMs);
    this.#hasHeldGroups = held.size > 0;
    this.#heldGroups = isOutage ? held.size : 0;
    this.#updatedAtMs = nowMs;
  }

  /** An outage has its own alert. If none was seen, the rule's failure is the only sign of the problem, and is reported. */
  #isDueToOutage({ rule, lacksStore, evaluatedAtMs }: RuleStatus, nowMs: number): boolean {
    if (lacksStore !== true) return false;
    let failure = this.#storeFailures.get(rule);
    if (failure?.evaluatedAtMs !== evaluatedAtMs) {
      failure = { evaluatedAtMs, seenMs: nowMs };
      this.#storeFailures.set(rule, failure);
    }
    return this.#outageAtMs >= failure.seenMs - outageLagMs;
  }

  #updatePartial(groups: readonly OwnGroup[], lacksHolders: boolean, nowMs: number): void {
    const before = this.#partial;
    this.#partial = new Map();
    for (const { file, evaluator, isHeld } of groups) {
      if (isHeld && lacksHolders)
        for (const { rule, evaluatedAtMs } of evaluator.rules) this.#heldAfterMs.set(rule, evaluatedAtMs);
      // A held rule has no result. It counts until its next evaluation, if its result would be partial.
      const wouldBePartial = ({ rule, evaluatedAtMs }: RuleStatus): boolean =>
        lacksHolders && this.#heldAfterMs.get(rule) === evaluatedAtMs;
      const rules = evaluator.rules.filter((status) => lacksData(status) || wouldBePartial(status)).length;
      if (rules === 0) continue;
      const key = JSON.stringify([file, evaluator.group.name]);
      const headStartMs = isHeld && lacksHolders ? lastingMs - heldLastingMs : 0;
      const sinceMs = before.get(key)?.sinceMs ?? nowMs - headStartMs;
      // An outage usually begins with a partial result, which must not be reported in addition to the hold.
      if (!isHeld || lacksHolders || this.#updatedAtMs - sinceMs >= lastingMs)
        this.#partial.set(key, { rules, sinceMs });
    }
  }

  addTo(registry: Registry): void {
    const problems = (): Problem[] => [...this.#problems.values()];
    addGauges(
      registry,
      {
        name: "mon_rule_failing",
        help: "1 for each rule whose last evaluation on this broker failed, except because of an outage of the store.",
        labelNames: ["rule_group", "rule"],
      },
      () =>
        problems().flatMap(({ group, rule }) =>
          rule === undefined ? [] : [[{ rule_group: group, rule }, 1] as const],
        ),
    );
    addGauges(
      registry,
      {
        name: "mon_rule_group_late",
        help: "1 for each rule group that takes longer than its interval on this broker.",
        labelNames: ["rule_group"],
      },
      () =>
        problems().flatMap(({ group, rule }) =>
          rule === undefined ? [[{ rule_group: group }, 1] as const] : [],
        ),
    );
    addGauges(
      registry,
      {
        name: "mon_rule_groups_held",
        help: "The rule groups that this broker does not evaluate because no samples can be stored through it.",
        labelNames: [],
      },
      () => [[{}, this.#heldGroups]],
    );
  }
}
