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
 * most values have one series and most series one host, and a list object would take ten times the memory.
 */
export type Postings = number | IntList;

export function countOf(postings: Postings): number {
  return typeof postings === "number" ? 1 : postings.length;
}

export function hasPosting(postings: Postings, item: number): boolean {
  return typeof postings === "number" ? postings === item : postings.has(item);
}

/** Returns a view of the numbers, valid until they change. */
export function itemsOf(postings: Postings): Int32Array {
  return typeof postings === "number" ? Int32Array.of(postings) : postings.items;
}

/** Adds a number that is not in the postings yet. A list is changed in place. */
export function withPosting(postings: Postings | undefined, item: number): Postings {
  if (postings === undefined) return item;
  if (typeof postings !== "number") {
    postings.add(item);
    return postings;
  }
  return new IntList(postings < item ? Int32Array.of(postings, item) : Int32Array.of(item, postings));
}

/** Removes `removed`, which must be a subset of `postings`. It changes a list in place, and returns undefined if nothing is left. */
export function withoutPostings(postings: Postings, removed: Postings): Postings | undefined {
  if (typeof postings === "number") return undefined;
  postings.removeAll(itemsOf(removed));
  return postings.length < 2 ? postings.items[0] : postings;
}
