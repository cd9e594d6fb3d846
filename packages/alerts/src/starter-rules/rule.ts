import { runbook } from "./identity.ts";

/** A built-in alerting rule. Each has a row in `docs/alerts.md`, and a scenario in `test/starter-rules`. */
export interface StarterRule {
  readonly alert: string;
  readonly expr: string;
  readonly for?: string;
  readonly severity: "critical" | "warning" | "info" | "none";
  /** A template that says what is wrong. It formats the value with the helpers of `value-text.ts`. */
  readonly summary: string;
  /** The rule whose alerts this one counts. It becomes an annotation. */
  readonly summarizes?: string;
}

interface StarterGroup {
  readonly name: string;
  readonly interval?: string;
  readonly rules: readonly StarterRule[];
}

/** Returns the text of a rule file with these groups. */
export function ruleFileOf(...groups: readonly StarterGroup[]): string {
  const lines = groups.flatMap(({ name, interval, rules }) => [
    `  - name: ${name}`,
    ...(interval === undefined ? [] : [`    interval: ${interval}`]),
    "    rules:",
    ...rules.flatMap(linesOf),
  ]);
  return ["groups:", ...lines, ""].join("\n");
}

function linesOf({ alert, expr, for: duration, severity, ...annotations }: StarterRule): string[] {
  return [
    `      - alert: ${alert}`,
    `        expr: ${JSON.stringify(expr)}`,
    ...(duration === undefined ? [] : [`        for: ${duration}`]),
    `        labels: { severity: ${severity} }`,
    `        annotations: ${JSON.stringify({ runbook_url: runbook + alert, ...annotations })}`,
  ];
}
