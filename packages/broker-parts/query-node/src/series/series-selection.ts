import { nextQueryTurn } from "@mon/base/node";
import { PromqlError } from "@mon/promql";
import { hostMatchers, parseSelector } from "@mon/promql/internal";
import { compileMatchers, type HostSeries, type Matcher, type Series, type SeriesSelector } from "@mon/store";
import type { SeriesLister } from "@mon/store/internal";
import { ApiError } from "../api-error.ts";

/** The number of series listed before yielding to the event loop. */
const seriesPerTurn = 20_000;

/**
 * Parses the values of `match[]`.
 *
 * @throws {ApiError} for a value that is not a selector
 */
export function parseSelectors(texts: readonly string[]): (readonly Matcher[])[] {
  return texts.map((text) => {
    try {
      return parseSelector(text);
    } catch (cause) {
      if (!(cause instanceof PromqlError)) throw cause;
      throw new ApiError("bad_data", `invalid selector: ${cause.message}`, { cause });
    }
  });
}

/** One request to a store for a part of a selection. */
export interface SelectionBranch {
  readonly matchers: readonly Matcher[];
  /** Whether an earlier branch has selected a series too. It is undefined for the first branch. */
  readonly isRepeat: ((hostId: string, series: Series) => boolean) | undefined;
}

/** The stored series that match any of some PromQL selectors, each once. */
export class SeriesSelection {
  readonly branches: readonly SelectionBranch[];
  readonly #selectors: readonly (readonly Matcher[])[];

  /**
   * @param selectors - none selects all series
   * @throws {StoreError} STORE_MATCHER_INVALID
   */
  constructor(selectors: readonly (readonly Matcher[])[]) {
    this.#selectors = selectors.length === 0 ? [[]] : selectors;
    const all = this.#selectors.flatMap(hostMatchers);
    const compiled = all.map((matchers) => compileMatchers(matchers));
    this.branches = all.map((matchers, index) => {
      const earlier = compiled.slice(0, index);
      const isRepeat = (hostId: string, series: Series): boolean =>
        earlier.some((other) => other.matchesHost(hostId) && other.matchesSeries(series));
      return { matchers, isRepeat: index === 0 ? undefined : isRepeat };
    });
  }

  /** Returns those of the series that also meet further conditions. */
  and(matchers: readonly Matcher[]): SeriesSelection {
    return new SeriesSelection(this.#selectors.map((selector) => [...selector, ...matchers]));
  }

  /** Lists the series from the index. A host may come once for each branch. */
  async *list(view: SeriesLister, scope: Omit<SeriesSelector, "matchers">): AsyncGenerator<HostSeries> {
    let listed = 0;
    for (const { matchers, isRepeat } of this.branches) {
      for await (const host of view.series({ ...scope, matchers })) {
        const { hostId } = host;
        const series = isRepeat ? host.series.filter((one) => !isRepeat(hostId, one)) : host.series;
        if (series.length > 0) yield { hostId, series };
        listed += host.series.length;
        if (listed < seriesPerTurn) continue;
        listed = 0;
        await nextQueryTurn(scope.signal);
        scope.signal?.throwIfAborted();
      }
    }
  }
}
