import { isDeepStrictEqual } from "node:util";
import type { Schema } from "./schema.ts";
import { valueText } from "./value-text.ts";

/** The arguments and variables that start another program with the same configuration. */
export interface Assignments {
  /** Values of `--set`. */
  readonly set: readonly string[];
  /** Secrets, as environment variables, because other users can read a process's arguments. */
  readonly env: Readonly<Record<string, string>>;
}

/**
 * Converts a configuration to `--set` values and environment variables. Defaults are left out.
 *
 * @param isWanted - returns whether to include the key with this path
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
