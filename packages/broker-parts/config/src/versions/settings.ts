import { ConfigError, redacted } from "@mon/config-file/internal";
import { valueAt } from "../changes.ts";
import { clusterPlace } from "../cluster-layer.ts";
import { type ConfigFile, givenByFile } from "../file-layer.ts";
import { givenByText } from "../given.ts";
import type { LoadedConfig } from "../load.ts";
import { ProblemList } from "../problem-list.ts";
import type { Schema } from "../schema.ts";
import { unknownPath } from "../unknown-key.ts";
import { checked } from "../validation.ts";
import { valueText } from "../value-text.ts";
import type { Settings } from "./version.ts";

/** The value of a key as text, for versions and responses. A secret is redacted, except for the part that its type allows to be shown. */
export function shownValueOf<C>({ schema, settings, config }: LoadedConfig<C>, key: string): string {
  const { value } = settings.get(key)!;
  const { type } = schema.entriesByPath.get(key)!.schemaKey.key;
  if (value !== redacted) return valueText(type, value);
  return type.shown?.(valueText(type, valueAt(config, key))) ?? redacted;
}

/** @throws {ConfigError} with a suggestion, when the schema has no such key */
export function assertKey<C>(schema: Schema<C>, key: string): void {
  if (!schema.entriesByPath.has(key)) throw new ConfigError([unknownPath(schema, key, clusterPlace)]);
}

/** Returns the canonical form of a known key's value, such as `14d` for `336h`. @throws {ConfigError} for an invalid value */
export function shortestForm<C>(schema: Schema<C>, key: string, text: string): string {
  const problems = new ProblemList();
  const entry = schema.entriesByPath.get(key)!;
  const given = givenByText(entry, text, clusterPlace, problems);
  const value = given && checked(given, problems)?.value;
  problems.throwIfAny();
  return valueText(entry.schemaKey.key.type, value);
}

/**
 * Reads the settings of a configuration file.
 *
 * @param isWanted - returns whether to read a key; the others are only listed in `otherKeys`, and are not validated
 * @throws {ConfigError} with every problem
 */
export function settingsOfFile<C>(
  schema: Schema<C>,
  file: ConfigFile,
  isWanted: (key: string) => boolean,
): { readonly settings: Settings; readonly otherKeys: readonly string[] } {
  const problems = new ProblemList();
  const settings: Record<string, string> = {};
  const otherKeys: string[] = [];
  for (const given of givenByFile(schema, file, problems)) {
    const { path, key } = given.entry.schemaKey;
    if (isWanted(path)) settings[path] = valueText(key.type, checked(given, problems)?.value);
    else otherKeys.push(path);
  }
  problems.throwIfAny();
  return { settings, otherKeys };
}
