/** The name and value of a label or annotation. The value may be a template. */
export type NamedText = readonly [name: string, text: string];

/** A rule that stores the result of a query as a new series. */
export interface RecordingRule {
  readonly kind: "recording";
  /** The metric's name. */
  readonly name: string;
  readonly query: string;
  readonly labels: readonly NamedText[];
}

/** A rule that raises an alert for each series that its query returns. */
export interface AlertingRule {
  readonly kind: "alerting";
  readonly name: string;
  readonly query: string;
  /** How long the query must keep returning a series before its alert fires. */
  readonly forMs: number;
  /** How long an alert keeps firing after the query stops returning its series. */
  readonly keepFiringForMs: number;
  /** Labels to add to each alert. The values are templates. */
  readonly labels: readonly NamedText[];
  /** Annotations of each alert. The values are templates. */
  readonly annotations: readonly NamedText[];
}

/**
 * What an alerting rule does while its query reads no samples:
 * - `resolve`: its alerts resolve, as in Prometheus.
 * - `keep`: its alerts keep their states.
 * - `fire`: they keep their states, and an additional "no data" alert is raised.
 *
 * The choice is set in the annotation `no_data`, so that the file stays valid for Prometheus.
 */
export const noDataChoices = ["resolve", "keep", "fire"] as const;

export type Rule = AlertingRule | RecordingRule;

/** Rules that are evaluated in order, with the same evaluation timestamp. */
export interface RuleGroup {
  readonly name: string;
  /** The evaluation interval, or undefined for the server's default. */
  readonly intervalMs: number | undefined;
  /** How far queries are shifted back from the evaluation time, or undefined for the server's default. */
  readonly queryOffsetMs: number | undefined;
  /** Maximum number of alerts or series that one rule may produce, or 0 for no limit. */
  readonly limit: number;
  readonly rules: readonly Rule[];
}
