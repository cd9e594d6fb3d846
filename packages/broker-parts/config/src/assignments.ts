import { isDeepStrictEqual } from "node:util";
import type { Schema } from "./schema.ts";
import { valueText } from "./value-text.ts";

/** What a program has to be given to be configured as another of the same schema. */
export interface Assignments {
  /** Values of `--set`. */
  readonly set: readonly string[];
  /** Secrets, as variables of the environment: others can read arguments. */
  readonly env: Readonly<Record<string, string>>;
}

/**
 * Writes a configuration as what to start a program with. Defaults are left out.
 *
 * @param isWanted - asked for each key, by its path; the others are the new program's own
 */
export function assignmentsOf<C>(
  schema: Schema<C>,
  config: C,
  isWanted: (path: string) => boolean,
): Assignments {
  const set: string[] = [];
  const env: Record<string, string> = {};
  for (const { path, key, variable } of schema.keys) {
    const value = path
      .split(".")
      .reduce<unknown>((group, name) => (group as Record<string, unknown>)[name], config);
    const { absence, type, options } = key;
    const isDefault = absence.kind === "default" && isDeepStrictEqual(value, absence.value);
    if (value === undefined || isDefault || !isWanted(path)) continue;
    const text = valueText(type, value);
    if (options.secret === true) env[variable] = text;
    else set.push(`${path}=${text}`);
  }
  return { set, env };
}
