import { compileExpression, compileListExpression, type Expression } from "@mon/regex/internal";

/** A shorter expression is cheap to compile, and has no list that is worth extracting. */
const longLengthMin = 256;
const cachedMax = { expressions: 64, characters: 4_194_304 } as const;

/** Long expressions with their text, the least recently used one first. */
const cached = new Map<string, { readonly text: string; readonly expression: Expression }>();
let characters = 0;

/**
 * Compiles the expression of a matcher. Long ones are cached, because one query compiles its matchers many times, and all panels of a
 * dashboard have the same lists.
 */
export function cachedExpression(value: string, instructionsMax: number): Expression {
  if (value.length < longLengthMin) return compileExpression(value, instructionsMax);
  let entry = cached.get(value);
  if (entry === undefined || entry.expression.size > instructionsMax) {
    // The value may be a slice of a large request, which the cache must not keep alive.
    const text = structuredClone(value);
    entry = { text, expression: compileListExpression(text, instructionsMax) };
  }
  if (!cached.delete(entry.text)) characters += value.length;
  cached.set(entry.text, entry);
  for (const oldest of cached.keys()) {
    if (cached.size <= cachedMax.expressions && characters <= cachedMax.characters) break;
    cached.delete(oldest);
    characters -= oldest.length;
  }
  return entry.expression;
}
