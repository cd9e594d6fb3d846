import { type ScalingReason, scalingReasonText } from "@mon/hostmgr/internal";
import { printable } from "./text.ts";

/** Explains the reasons for a scaling decision. Unknown reasons, which a newer broker may send, are printed verbatim. */
export function whyOf(reasons: readonly string[]): string {
  return reasons.map((reason) => scalingReasonText[reason as ScalingReason] ?? printable(reason)).join("; ");
}
