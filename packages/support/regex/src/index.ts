/**
 * Matches RE2 expressions within limits on their size and running time.
 *
 * @packageDocumentation
 */
export {
  compileExpression,
  compileListExpression,
  type Expression,
  expressionLimits,
  findsExpression,
} from "./expression.ts";
