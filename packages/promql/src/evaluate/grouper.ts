import { Labels } from "../labels.ts";
import type { Grouping, Matching } from "../syntax/expression.ts";

/** Assigns series to the groups of an aggregation or of a vector match. */
export interface Grouper {
  /** Returns a string that is equal for the series of one group, and only for those. */
  keyOf(labels: Labels): string;
  /** Returns the labels that the series of a group have in common. */
  labelsOf(labels: Labels): Labels;
}

const oneGroup: Grouper = { keyOf: () => "", labelsOf: () => Labels.empty };
const allButName: Grouper = { keyOf: ({ nameless }) => nameless.key, labelsOf: ({ nameless }) => nameless };

/** Groups by the clause `by` or `without`. */
export function aggregationGrouper(grouping: Grouping | undefined): Grouper {
  if (grouping === undefined) return oneGroup;
  return grouping.without ? without(grouping.labels) : only(grouping.labels);
}

/** Groups by the clause `on` or `ignoring`. */
export function matchGrouper(matching: Matching | undefined): Grouper {
  if (matching === undefined) return allButName;
  return matching.on ? only(matching.labels) : without(matching.labels);
}

/** The key has only the values, so that a series needs neither a label set of its own nor a long string. */
function only(listed: readonly string[]): Grouper {
  const names = new Set(listed);
  const labelsOf = (labels: Labels): Labels => labels.only(names);
  if (listed.length === 1) return { keyOf: (labels) => labels.get(listed[0]!), labelsOf };
  const values = listed.map(() => "");
  let key: string | undefined;
  return {
    keyOf(labels) {
      // Consecutive series are usually in the same group.
      for (let i = 0; i < listed.length; i++) {
        const value = labels.get(listed[i]!);
        if (value === values[i]) continue;
        values[i] = value;
        key = undefined;
      }
      key ??= values.reduce((text, value) => `${text}${value.length}:${value}`, "");
      return key;
    },
    labelsOf,
  };
}

function without(listed: readonly string[]): Grouper {
  const names = new Set(["__name__", ...listed]);
  let last = Labels.empty;
  return {
    keyOf(labels) {
      const kept = labels.without(names);
      // Comparing labels is cheaper than building their key.
      if (Labels.compare(kept, last) !== 0) last = kept;
      return last.key;
    },
    labelsOf: (labels) => labels.without(names),
  };
}
