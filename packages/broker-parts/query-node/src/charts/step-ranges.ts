/** Handles the ranges that follow the step of a chart, as in `increase(x[$__interval])`. */

import { type Expression, parse } from "@mon/promql";
import type { Call } from "@mon/promql/internal";
import { expandDurations, hasVariable, type Intervals, maskIntervals } from "@mon/promql/internal";

/** Functions whose result grows with the length of their range. */
const accumulates = /^(?:increase|delta|changes|resets|(?:sum|count)_over_time)$/;
const needsTwoSamples = /^(?:increase|i?delta|i?rate|deriv|predict_linear|changes|resets)$/;
/** A range of this many sample intervals has two samples even if they are irregular. */
const samplesMin = 3;

/** Whether a query gives values per step, which would change if it were evaluated with shorter steps. */
export function isPerStep(template: string): boolean {
  return (
    hasVariable(template, "interval") ||
    rangeCallsOf(template).some(
      ({ name, start, end }) =>
        accumulates.test(name) && hasVariable(template.slice(start, end), "rate_interval"),
    )
  );
}

/** Lengthens each `$__interval` that is too short for the two samples that its function needs. An increase is scaled back to it. */
export function withTwoSamples(template: string, { stepMs, sampleIntervalMs }: Intervals): string {
  const wholeSeconds = (ms: number): number => Math.ceil(ms / 1_000) * 1_000;
  const intervalMs = wholeSeconds(Math.max(stepMs, sampleIntervalMs));
  const neededMs = wholeSeconds(samplesMin * sampleIntervalMs);
  if (intervalMs >= neededMs || !hasVariable(template, "interval")) return template;
  return rangeCallsOf(template).reduceRight((text, { name, start, end }) => {
    const call = text.slice(start, end);
    if (!needsTwoSamples.test(name) || !hasVariable(call, "interval")) return text;
    // With the last sample of the previous step, each event is counted once.
    const countsEvents = name === "changes" || name === "resets";
    const longer = expandDurations(call, {
      interval: countsEvents ? intervalMs + sampleIntervalMs : neededMs,
    });
    const scaled =
      accumulates.test(name) && !countsEvents
        ? `(${longer} * ${intervalMs / 1_000} / ${neededMs / 1_000})`
        : longer;
    return text.slice(0, start) + scaled + text.slice(end);
  }, template);
}

/** Returns the calls of functions on range selectors, in the order of the text. */
function rangeCallsOf(template: string): Call[] {
  const visit = (node: Expression): Call[] => {
    if (node.kind === "binary") return [...visit(node.left), ...visit(node.right)];
    if (node.kind !== "call") return "body" in node ? visit(node.body) : [];
    return node.arguments[0]?.kind === "matrixSelector" ? [node] : node.arguments.flatMap(visit);
  };
  // Only positions are read, so any durations will do.
  return visit(parse(maskIntervals(template), { stepMs: 60_000, rangeMs: 3_600_000 }));
}
