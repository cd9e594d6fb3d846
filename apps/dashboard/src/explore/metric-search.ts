/** The metrics that the broker writes itself. */
const INTERNAL = /^(?:mon_|ALERTS)/;

/**
 * Returns the metrics whose name or help contains every word of `text`, in any case. The best matches of the name come first, and
 * among equal matches the broker's own metrics come last.
 */
export function searchMetrics<Metric extends { readonly name: string; readonly help: string }>(
  metrics: readonly Metric[],
  text: string,
): Metric[] {
  const words = text.toLowerCase().split(/\s+/).filter(Boolean);
  const hasAll = (within: string): boolean => words.every((word) => within.toLowerCase().includes(word));
  const rank = ({ name }: Metric): number =>
    !hasAll(name) ? 2 : name.toLowerCase().startsWith(words[0] ?? "") ? 0 : 1;
  const origin = ({ name }: Metric): number => Number(INTERNAL.test(name));
  return metrics
    .filter(({ name, help }) => hasAll(`${name} ${help}`))
    .sort((a, b) => rank(a) - rank(b) || origin(a) - origin(b) || (a.name < b.name ? -1 : 1));
}
