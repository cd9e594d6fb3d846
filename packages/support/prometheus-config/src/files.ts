import { existsSync, globSync, readFileSync } from "node:fs";
import { dirname, normalize } from "node:path";
import { InvalidInputError } from "@mon/base/internal";
import { ConfigSection, type FileReference, type Finding, textOf } from "@mon/config-file/internal";

/** Reads and parses a YAML file. @throws {RangeError} if it is unreadable or malformed */
export function parseConfigFile(file: string): ConfigSection {
  let text: string;
  try {
    text = textOf(readFileSync(file));
  } catch (cause) {
    throw new InvalidInputError((cause as Error).message, { cause });
  }
  // As in Prometheus, a relative path stays relative, because rules can match it in `__meta_filepath`.
  return ConfigSection.parse(text, { directory: dirname(normalize(file)) });
}

/** Returns the existing files that match a name or a glob pattern, sorted. */
export function matchingFiles(pattern: string): string[] {
  if (existsSync(pattern)) return [pattern];
  return /[*?[]/.test(pattern) ? globSync(pattern).sort() : [];
}

/** Returns a warning for the first reference to each file that does not exist. */
export function missingFileWarnings(references: readonly FileReference[]): Finding[] {
  return [...Map.groupBy(references, ({ file }) => file)]
    .filter(([file]) => matchingFiles(file).length === 0)
    .map(([file, [first]]) => ({ kind: "warning", field: first!.field, message: `no file matches ${file}` }));
}
