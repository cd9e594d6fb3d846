import type { Deletion } from "@mon/store";
import type { DeleteRecord } from "../deletes/delete-record.ts";
import type { Replaced } from "./shared-records.ts";

/** A delete that a process has seen. */
export interface PastDelete {
  readonly deletedMs: number;
  readonly deletion: Deletion;
  /** Whether a segment or a journal, given by its name, had all its samples before the delete. */
  covers(name: string): boolean;
}

const deletesMax = 256;
const namesMax = 65_536;

/**
 * Remembers the last deletes, and the segments and journals that came before each. If a failover takes the manifest back, the deletes
 * can then be repeated without affecting later samples (P9). It outlasts the openings of a store.
 */
export class DeleteHistory {
  /** The oldest first. */
  readonly deletes: PastDelete[] = [];
  /** For each name, the number of deletes that came before it. */
  readonly #names = new Map<string, number>();
  #count = 0;

  noteReplaced({ journal, segments }: Replaced): void {
    if (journal !== undefined) this.#note(journal.name);
    for (const { info } of segments) this.#note(info.name);
  }

  /** @param listed - returns the names of the segments that were listed when the record was written */
  noteRecord({ deletedMs, unfinished }: DeleteRecord, listed: () => readonly string[]): void {
    if (deletedMs === undefined || unfinished === undefined) return;
    if (this.deletes.some((known) => known.deletedMs === deletedMs)) return;
    for (const name of listed()) this.#note(name);
    const count = this.#count++;
    const covers = (name: string): boolean => (this.#names.get(name) ?? Number.NaN) <= count;
    this.deletes.push({ deletedMs, deletion: unfinished.deletion, covers });
    if (this.deletes.length > deletesMax) this.deletes.shift();
  }

  /** The name that was noted least recently is forgotten first. */
  #note(name: string): void {
    const count = this.#names.get(name) ?? this.#count;
    this.#names.delete(name);
    this.#names.set(name, count);
    if (this.#names.size > namesMax) this.#names.delete(this.#names.keys().next().value!);
  }
}
