/**
 * The maximum total weight of the cached lists, about 1 MiB. Above it the cache is cleared, and hosts keep the lists that they
 * have. The limit is needed because a host that gains series leaves an obsolete list behind each time.
 */
const weightMax = 131_072;

/** A list's weight is its length plus a fixed overhead. */
function weightOf(list: Int32Array): number {
  return list.length + 64;
}

/**
 * Caches integer lists and a list derived from each, so that hosts with equal lists share both. Many hosts run the same few
 * programs, so equal lists are common.
 */
export class SharedLists {
  /** The entries by hash. After a collision, the newer list replaces the older. */
  readonly #byHash = new Map<number, { readonly list: Int32Array; readonly made: Int32Array }>();
  #weight = 0;

  /** Returns the cached result for an equal list, or calls `make` and caches both. The result must be as long as the list. */
  made(list: Int32Array, make: (list: Int32Array) => Int32Array): Int32Array {
    const hash = hashOf(list);
    const known = this.#byHash.get(hash);
    if (known !== undefined && isEqual(known.list, list)) return known.made;
    if (known !== undefined) this.#weight -= weightOf(known.list);
    if (this.#weight + weightOf(list) > weightMax) this.clear();
    const made = make(list);
    this.#byHash.set(hash, { list, made });
    this.#weight += weightOf(list);
    return made;
  }

  /** Returns the cached result for an equal list, if there is one. */
  find(list: Int32Array): Int32Array | undefined {
    const known = this.#byHash.get(hashOf(list));
    return known !== undefined && isEqual(known.list, list) ? known.made : undefined;
  }

  clear(): void {
    this.#byHash.clear();
    this.#weight = 0;
  }
}

function hashOf(list: Int32Array): number {
  let hash = list.length;
  for (let i = 0; i < list.length; i++) {
    hash = Math.imul(hash ^ list[i]!, 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  return hash;
}

function isEqual(a: Int32Array, b: Int32Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}
