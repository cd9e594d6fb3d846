/** A name and a text, which may be a template: of a label or an annotation. */
export type NamedText = readonly [name: string, text: string];

/** A rule that stores the result of a query as a new series. */
export interface RecordingRule {
  readonly kind: "recording";
  /** The metric's name. */
  readonly name: string;
  readonly query: string;
  readonly labels: readonly NamedText[];
}

/** A rule that has an alert for each series that its query gives. */
export interface AlertingRule {
  readonly kind: "alerting";
  readonly name: string;
  readonly query: string;
  /** How long a series has to be there before its alert fires. */
  readonly forMs: number;
  /** How long an alert goes on firing after its series has gone. */
  readonly keepFiringForMs: number;
  /** Templates. */
  readonly labels: readonly NamedText[];
  /** Templates. */
  readonly annotations: readonly NamedText[];
}

/**
 * What an alerting rule does while its query reads no sample: its alerts end, as in Prometheus; they keep their states; or they keep
 * them, and one more alert says so. It is the annotation `no_data`, so that the file stays valid for Prometheus.
 */
export const noDataChoices = ["resolve", "keep", "fire"] as const;

export type Rule = AlertingRule | RecordingRule;

/** Rules that are evaluated one after the other, at the same instant. */
export interface RuleGroup {
  readonly name: string;
  /** Undefined for the default of the server. */
  readonly intervalMs: number | undefined;
  /** How long before the instant of an evaluation its queries look; undefined for the default of the server. */
  readonly queryOffsetMs: number | undefined;
  /** Alerts or series that one rule may have; 0 for any number. */
  readonly limit: number;
  readonly rules: readonly Rule[];
}
