import { create } from "@bufbuild/protobuf";
import { type AlertRule, AlertRuleSchema, RuleKind } from "@mon/proto";
import { durationFromText, durationText } from "../period.ts";

/** The empty operator stands for an expression that is the whole condition. */
export const OPERATORS = [">", ">=", "<", "<=", "==", "!=", ""] as const;

/** A rule's query, as a value and its comparison with a constant. */
interface Condition {
  readonly expression: string;
  readonly operator: (typeof OPERATORS)[number];
  readonly threshold: string;
}

export type Pair = readonly [name: string, value: string];

/** The content of the editor's fields. */
export interface RuleDraft extends Condition {
  readonly name: string;
  readonly pending: string;
  readonly keepFiring: string;
  readonly severity: string;
  readonly summary: string;
  /** Without an alerting rule's severity. */
  readonly labels: readonly Pair[];
  /** Without the summary. */
  readonly annotations: readonly Pair[];
}

export function isThreshold(text: string): boolean {
  return /^-?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i.test(text.trim());
}

/** Whether a comparison that is appended to an expression applies to all of it. */
function isOperand(expression: string): boolean {
  const code = expression.replace(/"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|`[^`]*`/g, "");
  let depth = 0;
  for (const [token] of code.matchAll(/[({})<>=#]|\b(?:and|or|unless)\b/gi)) {
    if ("({".includes(token)) depth++;
    else if (")}".includes(token)) depth--;
    else if (depth === 0 || token === "#") return false;
  }
  return depth === 0;
}

/** Splits a final comparison with a constant from a query, if that does not change its meaning. */
export function conditionOf(query: string): Condition {
  const [, expression = "", found, threshold = ""] =
    /^(.*?)([<>]=?|[=!]=)\s*([\w.+-]+)$/s.exec(query.trim()) ?? [];
  const operator = OPERATORS.find((each) => each === found);
  if (operator && isThreshold(threshold) && isOperand(expression))
    return { expression: expression.trim(), operator, threshold };
  return { expression: query.trim(), operator: "", threshold: "" };
}

export function queryOf({ expression, operator, threshold }: Condition): string {
  const text = expression.trim();
  if (operator === "") return text;
  // A comment would swallow a parenthesis on its line.
  const operand = isOperand(text) ? text : `(${text}${text.includes("#") ? "\n" : ""})`;
  return `${operand} ${operator} ${threshold.trim()}`;
}

/** Returns the draft of a new rule for the query of a chart. */
export function newDraft(query: string): RuleDraft {
  const draft = draftOf(create(AlertRuleSchema, { query, forMs: 300_000n, labels: { severity: "warning" } }));
  return { ...draft, operator: draft.operator || ">" };
}

export function draftOf(rule: AlertRule): RuleDraft {
  const { severity = "", ...labels } = rule.labels;
  const { summary = "", ...annotations } = rule.annotations;
  return {
    ...conditionOf(rule.query),
    name: rule.name,
    pending: durationText(Number(rule.forMs)),
    keepFiring: durationText(Number(rule.keepFiringForMs)),
    severity,
    summary,
    labels: Object.entries(labels),
    annotations: Object.entries(annotations),
    ...(rule.kind === RuleKind.RECORDING && {
      expression: rule.query.trim(),
      operator: "",
      severity: "",
      labels: Object.entries(rule.labels),
    }),
  };
}

/** Returns the rule of a draft, or undefined while its condition or a duration is incomplete. Its name may be empty. */
export function ruleOf(draft: RuleDraft, kind: RuleKind): AlertRule | undefined {
  const [forMs, keepFiringForMs] = [durationFromText(draft.pending), durationFromText(draft.keepFiring)];
  const hasCondition =
    draft.expression.trim() !== "" && (draft.operator === "" || isThreshold(draft.threshold));
  if (!hasCondition || forMs === null || keepFiringForMs === null) return undefined;
  const { severity, summary } = draft;
  return create(AlertRuleSchema, {
    kind,
    name: draft.name.trim(),
    query: queryOf(draft),
    forMs: BigInt(forMs),
    keepFiringForMs: BigInt(keepFiringForMs),
    labels: { ...(severity && { severity }), ...recordOf(draft.labels) },
    annotations: { ...(summary && { summary }), ...recordOf(draft.annotations) },
  });
}

function recordOf(pairs: readonly Pair[]): Record<string, string> {
  return Object.fromEntries(
    pairs.filter((pair) => pair.join("") !== "").map(([name, value]) => [name.trim(), value]),
  );
}
