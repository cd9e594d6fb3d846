/**
 * Grafana's variables for the step and the range of a chart. This module imports nothing, so that a browser can load it without the
 * engine. It is not part of the API.
 */

/** The durations from which the variables follow. */
export interface Intervals {
  readonly stepMs: number;
  readonly rangeMs: number;
  /** The time between two samples of a series, which Grafana calls the scrape interval. */
  readonly sampleIntervalMs: number;
}

/** Matches a variable, or a string or comment in which variables are not expanded. */
const token = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`|#.*|\$\{__(\w+)\}|\$__(\w+)/g;
const variable = /^(interval|rate_interval|range)(?:_(m?s))?$/;

/** Replaces `$__interval`, `$__rate_interval` and `$__range` by durations. With the suffix `_s` or `_ms`, they become numbers. */
export function expandIntervals(query: string, { stepMs, rangeMs, sampleIntervalMs }: Intervals): string {
  return expandDurations(query, {
    interval: Math.max(stepMs, sampleIntervalMs),
    rate_interval: Math.max(stepMs + sampleIntervalMs, 4 * sampleIntervalMs),
    range: rangeMs,
  });
}

/** Replaces only the given variables, which are named without `$__`. */
export function expandDurations(query: string, durationsMs: Readonly<Record<string, number>>): string {
  return replaceVariables(query, (text, name, unit) => {
    const durationMs = durationsMs[name];
    if (durationMs === undefined) return text;
    const seconds = Math.max(1, Math.ceil(durationMs / 1_000));
    if (unit !== undefined) return `${unit === "s" ? seconds : 1_000 * seconds}`;
    return seconds % 60 === 0 ? `${seconds / 60}m` : `${seconds}s`;
  });
}

/** Whether a query has a variable, outside of its strings and comments. */
export function hasVariable(query: string, name: "interval" | "rate_interval" | "range"): boolean {
  return expandDurations(query, { [name]: 0 }) !== query;
}

/** Replaces each variable by a placeholder of the same length, so that a syntax check reports the original positions. */
export function maskIntervals(query: string): string {
  // A number is padded on the left, because a unit may follow it.
  return replaceVariables(query, ({ length }, _, unit) =>
    unit === undefined ? "1m".padEnd(length) : "60".padStart(length),
  );
}

function replaceVariables(
  query: string,
  replacement: (text: string, name: string, unit: string | undefined) => string,
): string {
  return query.replace(token, (text, braced?: string, plain?: string) => {
    const [, name, unit] = variable.exec(braced ?? plain ?? "") ?? [];
    return name === undefined ? text : replacement(text, name, unit);
  });
}
