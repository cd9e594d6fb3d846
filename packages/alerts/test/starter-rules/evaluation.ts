import { minute, type Scenario, steady } from "./scenario.ts";

export const evaluationScenarios: readonly Scenario[] = [
  {
    alert: "MonRulesHeld",
    series: { mon_rule_groups_held: steady(0, 4) },
    firesMs: minute / 2,
    summaries: [[4, "broker b1 cannot store samples, so it holds the alerts of 4 rule groups"]],
  },
  {
    alert: "MonRuleFailing",
    series: { 'mon_rule_failing{rule_group="web",rule="Slow"}': steady(0, 1) },
    firesMs: minute,
    summaries: [[1, "the rule Slow of the group web fails"]],
  },
  {
    alert: "MonRuleGroupLate",
    series: { 'mon_rule_group_late{rule_group="web"}': steady(0, 1) },
    firesMs: 5 * minute,
    summaries: [[1, "the rule group web takes longer than its interval"]],
  },
];
