import { starterRules } from "@mon/alerts/internal";

/**
 * Preloaded into a broker: divides each `for`, interval, range, offset and duration literal of the starter rules by 30, so that five minutes
 * become ten seconds. Their series, functions and other thresholds are unchanged.
 */
const speedUp = 30;
const unitSeconds: Readonly<Record<string, number>> = { s: 1, m: 60, h: 3_600, d: 86_400 };
const duration = /(for: |interval: |offset |[<>]=? |\[)(\d+)([smhd])\b/g;
/** Rules are evaluated every second, and a range needs several samples even if a busy machine skips some. */
const rangeSecondsMin = 5;

function shorten(_match: string, prefix: string, count: string, unit: string): string {
  const seconds = Math.ceil((Number(count) * unitSeconds[unit]!) / speedUp);
  return `${prefix}${prefix === "[" ? Math.max(rangeSecondsMin, seconds) : seconds}s`;
}

for (const [name, text] of Object.entries(starterRules))
  Object.assign(starterRules, { [name]: text.replace(duration, shorten) });
