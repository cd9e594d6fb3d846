import { durationUnits } from "@mon/base";

/** Formats a positive duration as Prometheus does: 90,000 is "1m30s". */
export function formatDuration(ms: number): string {
  let rest = ms;
  let text = "";
  for (const [name, unitMs] of durationUnits) {
    if (rest >= unitMs) text += `${Math.floor(rest / unitMs)}${name}`;
    rest %= unitMs;
  }
  return text;
}
