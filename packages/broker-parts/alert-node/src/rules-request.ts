import { createHash } from "node:crypto";
import { PromqlError } from "@mon/promql";
import { parseSelector } from "@mon/promql/internal";
import { type AlertRule, type RuleGroup, RuleKind } from "@mon/proto";
import { compileMatchers, StoreError } from "@mon/store";

/** A parameter of `/api/v1/rules` has an invalid value. */
export class InvalidParameter extends Error {
  constructor(name: string, problem: string) {
    super(`invalid parameter "${name}": ${problem}`);
  }
}

/** The part of the rules that a request asks for. */
export interface RulesPage {
  /** Each group, with those of its rules that pass the filters. */
  readonly groups: readonly { readonly group: RuleGroup; readonly rules: readonly AlertRule[] }[];
  readonly excludesAlerts: boolean;
  /** Names the first group of the next page, if there is one. */
  readonly nextToken: string | undefined;
}

const kinds: ReadonlyMap<string, RuleKind | undefined> = new Map([
  ["", undefined],
  ["alert", RuleKind.ALERTING],
  ["record", RuleKind.RECORDING],
]);

/**
 * Applies the parameters of Prometheus's `/api/v1/rules`.
 *
 * @throws {InvalidParameter}
 * @see https://prometheus.io/docs/prometheus/latest/querying/api/#rules
 */
export function selectRules(all: readonly RuleGroup[], parameters: URLSearchParams): RulesPage {
  const isWanted = (parameter: string, value: string): boolean =>
    !parameters.has(parameter) || parameters.has(parameter, value);
  const type = parameters.get("type")?.toLowerCase() ?? "";
  if (!kinds.has(type)) throw new InvalidParameter("type", `expected alert or record, got "${type}"`);
  const kind = kinds.get(type);
  const selectors = parameters.getAll("match[]").map(labelFilterOf);
  const isShown = (rule: AlertRule): boolean =>
    (kind === undefined || rule.kind === kind) &&
    isWanted("rule_name[]", rule.name) &&
    (selectors.length === 0 || selectors.some((matches) => matches(rule.labels)));
  const limit = groupLimitOf(parameters);
  const groups = all
    .slice(firstIndexOf(all, parameters.get("group_next_token") ?? "", limit))
    .filter(({ name, file }) => isWanted("rule_group[]", name) && isWanted("file[]", file))
    .map((group) => ({ group, rules: group.rules.filter(isShown) }))
    .filter(({ group, rules }) => rules.length > 0 || group.rules.length === 0);
  const next = groups[limit];
  return {
    groups: groups.slice(0, limit),
    excludesAlerts: excludesAlerts(parameters.get("exclude_alerts") ?? ""),
    nextToken: next && tokenOf(next.group),
  };
}

/** Returns a test of the labels in a rule's definition. */
function labelFilterOf(selector: string): (labels: AlertRule["labels"]) => boolean {
  try {
    // Each label is tested under a neutral name, because the store gives some names a meaning of their own.
    const tests = parseSelector(selector).map((matcher) => ({
      label: matcher.label,
      compiled: compileMatchers([{ ...matcher, label: "__name__" }]),
    }));
    return (labels) =>
      tests.every(({ label, compiled }) =>
        compiled.matchesSeries({ name: Object.hasOwn(labels, label) ? labels[label]! : "", labels: [] }),
      );
  } catch (error) {
    if (error instanceof PromqlError || error instanceof StoreError)
      throw new InvalidParameter("match[]", error.message);
    throw error;
  }
}

function excludesAlerts(text: string): boolean {
  if (/^(?:1|t|true)$/i.test(text)) return true;
  if (/^(?:0|f|false|)$/i.test(text)) return false;
  throw new InvalidParameter("exclude_alerts", `expected true or false, got "${text}"`);
}

function groupLimitOf(parameters: URLSearchParams): number {
  const text = parameters.get("group_limit") ?? "";
  if (text === "") return Number.POSITIVE_INFINITY;
  if (/^\+?\d{1,10}$/.test(text) && Number(text) > 0) return Number(text);
  throw new InvalidParameter("group_limit", `expected a whole number above 0, got "${text}"`);
}

function firstIndexOf(groups: readonly RuleGroup[], token: string, limit: number): number {
  if (token === "") return 0;
  if (!Number.isFinite(limit)) throw new InvalidParameter("group_next_token", "it needs group_limit");
  const index = groups.findIndex((group) => tokenOf(group) === token);
  if (index >= 0) return index;
  throw new InvalidParameter("group_next_token", "its group does not exist any more: start again without it");
}

function tokenOf({ file, name }: RuleGroup): string {
  return createHash("sha256")
    .update(JSON.stringify([file, name]))
    .digest("hex");
}
