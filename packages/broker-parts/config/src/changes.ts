import { isDeepStrictEqual } from "node:util";
import type { LoadedConfig } from "./load.ts";

/** The paths of the changed keys, in the order of the schema. */
export interface Changes {
  /** Keys that the running program can apply. */
  readonly live: readonly string[];
  /** Those that take effect at the next start only. */
  readonly restart: readonly string[];
}

/** The keys whose values differ between two configurations of one schema, wherever the values came from. */
export function changesBetween<C>(before: LoadedConfig<C>, after: LoadedConfig<C>): Changes {
  const live: string[] = [];
  const restart: string[] = [];
  for (const { path, key } of after.schema.keys) {
    if (isDeepStrictEqual(valueAt(before.config, path), valueAt(after.config, path))) continue;
    (key.options.restart ? restart : live).push(path);
  }
  return { live, restart };
}

/** Returns the value of a key in a configuration. Secrets are not redacted. */
export function valueAt(config: unknown, path: string): unknown {
  return path.split(".").reduce((group, name) => (group as Record<string, unknown>)[name], config);
}
