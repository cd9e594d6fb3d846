import { corpusSeries } from "./corpus.ts";

const rulesPerGroup = 10;
const gauges = corpusSeries.filter(({ labels }) => labels.length === 0).map(({ name }) => name);
const modes = corpusSeries.flatMap(({ labels }) => labels.map(({ value }) => value));

/** Returns the query of a rule. Each is unique, and matches at most a few hosts. */
function queryOf(rule: number): string {
  const [group, place] = [Math.floor(rule / rulesPerGroup), rule % rulesPerGroup];
  const [gauge, other] = [0, 1].map((next) => gauges[(rule + next) % gauges.length]);
  if (place < 6) return `${gauge} > ${10_000 + rule}`;
  if (place < 8) return `${gauge} / (${other} + 1) > ${5_000 + rule}`;
  if (place < 9) return `avg(${gauge}) > ${6_000 + rule}`;
  return `rate(node_cpu_seconds_total{mode="${modes[group % modes.length]}"}[1m]) > ${2 + group}`;
}

/** Generates a rule file. Each group of ten rules has six thresholds, two ratios, one average over all hosts, and one rate. */
export function ruleFileOf(count: number): string {
  const rules = Array.from({ length: count }, (_, rule) => ({
    alert: `Rule${rule}`,
    expr: queryOf(rule),
    annotations: { summary: "{{ $labels.instance }} is at {{ $value }}" },
  }));
  const groups = Map.groupBy(rules, (_, rule) => `group-${Math.floor(rule / rulesPerGroup)}`);
  return JSON.stringify({ groups: Array.from(groups, ([name, own]) => ({ name, rules: own })) });
}
