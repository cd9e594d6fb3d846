import { type ScalingReason, scalingReasonText } from "@mon/hostmgr/scaling";
import type { ScalingDecision, ScalingProposal } from "@mon/proto";
import { formatValue, type Unit } from "../i18n/unit.ts";
import { plural } from "../overview/health.ts";

/** Why a decision came out as it did, as a sentence. */
export function whyOf({ wanted, desired, reasons }: ScalingDecision): string {
  const asked = wanted === desired ? "" : `${plural(wanted, "broker")} asked for; `;
  // A newer broker may have more reasons.
  const why = reasons.map((reason) => scalingReasonText[reason as ScalingReason] ?? reason).join("; ");
  const text = `${asked}${why}.`;
  return text[0]!.toUpperCase() + text.slice(1);
}

const SIGNALS: Readonly<Record<string, readonly [name: string, unit: Unit]>> = {
  cpu: ["Processor time", "ratio"],
  memory: ["Memory", "ratio"],
  agentConnections: ["Connections of agents", "none"],
  ackP95Ms: ["Time to acknowledge (p95)", "milliseconds"],
};

/** What a signal was, what it is to be, and how many brokers that takes. */
export function signalText({ signal, value, target, missing, brokers }: ScalingProposal): string {
  // A newer broker may have more signals.
  const [name, unit] = SIGNALS[signal] ?? [signal, "none"];
  const silent = missing === 0 ? "" : `; ${plural(missing, "broker")} did not say`;
  if (value === undefined) return `${name}: not known${silent}`;
  const takes = brokers === undefined ? "" : `: ${plural(brokers, "broker")}`;
  return `${name} ${formatValue(value, unit)}, aimed at ${formatValue(target, unit)}${takes}${silent}`;
}
