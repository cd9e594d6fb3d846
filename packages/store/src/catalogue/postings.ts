/** A sorted list of distinct integers. */
export class IntList {
  #items: Int32Array;
  #length: number;

  /** @param items - ascending; kept */
  constructor(items: Int32Array) {
    this.#items = items;
    this.#length = items.length;
  }

  get length(): number {
    return this.#length;
  }

  /** A view of the numbers, valid until the list changes. */
  get items(): Int32Array {
    return this.#items.subarray(0, this.#length);
  }

  has(item: number): boolean {
    return this.#items[this.#place(item)] === item;
  }

  /** Adds a number that is not in the list. Appending takes amortised O(1), and inserting O(length). */
  add(item: number): void {
    if (this.#length === this.#items.length) {
      const items = new Int32Array(this.#length + (this.#length >> 1) + 2).fill(beyond, this.#length);
      items.set(this.#items);
      this.#items = items;
    }
    const place = this.#place(item);
    this.#items.copyWithin(place + 1, place, this.#length++);
    this.#items[place] = item;
  }

  /** Removes numbers, which must be ascending and in the list. O(numbers · log length), plus one move of the later items. */
  removeAll(numbers: Int32Array): void {
    const items = this.#items;
    let end = this.#place(numbers[0]!);
    for (let i = 0; i < numbers.length; i++) {
      const from = this.#place(numbers[i]!) + 1;
      const to = i + 1 < numbers.length ? this.#place(numbers[i + 1]!) : this.#length;
      items.copyWithin(end, from, to);
      end += to - from;
    }
    this.#length = end;
    if (2 * end < items.length) this.#items = items.slice(0, end);
    else items.fill(beyond, end);
  }

  /** Returns the index at which a number is or would be inserted. */
  #place(item: number): number {
    const items = this.#items;
    let high = this.#length;
    if (high > 0 && items[high - 1]! < item) return high;
    let low = 0;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (items[middle]! < item) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** A sentinel for unused capacity, which equals no valid number. */
const beyond = 0x7fffffff;

/**
 * A non-empty postings list: ascending integers, or a plain number if there is only one. With labels such as a container id,
 * most values have one series and most series one host, and a list object would take ten times the memory. For the same reason,
 * up to {@link fewMax} integers are a plain array.
 */
export type Postings = number | readonly number[] | IntList;

const fewMax = 8;

export function countOf(postings: Postings): number {
  return typeof postings === "number" ? 1 : postings.length;
}

export function hasPosting(postings: Postings, item: number): boolean {
  if (typeof postings === "number") return postings === item;
  return postings instanceof IntList ? postings.has(item) : postings.includes(item);
}

/** Returns a view of the numbers, valid until they change. */
export function itemsOf(postings: Postings): Int32Array {
  if (typeof postings === "number") return Int32Array.of(postings);
  return postings instanceof IntList ? postings.items : new Int32Array(postings);
}

/** Adds a number that is not in the postings yet. An {@link IntList} is changed in place. */
export function withPosting(postings: Postings | undefined, item: number): Postings {
  if (postings === undefined) return item;
  if (typeof postings === "number") return postings < item ? [postings, item] : [item, postings];
  if (postings instanceof IntList) {
    postings.add(item);
    return postings;
  }
  const items = postings.toSpliced(postings.findLastIndex((other) => other < item) + 1, 0, item);
  return items.length > fewMax ? new IntList(new Int32Array(items)) : items;
}

/**
 * Removes `removed`, which must be a subset of `postings`. It changes an {@link IntList} in place, and returns undefined if nothing
 * is left.
 */
export function withoutPostings(postings: Postings, removed: Postings): Postings | undefined {
  if (typeof postings === "number") return undefined;
  const list = postings instanceof IntList ? postings : new IntList(itemsOf(postings));
  list.removeAll(itemsOf(removed));
  if (list.length > fewMax) return list;
  // `slice` drops the spare capacity.
  return list.length < 2 ? list.items[0] : Array.from(list.items).slice();
}
