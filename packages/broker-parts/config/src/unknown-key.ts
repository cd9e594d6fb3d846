import type { ConfigProblem } from "@mon/config-file/internal";
import { shownName } from "@mon/config-file/internal";
import type { TextPlace } from "./given.ts";
import { isEntry, type Schema, type SchemaGroup } from "./schema.ts";
import { suggestions } from "./suggestion.ts";

/** The problem of a path that is not in the schema. Its value is not shown: it may be a mistyped secret. */
export function unknownPath<C>(schema: Schema<C>, path: string, place: TextPlace): ConfigProblem {
  const paths = [...schema.entriesByPath.keys(), ...groupPaths(schema.root)];
  return { path: shownName(path), ...unknown(suggestions(path, paths)), ...place };
}

/** The problem of an environment variable that is not in the schema. */
export function unknownVariable<C>(schema: Schema<C>, variable: string): ConfigProblem {
  const prefix = schema.environmentPrefix;
  const rests = Array.from(schema.entriesByVariable.keys(), (name) => name.slice(prefix.length));
  const near = suggestions(variable.slice(prefix.length), rests).map((rest) => prefix + rest);
  const name = shownName(variable);
  return { path: name, ...unknown(near), origin: "environment", source: name };
}

function unknown(near: readonly string[]): { value: string; expected: string; hint?: string } {
  const problem = { value: "an unknown key", expected: "a known key" };
  return near.length === 0 ? problem : { ...problem, hint: `did you mean ${near.join(" or ")}?` };
}

function groupPaths(group: SchemaGroup): string[] {
  return [...group.children.values()].flatMap((child) =>
    isEntry(child) ? [] : [child.path, ...groupPaths(child)],
  );
}
