import {
  areEqualHistograms,
  asGauge,
  combined,
  divided,
  hintBit,
  hintsConflict,
  multiplied,
} from "../histogram/arithmetic.ts";
import type { Histogram } from "../histogram/histogram.ts";
import { trimmed } from "../histogram/trim.ts";
import type { Binary } from "../syntax/expression.ts";
import { operatorText } from "../syntax/expression-kind.ts";
import type { HistogramNotes } from "./histogram-notes.ts";
import { valueOperator } from "./operators.ts";
import type { Value } from "./series.ts";

/** Like {@link valueOperator}, but for floats and native histograms. Operands that the operator does not accept give an annotation. */
export function mixedOperator(
  binary: Binary,
  notes: HistogramNotes,
): (left: Value, right: Value) => Value | undefined {
  const operator = operatorText(binary);
  const ofFloats = binary.trims ? undefined : valueOperator(binary);
  return (left, right) => {
    if (typeof left === "number") {
      if (typeof right === "number" && ofFloats !== undefined) return ofFloats(left, right);
      if (typeof right !== "number" && operator === "*") return multiplied(right, left);
    } else if (typeof right === "number") {
      if (operator === "*") return multiplied(left, right);
      if (operator === "/") return divided(left, right);
      if (binary.trims) return trimmed(left, { limit: right, keepsBelow: operator === "</" });
    } else return ofHistograms(binary, left, right, notes);
    return notes.incompatibleTypes(left, operator, right);
  };
}

function ofHistograms(
  binary: Binary,
  left: Histogram,
  right: Histogram,
  notes: HistogramNotes,
): Value | undefined {
  const operator = operatorText(binary);
  if (operator === "==" || operator === "!=") {
    const holds = areEqualHistograms(left, right) === (operator === "==");
    if (binary.returnsBool) return Number(holds);
    return holds ? left : undefined;
  }
  if (operator !== "+" && operator !== "-") return notes.incompatibleTypes(left, operator, right);
  const operation = operator === "+" ? "addition" : "subtraction";
  const result = combined(left, right, operator === "+" ? 1 : -1, () => notes.droppedBounds(operation));
  if (result === undefined) return notes.incompatibleLayouts(operator);
  if (hintsConflict(hintBit(left) | hintBit(right))) return notes.conflictingResets(operation);
  return operator === "+" ? result : asGauge(result);
}
