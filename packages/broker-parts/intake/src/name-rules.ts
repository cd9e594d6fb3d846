import { partLabel } from "@mon/store/internal";
import { asciiText, isLabelName, isMetricName, isOpenTelemetryName, isUtf8 } from "./characters.ts";
import type { IntakeRules } from "./rules.ts";

/** What the rules do with a name. Its length is checked separately. */
export type NameAction = "keep" | "translate" | "reject";

type NameRules = Pick<IntakeRules, "names" | "utf8Names" | "histogramParts">;

/** In matchers these labels stand for the metric and the host, so a stored label of that name could not be selected. */
const reservedLabels = ["__name__", "__host__"];

/** Whether the rules accept every name that is UTF-8. */
export function acceptsUtf8({ names, utf8Names }: NameRules): boolean {
  return names === "keep" || (names === "translate" && utf8Names === true);
}

/** Decides whether the metric name in `bytes[start, end)` is kept, translated or rejected. */
export function metricNameAction(
  bytes: Uint8Array,
  start: number,
  end: number,
  rules: NameRules,
): NameAction {
  return isMetricName(bytes, start, end) ? "keep" : otherNameAction(bytes, start, end, rules);
}

/** Decides whether the label name in `bytes[start, end)` is kept, translated or rejected. */
export function labelNameAction(bytes: Uint8Array, start: number, end: number, rules: NameRules): NameAction {
  if (isLabelName(bytes, start, end)) return "keep";
  if (isPartLabel(bytes, start, end)) return rules.histogramParts === true ? "keep" : "reject";
  const action = otherNameAction(bytes, start, end, rules);
  const isReserved = end - start === 8 && reservedLabels.includes(asciiText(bytes, start, end));
  return action === "keep" && isReserved ? "translate" : action;
}

/** Whether the label name in `bytes[start, end)` is the one that is reserved for the parts of native histograms. */
export function isPartLabel(bytes: Uint8Array, start: number, end: number): boolean {
  if (end - start !== partLabel.length) return false;
  for (let i = 0; i < partLabel.length; i++) if (bytes[start + i] !== partLabel.charCodeAt(i)) return false;
  return true;
}

/** Decides on a name that Prometheus's classic syntax does not allow. */
function otherNameAction(bytes: Uint8Array, start: number, end: number, rules: NameRules): NameAction {
  if (rules.names === "translate" && isOpenTelemetryName(bytes, start, end)) return "translate";
  return acceptsUtf8(rules) && start < end && isUtf8(bytes, start, end) ? "keep" : "reject";
}
