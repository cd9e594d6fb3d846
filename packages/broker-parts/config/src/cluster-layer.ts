import { type Given, givenByText, type TextPlace } from "./given.ts";
import type { ProblemList } from "./problem-list.ts";
import type { Schema } from "./schema.ts";
import { unknownPath } from "./unknown-key.ts";

/** The origin of values that come from a cluster's configuration version. */
export const clusterPlace: TextPlace = { origin: "cluster", source: "cluster" };

/** Returns the values that a cluster's configuration version sets. */
export function givenByCluster<C>(
  schema: Schema<C>,
  settings: Readonly<Record<string, string>>,
  problems: ProblemList,
): Given[] {
  return Object.entries(settings).flatMap(([path, text]) => {
    const entry = schema.entriesByPath.get(path);
    if (entry === undefined) problems.add(unknownPath(schema, path, clusterPlace));
    return (entry && givenByText(entry, text, clusterPlace, problems)) ?? [];
  });
}
