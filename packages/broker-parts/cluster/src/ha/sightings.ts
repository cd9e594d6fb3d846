/** A series that was stored with a label that may name its sender's replica. */
export interface Sighting {
  /** Identifies the series apart from the value of `label`. */
  readonly key: string;
  readonly label: string;
  readonly replica: string;
  /** The range of the timestamps that were seen. */
  readonly oldestMs: number;
  readonly newestMs: number;
}

const sightingsMax = 128;
const keptMs = 600_000;
/** Ranges that are this close count as overlapping. */
const toleranceMs = 1_000;

/** A sample of recent sightings. It keeps the lowest keys, so that all brokers keep the same series for both replicas. */
export class Sightings {
  readonly #now: () => number;
  /** Sorted by key. */
  #entries: { readonly sighting: Sighting; readonly atMs: number }[] = [];

  constructor(monotonicNow: () => number) {
    this.#now = monotonicNow;
  }

  add(sighting: Sighting): void {
    const isSame = ({ key, replica }: Sighting): boolean =>
      key === sighting.key && replica === sighting.replica;
    const known = this.recent().find(isSame) ?? sighting;
    const oldestMs = Math.min(known.oldestMs, sighting.oldestMs);
    const newestMs = Math.max(known.newestMs, sighting.newestMs);
    this.#entries = this.#entries
      .filter((entry) => entry.sighting !== known)
      .concat({ sighting: { ...sighting, oldestMs, newestMs }, atMs: this.#now() })
      .sort((a, b) => (a.sighting.key < b.sighting.key ? -1 : 1))
      .slice(0, sightingsMax);
  }

  recent(): Sighting[] {
    const sinceMs = this.#now() - keptMs;
    this.#entries = this.#entries.filter(({ atMs }) => atMs > sinceMs);
    return this.#entries.map(({ sighting }) => sighting);
  }

  clear(): void {
    this.#entries = [];
  }
}

/**
 * Returns the labels in which two otherwise equal series differ, each with two of its values. The series must overlap in time,
 * because a sender or a target that was only renamed is not a pair.
 */
export function pairsAmong(sightings: readonly Sighting[]): Map<string, string[]> {
  const pairs = new Map<string, string[]>();
  for (const same of Map.groupBy(sightings, ({ key }) => key).values())
    for (const a of same) {
      const other = same.find(
        (b) =>
          a.replica < b.replica &&
          Math.max(a.oldestMs, b.oldestMs) <= Math.min(a.newestMs, b.newestMs) + toleranceMs,
      );
      if (other !== undefined) pairs.set(a.label, [a.replica, other.replica]);
    }
  return pairs;
}
