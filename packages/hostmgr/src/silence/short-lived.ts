/** Instances of a kind that have to end early, and stay away, before the next ones are expected to. */
const endedMin = 3;
/** Kinds that are remembered; beyond, the one that was found first is forgotten. */
const kindsMax = 10_000;

/**
 * Kinds of hosts that live for minutes, such as jobs and instances that a platform replaces. A kind is a name without its numbers
 * and random parts: `job-17` and `job-18` are of one. This applies only to hosts without a profile, such as those that report to a
 * broker of an older version.
 */
export class ShortLivedKinds {
  readonly #kinds = new Set<string>();

  has(key: string): boolean {
    return this.#kinds.size > 0 && this.#kinds.has(kindOf(key) ?? "");
  }

  /**
   * Learns from hosts that ended early and stayed away.
   *
   * @returns those whose kind is short-lived
   */
  learn(keys: readonly string[]): readonly string[] {
    const byKind = Map.groupBy(keys, kindOf);
    return [...byKind].flatMap(([kind, ended]) => {
      if (kind === undefined || (ended.length < endedMin && !this.#kinds.has(kind))) return [];
      if (this.#kinds.size >= kindsMax) this.#kinds.delete(this.#kinds.values().next().value!);
      this.#kinds.add(kind);
      return ended;
    });
  }
}

/** Undefined for a name without such parts. */
function kindOf(key: string): string | undefined {
  const parts = key.split(/([-._])/).map((part) => (isRandom(part) ? "*" : part));
  return parts.includes("*") ? parts.join("") : undefined;
}

/** Whether a part has a digit, or is a suffix of Kubernetes, which has five letters and no vowel. */
function isRandom(part: string): boolean {
  return /\d|^[b-df-hj-np-tv-z]{5}$/.test(part);
}
