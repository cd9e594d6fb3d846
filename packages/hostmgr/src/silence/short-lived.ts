/** A kind counts as short-lived once this many of its hosts have stopped early and not returned. */
const endedMin = 3;
/** The maximum number of remembered kinds. Beyond it, the oldest is evicted. */
const kindsMax = 10_000;

/**
 * Learns which kinds of hosts live only for minutes, such as jobs and instances that a platform replaces. A kind is a host name
 * without its numbers and random parts, so `job-17` and `job-18` are of the same kind. This applies only to hosts without a
 * profile, such as those that report to a broker of an older version.
 */
export class ShortLivedKinds {
  readonly #kinds = new Set<string>();

  has(key: string): boolean {
    return this.#kinds.size > 0 && this.#kinds.has(kindOf(key) ?? "");
  }

  /**
   * Learns from hosts that stopped early and did not return.
   *
   * @returns the hosts among them whose kind is short-lived
   */
  learn(keys: readonly string[]): readonly string[] {
    const byKind = new Map<string, string[]>();
    for (const key of keys) {
      const kind = kindOf(key);
      if (kind === undefined) continue;
      if (!byKind.has(kind)) byKind.set(kind, []);
      byKind.get(kind)!.push(key);
    }
    return [...byKind].flatMap(([kind, ended]) => {
      if (ended.length < endedMin && !this.#kinds.has(kind)) return [];
      if (this.#kinds.size >= kindsMax) this.#kinds.delete(this.#kinds.values().next().value!);
      this.#kinds.add(kind);
      return ended;
    });
  }
}

/** Replaces the random parts of a name with `*`. Returns undefined if it has none. */
function kindOf(key: string): string | undefined {
  const parts = key.split(/([-._])/).map((part) => (isRandom(part) ? "*" : part));
  return parts.includes("*") ? parts.join("") : undefined;
}

/** Whether a part of a name has a digit, or looks like a generated Kubernetes suffix of five consonants. */
function isRandom(part: string): boolean {
  return /\d|^[b-df-hj-np-tv-z]{5}$/.test(part);
}
