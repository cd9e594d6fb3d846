/** By how many the unsorted ids may outnumber the sorted ones before those that were removed are dropped. */
const pendingSlack = 1_024;
/** Up to this many ids with a prefix are sorted on their own. */
const prefixedMax = 1_024;
/** Looking through the unsorted ids is cheap until they are this share of the sorted ones. */
const pendingShareMax = 1 / 4;

/** Keeps the ids of a set sorted by code unit, and applies changes lazily. */
export class OrderedIds {
  readonly #isKnown: (id: string) => boolean;
  /** The sorted ids, without those in `#added`. */
  #ordered: readonly string[] = [];
  #added: string[] = [];
  /** Whether `#ordered` or `#added` may contain ids that have left the set. */
  #hasDropped = false;

  /** @param isKnown - whether the set has an id now */
  constructor(isKnown: (id: string) => boolean) {
    this.#isKnown = isKnown;
  }

  /** Records that an id was added to the set. */
  add(id: string): void {
    this.#added.push(id);
  }

  /** Records that ids were removed from the set. */
  drop(): void {
    // Ids that come and go would accumulate for as long as nothing asks for the list.
    if (this.#hasDropped && this.#added.length > this.#ordered.length + pendingSlack) this.all();
    this.#hasDropped = true;
  }

  /** Returns the sorted ids. The array is immutable, and is rebuilt in O(ids) after a change. */
  all(): readonly string[] {
    if (this.#hasDropped) {
      const added = new Set(this.#added.filter(this.#isKnown));
      this.#added = [...added];
      this.#ordered = this.#ordered.filter((id) => this.#isKnown(id) && !added.has(id));
      this.#hasDropped = false;
    }
    if (this.#added.length > 0) {
      this.#ordered = merged(this.#ordered, this.#added.sort());
      this.#added = [];
    }
    return this.#ordered;
  }

  /** Returns sorted ids that include all those with a prefix. If few have it, the whole list is not rebuilt. */
  including(prefix: string): readonly string[] {
    const ordered = this.#ordered;
    const first = firstFrom(ordered, prefix);
    const hasPrefix = (id: string): boolean => id.startsWith(prefix);
    const areMany = first + prefixedMax < ordered.length && hasPrefix(ordered[first + prefixedMax]!);
    if (areMany || ordered.length <= prefixedMax || this.#added.length > pendingShareMax * ordered.length)
      return this.all();
    const ids = new Set([
      ...ordered.slice(first, first + prefixedMax).filter(hasPrefix),
      ...this.#added.filter(hasPrefix),
    ]);
    return [...ids].filter(this.#isKnown).sort();
  }
}

/** Merges two sorted lists. */
export function merged(a: readonly string[], b: readonly string[]): readonly string[] {
  if (a.length === 0) return b;
  const all: string[] = [];
  let i = 0;
  for (const id of b) {
    while (i < a.length && a[i]! < id) all.push(a[i++]!);
    all.push(id);
  }
  while (i < a.length) all.push(a[i++]!);
  return all;
}

/** Returns the index of the first id that is not less than `id`, by binary search. */
export function firstFrom(ids: readonly string[], id: string): number {
  let low = 0;
  let high = ids.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (ids[middle]! < id) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Whether a sorted list contains an id, by binary search. */
export function includes(ids: readonly string[], id: string): boolean {
  return ids[firstFrom(ids, id)] === id;
}

/** Returns the index of the first id that is greater than `id`, by binary search. */
export function firstAfter(ids: readonly string[], id: string): number {
  const index = firstFrom(ids, id);
  return ids[index] === id ? index + 1 : index;
}
