import type { StarterRule } from "./rule.ts";
import { counted } from "./value-text.ts";

/** Rules about the rules that a broker evaluates. */
export const evaluationRules: readonly StarterRule[] = [
  {
    alert: "MonRulesHeld",
    expr: "mon_rule_groups_held > 0",
    for: "30s",
    severity: "critical",
    summary: `broker {{ $labels.instance }} cannot store samples, so it holds the alerts of ${counted("rule group", "rule groups")}`,
  },
  {
    alert: "MonRuleFailing",
    expr: "mon_rule_failing == 1",
    for: "1m",
    severity: "warning",
    summary: "the rule {{ $labels.rule }} of the group {{ $labels.rule_group }} fails",
  },
  {
    alert: "MonRuleGroupLate",
    expr: "mon_rule_group_late == 1",
    for: "5m",
    severity: "warning",
    summary: "the rule group {{ $labels.rule_group }} takes longer than its interval",
  },
];
