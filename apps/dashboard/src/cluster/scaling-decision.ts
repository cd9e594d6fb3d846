import type { ScalingDecision, ScalingProposal } from "@mon/proto";
import { formatValue, type Unit } from "../i18n/unit.ts";
import type { ClusterMessages } from "./messages.ts";

/** A newer broker may have reasons and signals that are not in the catalogue. */
type Names = Readonly<Record<string, string>>;

const UNITS: Readonly<Record<string, Unit>> = { cpu: "ratio", memory: "ratio", ackP95Ms: "milliseconds" };

/** Returns the reasons for a decision as a sentence. */
export function whyOf({ wanted, desired, reasons }: ScalingDecision, t: ClusterMessages): string {
  const names: Names = t.reasons;
  const clauses = reasons.map((reason) => names[reason] ?? reason);
  return t.sentence(wanted === desired ? clauses : [t.askedFor(wanted), ...clauses]);
}

/** The value of a signal, its target, and the number of brokers that it requires. */
export function signalText(
  { signal, value, target, missing, brokers }: ScalingProposal,
  t: ClusterMessages,
): string {
  const names: Names = t.signals;
  const name = names[signal] ?? signal;
  const unit = UNITS[signal] ?? "none";
  const silent = missing === 0 ? "" : t.signalMissing(missing);
  if (value === undefined) return t.signalUnknown(name) + silent;
  const needs = brokers === undefined ? "" : t.signalNeeds(brokers);
  return t.signal(name, formatValue(value, unit), formatValue(target, unit)) + needs + silent;
}
