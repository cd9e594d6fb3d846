import { withoutPartLabel } from "./histogram-part.ts";
import { noInstance, type Series } from "./sample.ts";

/** Returns a stored series with the labels that PromQL shows, so that a message names it by a selector that matches. */
export function shownSeries<T extends Pick<Series, "name" | "labels">>(series: T): T {
  const { labels } = withoutPartLabel(series);
  return {
    ...series,
    labels: labels.filter(({ name, value }) => name !== "instance" || value !== noInstance),
  };
}
