import { type Given, givenByText } from "./given.ts";
import type { ProblemList } from "./problem-list.ts";
import type { Schema } from "./schema.ts";
import { unknownVariable } from "./unknown-key.ts";

/** Environment variables, as `process.env` has them. */
export type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Returns the values that the environment sets. Variables without the schema's prefix are ignored. Values are trimmed, because
 * environment files often leave white space, and an empty variable counts as unset.
 */
export function givenByEnvironment<C>(
  schema: Schema<C>,
  environment: Environment,
  problems: ProblemList,
): Given[] {
  const given: Given[] = [];
  for (const [variable, value] of Object.entries(environment)) {
    const text = value?.trim() ?? "";
    if (text === "" || !variable.startsWith(schema.environmentPrefix)) continue;
    const entry = schema.entriesByVariable.get(variable);
    if (entry === undefined) {
      if (!schema.environmentIgnored(variable)) problems.add(unknownVariable(schema, variable));
      continue;
    }
    const one = givenByText(entry, text, { origin: "environment", source: variable }, problems);
    if (one !== undefined) given.push(one);
  }
  return given;
}
