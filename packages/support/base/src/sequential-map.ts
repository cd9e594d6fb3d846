const bucketsMin = 16;
/** The last key that was hashed. A host is usually looked up in several maps in a row. */
const hashed: { key: string | undefined; hash: number } = { key: undefined, hash: 0 };

/**
 * A map of hosts or alerts that is fast when the same key is used again, or when keys are used in the order in which they were added. A fleet
 * reports in turn, and is scanned in that order, so both are the rule. A lookup in a `Map` of 100,000 strings misses the CPU's cache several
 * times, and would cost more than all other work for a report.
 *
 * Other lookups use a chained hash table in typed arrays, which takes a quarter of the memory of a `Map`.
 *
 * Its order of iteration is undefined. An iteration may miss entries that are added meanwhile.
 */
export class SequentialMap<Value extends NonNullable<unknown>> {
  /** For each bucket the first entry, and for each entry the next one of its bucket, as an index plus 1. The length is a power of two. */
  #heads = new Int32Array(bucketsMin);
  #next = new Int32Array(bucketsMin);
  readonly #keys: (string | undefined)[] = [];
  readonly #values: (Value | undefined)[] = [];
  readonly #free: number[] = [];
  #last = 0;

  get size(): number {
    return this.#keys.length - this.#free.length;
  }

  /** Returns the index of a key, or −1. Indexes are dense, and that of a deleted key is reused. */
  indexOf(key: string): number {
    const keys = this.#keys;
    const last = this.#last;
    if (last < keys.length && keys[last] === key) return last;
    const index = last + 1 < keys.length && keys[last + 1] === key ? last + 1 : this.#find(key);
    if (index >= 0) this.#last = index;
    return index;
  }

  /** The index that the next new key gets. */
  get nextIndex(): number {
    return this.#free.at(-1) ?? this.#keys.length;
  }

  at(index: number): Value | undefined {
    return this.#values[index];
  }

  has(key: string): boolean {
    return this.indexOf(key) >= 0;
  }

  get(key: string): Value | undefined {
    const index = this.indexOf(key);
    return index < 0 ? undefined : this.#values[index];
  }

  /** @returns the index of the key */
  set(key: string, value: Value): number {
    let index = this.indexOf(key);
    if (index < 0) {
      index = this.#last = this.#free.pop() ?? this.#keys.length;
      if (index === this.#next.length) this.#resize(2 * index);
      this.#keys[index] = key;
      this.#link(key, index);
    }
    this.#values[index] = value;
    return index;
  }

  delete(key: string): boolean {
    const index = this.indexOf(key);
    if (index < 0) return false;
    this.#unlink(key, index);
    this.#keys[index] = this.#values[index] = undefined;
    this.#free.push(index);
    if (this.size > 0) return true;
    this.#keys.length = this.#values.length = this.#free.length = this.#last = 0;
    if (this.#next.length > bucketsMin) this.#resize(bucketsMin);
    return true;
  }

  /** Calls a function for each entry. Unlike the iterators, it allocates nothing. */
  forEach(visit: (value: Value, key: string, index: number) => void): void {
    const values = this.#values;
    for (let index = 0; index < values.length; index++) {
      const value = values[index];
      if (value !== undefined) visit(value, this.#keys[index]!, index);
    }
  }

  keys(): IterableIterator<string> {
    return new DefinedItems(this.#keys);
  }

  values(): IterableIterator<Value> {
    return new DefinedItems(this.#values);
  }

  #find(key: string): number {
    if (this.#keys.length === 0) return -1;
    let index = this.#heads[this.#bucketOf(key)]! - 1;
    while (index >= 0 && this.#keys[index] !== key) index = this.#next[index]! - 1;
    return index;
  }

  #link(key: string, index: number): void {
    const bucket = this.#bucketOf(key);
    this.#next[index] = this.#heads[bucket]!;
    this.#heads[bucket] = index + 1;
  }

  #unlink(key: string, index: number): void {
    let links = this.#heads;
    let at = this.#bucketOf(key);
    while (links[at] !== index + 1) {
      at = links[at]! - 1;
      links = this.#next;
    }
    links[at] = this.#next[index]!;
  }

  #resize(buckets: number): void {
    this.#heads = new Int32Array(buckets);
    this.#next = new Int32Array(buckets);
    this.forEach((_, key, index) => {
      this.#link(key, index);
    });
  }

  #bucketOf(key: string): number {
    if (key !== hashed.key) {
      // FNV-1a, whose high bits are then mixed into the low ones.
      let hash = 0x811c_9dc5 | 0;
      for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 0x0100_0193);
      hashed.key = key;
      hashed.hash = hash ^ (hash >>> 15);
    }
    return hashed.hash & (this.#heads.length - 1);
  }
}

/** Iterates over an array without its gaps. V8 inlines this into a loop, which it cannot do with a generator. */
class DefinedItems<Item> implements IterableIterator<Item> {
  readonly #items: readonly (Item | undefined)[];
  #next = 0;

  constructor(items: readonly (Item | undefined)[]) {
    this.#items = items;
  }

  next(): IteratorResult<Item> {
    let value: Item | undefined;
    while (value === undefined && this.#next < this.#items.length) value = this.#items[this.#next++];
    // The value is undefined exactly when the iteration is done.
    return { done: value === undefined, value } as IteratorResult<Item>;
  }

  [Symbol.iterator](): this {
    return this;
  }
}
