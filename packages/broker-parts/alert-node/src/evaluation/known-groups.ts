import { crc32 } from "node:zlib";

/** How long the other brokers are assumed to have a new group, because they may still be loading it. */
const newMs = 5_000;
/** With more groups than this, none are reported, and the other brokers assume that this one has all. */
const reportedMax = 4_096;

/**
 * The names of the groups that this process has loaded, so that no broker leaves a group to one that lacks its file. A removed group
 * stays known. Otherwise a broker whose file is changed a little later would take it over, and fire its alerts again.
 */
export class KnownGroups {
  /** When each group was first loaded, by the hash of its name. The empty name keeps the list from meaning "unknown". */
  readonly #sinceMs = new Map([[crc32(""), 0]]);

  get hashes(): number[] {
    return this.#sinceMs.size > reportedMax ? [] : [...this.#sinceMs.keys()];
  }

  add(names: readonly string[], nowMs: number): void {
    for (const hash of names.map((name) => crc32(name)))
      if (!this.#sinceMs.has(hash) && this.#sinceMs.size <= reportedMax) this.#sinceMs.set(hash, nowMs);
  }

  /** Returns whether one of this broker's groups is missing from the {@link hashes} of another broker. */
  isMissingFrom(hashes: ReadonlySet<number>, name: string, nowMs: number): boolean {
    const hash = crc32(name);
    return hashes.size > 0 && !hashes.has(hash) && nowMs - (this.#sinceMs.get(hash) ?? nowMs) >= newMs;
  }
}
