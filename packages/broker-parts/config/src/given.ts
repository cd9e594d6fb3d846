import type { Origin } from "@mon/config-file/internal";
import type { ProblemList } from "./problem-list.ts";
import type { SchemaEntry } from "./schema.ts";
import { plainValue, readYaml, writtenAt } from "./yaml-document.ts";

/** One layer's value for one key, not yet validated. */
export interface Given {
  readonly entry: SchemaEntry;
  readonly raw: unknown;
  readonly origin: Origin;
  /** Where the value at a path inside of `raw` was given; the empty path is `raw` itself. */
  sourceAt(path: readonly PropertyKey[]): string;
  /** The text of the number or boolean at a path inside of `raw`, as it was written; undefined for anything else. */
  writtenAt?(path: readonly PropertyKey[]): string | undefined;
}

/** The origin of a value that was given as a string, outside the file. */
export interface TextPlace {
  readonly origin: Origin;
  readonly source: string;
}

/**
 * Parses a key's value from a flag or the environment. If it is invalid YAML, this adds to `problems` and returns undefined.
 */
export function givenByText(
  entry: SchemaEntry,
  text: string,
  { origin, source }: TextPlace,
  problems: ProblemList,
): Given | undefined {
  const { path, key } = entry.schemaKey;
  const given = { entry, origin, sourceAt: () => source };
  if (entry.secretFile) return { ...given, raw: text };
  if (!key.type.structured) return { ...given, raw: key.type.fromText(text) };
  const { root, faults } = readYaml(text);
  for (const fault of faults) {
    problems.add(
      { path: path + fault.path, value: fault.value, expected: fault.expected, origin, source },
      path,
    );
  }
  if (faults.length > 0) return undefined;
  if (root === undefined) return { ...given, raw: text };
  return { ...given, raw: plainValue(root), writtenAt: (at) => writtenAt(root, at) };
}
