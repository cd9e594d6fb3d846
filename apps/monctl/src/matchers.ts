import { MatchType } from "@mon/proto";
import { partLabel } from "@mon/store/internal";
import { type MatchOperator, parseSelector } from "./selector.ts";

/** The fields of a request that select series. */
export interface SeriesChoice {
  /** The metric name; empty to match any. */
  name: string;
  matchers: { label: string; type: MatchType; value: string }[];
}

/** Narrows a list of metrics to native histograms. Without it, a cluster lists all the chosen series. */
export const ofHistograms: SeriesChoice["matchers"][number] = {
  label: partLabel,
  type: MatchType.NOT_EQUAL,
  value: "",
};

const types: Readonly<Record<MatchOperator, MatchType>> = {
  "=": MatchType.EQUAL,
  "!=": MatchType.NOT_EQUAL,
  "=~": MatchType.REGEXP,
  "!~": MatchType.NOT_REGEXP,
};

/**
 * Parses a selector into the fields of a request. An undefined selector matches every series.
 *
 * @throws {MonctlError} MONCTL_USAGE if the selector is invalid
 */
export function matchersFromSelector(text: string | undefined): SeriesChoice {
  if (text === undefined) return { name: "", matchers: [] };
  const { name, matchers } = parseSelector(text);
  return {
    name,
    matchers: matchers.map(({ label, operator, value }) => ({ label, type: types[operator], value })),
  };
}
