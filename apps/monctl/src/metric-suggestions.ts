import { ConnectError } from "@connectrpc/connect";
import { closestNames } from "@mon/base/internal";
import { MatchType, type Metric } from "@mon/proto";
import type { Context } from "./context.ts";
import { MonctlError } from "./errors.ts";
import { ofHistograms, type SeriesChoice } from "./matchers.ts";
import { parseSelector } from "./selector.ts";
import { printable } from "./text.ts";
import type { View } from "./view.ts";

const suggestionsMax = 3;
/** Minimum length of a name for a substring search. A shorter one would match too many metrics. */
const partLengthMin = 3;

/** Returns the names of the metrics that selectors ask for. */
export function selectedMetrics(selectors: readonly (string | undefined)[]): string[] {
  return selectors.flatMap((text) => {
    try {
      const { name, matchers } = parseSelector(text ?? "{}");
      const named = matchers.filter(({ label, operator }) => label === "__name__" && operator === "=");
      return [name, ...named.map(({ value }) => value)].filter((one) => one !== "");
    } catch (error) {
      // The broker accepts some forms that this parser does not, such as comments.
      if (error instanceof MonctlError) return [];
      throw error;
    }
  });
}

/** Returns a "did you mean" note for each unknown metric that has similar names. Callers use it to explain an empty result. */
export async function metricSuggestions(context: Context, names: readonly string[]): Promise<string[]> {
  return names.length === 0 ? [] : similarNotes(names, await knownMetrics(context));
}

function similarNotes(names: readonly string[], metrics: readonly Metric[]): string[] {
  const known = metrics.map(({ name }) => name);
  return [...new Set(names)].flatMap((name) => {
    const similar = known.includes(name) ? [] : similarNames(name, known);
    return similar.length === 0
      ? []
      : [printable(`did you mean ${similar.join(" or ")} instead of ${name}?`)];
  });
}

/** Returns the names of the native histograms that a selector chooses, which the calls for plain selectors leave out. */
export async function chosenHistograms(
  context: Context,
  choice: SeriesChoice,
  hosts: string[],
): Promise<string[]> {
  const named = choice.name === "" ? [] : [{ label: "__name__", type: MatchType.EQUAL, value: choice.name }];
  const metrics = await knownMetrics(context, {
    hosts,
    matchers: [...named, ...choice.matchers, ofHistograms],
  });
  return metrics.filter(({ hasNativeHistograms }) => hasNativeHistograms).map(({ name }) => name);
}

/** Adds suggestions to the notes of a view that lists nothing. */
export async function withSuggestions(context: Context, names: readonly string[], view: View): Promise<View> {
  if (view.ids.length > 0) return view;
  return { ...view, notes: [...view.notes, ...(await metricSuggestions(context, names))] };
}

async function knownMetrics(
  context: Context,
  request: Partial<Pick<SeriesChoice, "matchers"> & { hosts: string[] }> = {},
): Promise<Metric[]> {
  const broker = await context.broker();
  try {
    return (await broker.query.listMetrics(request, broker.call)).metrics;
  } catch (error) {
    // The command itself has succeeded, and must not fail because of a hint.
    if (error instanceof ConnectError) return [];
    throw error;
  }
}

/** Finds names within a small edit distance, or else the shortest that contain this one: `http_requests_total` for `requests`. */
function similarNames(name: string, known: readonly string[]): string[] {
  const closest = closestNames(name, known, suggestionsMax);
  if (closest.length > 0 || name.length < partLengthMin) return closest;
  return known
    .filter((other) => other.toLowerCase().includes(name.toLowerCase()))
    .sort((a, b) => a.length - b.length)
    .slice(0, suggestionsMax);
}
