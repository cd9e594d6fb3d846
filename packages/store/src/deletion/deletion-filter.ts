import { type Fragment, fragmentFromSamples } from "../fragment/fragment.ts";
import { type CompiledMatchers, compileMatchers } from "../matcher/matcher.ts";
import { decodeSamples } from "../sample/decode-samples.ts";
import type { Series } from "../sample/sample.ts";
import type { TimeRange } from "../sample/time-range.ts";
import type { Deletion, SeriesLister } from "../store.ts";

/** Decides which samples a deletion removes. */
export class DeletionFilter {
  readonly range: TimeRange;
  readonly #selectors: readonly CompiledMatchers[];
  readonly #removedHostIds: ReadonlySet<string>;

  /** @throws {StoreError} STORE_MATCHER_INVALID */
  constructor({ selectors, range, removedHostIds }: Deletion) {
    this.range = range;
    this.#selectors = selectors.map(compileMatchers);
    this.#removedHostIds = new Set(removedHostIds);
  }

  matches(hostId: string, series: Pick<Series, "name" | "labels">): boolean {
    return this.#selectors.some((selector) => selector.matchesHost(hostId) && selector.matchesSeries(series));
  }

  covers(timestampMs: number): boolean {
    return timestampMs >= this.range.startMs && timestampMs <= this.range.endMs;
  }

  /** Whether a host that is left without series is removed. */
  removesHost(hostId: string, metadata: Readonly<Record<string, string>>): boolean {
    return Object.keys(metadata).length === 0 || this.#removedHostIds.has(hostId);
  }

  /**
   * Returns what is left of a fragment: the same object if nothing of it is deleted, and undefined if all of it is.
   *
   * @throws {StoreError} STORE_FRAGMENT_INVALID
   */
  restOf(fragment: Fragment): Fragment | undefined {
    if (!this.covers(fragment.timestampMs)) return fragment;
    return withoutSeries(fragment, (sample) => this.matches(fragment.hostId, sample));
  }
}

/** Removes samples from a fragment. It returns the same object if none is removed, and undefined if all are. */
export function withoutSeries(
  fragment: Fragment,
  isRemoved: (series: Series) => boolean,
): Fragment | undefined {
  const { hostId, timestampMs, bytes } = fragment;
  const samples = decodeSamples(bytes);
  const kept = samples.filter((sample) => !isRemoved(sample));
  if (kept.length === samples.length) return fragment;
  return kept.length === 0 ? undefined : fragmentFromSamples(hostId, timestampMs, kept);
}

/** Lists, in order, the hosts that a deletion may change. */
export async function hostsOfDeletion(
  store: SeriesLister,
  { selectors, removedHostIds }: Deletion,
): Promise<string[]> {
  const hostIds = new Set(removedHostIds);
  for (const matchers of selectors)
    for await (const { hostId } of store.series({ matchers })) hostIds.add(hostId);
  return [...hostIds].sort();
}
