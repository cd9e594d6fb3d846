import type { Kind } from "@mon/store";
import type { SeriesEntry } from "../keys/series-entry.ts";
import type { KnownSeriesList } from "../series-lists/known-series-list.ts";

/** Successors that a set remembers, so that hosts of one program share their sets. */
const successorsMax = 64;

/**
 * The series that a host is known to have. Sets never change; one with more series is another one, and hosts that came
 * to have the same series in the same way share it.
 */
export class KnownSeries {
  static readonly none: KnownSeries = new KnownSeries(0, new Map());
  readonly #kinds: ReadonlyMap<string, Kind>;
  /** Those that came since, or have a smaller kind by now. Each successor copies them, so they are few: at most the root of all. */
  readonly #recent: ReadonlyMap<string, Kind>;
  readonly size: number;
  /** How many of them have a label `instance`. */
  readonly withInstance: number;
  readonly #covered = new WeakSet<KnownSeriesList>();
  readonly #successors = new Map<KnownSeriesList, WeakRef<KnownSeries>>();

  /** @param kinds - by id; kept, as is `recent`, which goes before it */
  constructor(
    withInstance: number,
    kinds: ReadonlyMap<string, Kind>,
    recent: ReadonlyMap<string, Kind> = new Map(),
  ) {
    this.withInstance = withInstance;
    this.#kinds = kinds;
    this.#recent = recent;
    let { size } = kinds;
    for (const id of recent.keys()) if (!kinds.has(id)) size++;
    this.size = size;
  }

  has(id: string): boolean {
    return this.#recent.has(id) || this.#kinds.has(id);
  }

  /** Whether all series of a list are known, with these kinds or smaller ones. O(1) for a list asked for before. */
  covers(seriesList: KnownSeriesList): boolean {
    if (this.#covered.has(seriesList)) return true;
    if (seriesList.entries.some((entry) => this.#isNew(entry))) return false;
    this.#covered.add(seriesList);
    return true;
  }

  /** The series of a list that are new, or come with a smaller kind (R4). */
  missing(seriesList: KnownSeriesList): SeriesEntry[] {
    return seriesList.entries.filter((entry) => this.#isNew(entry));
  }

  /** This set and the series of a list. O(√size) for each new one, amortised. */
  with(seriesList: KnownSeriesList): KnownSeries {
    const known = this.#successors.get(seriesList)?.deref();
    if (known !== undefined) return known;
    const recent = new Map(this.#recent);
    let { withInstance } = this;
    for (const { id, kind, hasInstance } of this.missing(seriesList)) {
      if (hasInstance && !this.has(id)) withInstance++;
      recent.set(id, kind);
    }
    const isFew = recent.size ** 2 <= this.#kinds.size;
    const successor = isFew
      ? new KnownSeries(withInstance, this.#kinds, recent)
      : new KnownSeries(withInstance, joined(this.#kinds, recent));
    if (this.#successors.size === successorsMax) this.#successors.clear();
    this.#successors.set(seriesList, new WeakRef(successor));
    return successor;
  }

  #isNew({ id, kind }: SeriesEntry): boolean {
    const known = this.#recent.get(id) ?? this.#kinds.get(id);
    return known === undefined || known > kind;
  }
}

function joined(kinds: ReadonlyMap<string, Kind>, recent: ReadonlyMap<string, Kind>): Map<string, Kind> {
  const all = new Map(kinds);
  for (const [id, kind] of recent) all.set(id, kind);
  return all;
}
