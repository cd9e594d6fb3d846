import { readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { makeDirectory } from "@mon/base/node";
import type { LastWrites } from "@mon/redis-store/internal";
import { type Logger, writeDurably } from "@mon/runtime";
import * as z from "zod";

const noted = z.object({
  location: z.string(),
  storeId: z.string(),
  lastWrites: z
    .object({
      writer: z.string(),
      marks: z.record(z.string(), z.number()),
      storeId: z.string().optional(),
      storeMarks: z.record(z.string(), z.string()).optional(),
      lateWrites: z
        .array(z.object({ atMs: z.number(), oldestMs: z.number() }))
        .readonly()
        .optional(),
      evictedKeys: z.record(z.string(), z.number()).optional(),
    })
    .optional(),
});
type Noted = z.infer<typeof noted>;

/** The minimum interval between saves of the store's last writes, in milliseconds. */
const writesIntervalMs = 10_000;

/**
 * Remembers the id and the last writes of a store across restarts, in order to detect data loss. A store that was emptied
 * has a new id, and one that was restored from an older copy lacks the last writes.
 */
export class StoreIdFile {
  readonly #path: string;
  readonly #location: string;
  readonly #logger: Logger;
  #newestWrites: LastWrites | undefined;
  #writesNotedAtMs = Number.NEGATIVE_INFINITY;

  /** @param location - where the store is */
  constructor(dataDir: string, location: string, logger: Logger, name = "last-store.json") {
    this.#path = join(resolve(dataDir), name);
    this.#location = location;
    this.#logger = logger;
  }

  /** The saved id of the store, or undefined if none is saved for this location. */
  get storeId(): string | undefined {
    return this.#noted?.storeId;
  }

  /**
   * The saved marks of the last writes, or undefined if there are none. Those that name their store apply at any location, because
   * its addresses change when a server is replaced.
   */
  get lastWrites(): LastWrites | undefined {
    const { location, lastWrites } = this.#read() ?? {};
    return location === this.#location || lastWrites?.storeId !== undefined ? lastWrites : undefined;
  }

  /** Saves the store's id. It never throws, because a broker with a remote store must work without a disk. */
  note(storeId: string): void {
    if (storeId !== this.storeId)
      this.#write({ location: this.#location, storeId, lastWrites: this.#newestWrites });
  }

  /**
   * Saves the last writes: at once if the servers' marks have changed, and otherwise at most every ten seconds.
   *
   * @param isLast - true when the store is closing, to save regardless
   */
  noteWrites(lastWrites: LastWrites, isLast: boolean): void {
    // Marks that are no longer listed are about to be deleted, and the next process must not expect them.
    const marksOf = (writes?: LastWrites) => [
      writes?.storeMarks,
      writes?.evictedKeys,
      Object.keys(writes?.marks ?? {}),
    ];
    const isUrgent = isLast || !isDeepStrictEqual(marksOf(lastWrites), marksOf(this.#newestWrites));
    this.#newestWrites = lastWrites;
    const nowMs = performance.now();
    if (!isUrgent && nowMs - this.#writesNotedAtMs < writesIntervalMs) return;
    const known = this.#noted;
    if (known === undefined) return;
    this.#writesNotedAtMs = nowMs;
    this.#write({ ...known, lastWrites });
  }

  get #noted(): Noted | undefined {
    const found = this.#read();
    return found?.location === this.#location ? found : undefined;
  }

  #read(): Noted | undefined {
    try {
      return noted.parse(JSON.parse(readFileSync(this.#path, "utf8").trim()));
    } catch {
      return undefined;
    }
  }

  #write(found: Noted): void {
    try {
      makeDirectory(dirname(this.#path));
      writeDurably(this.#path, `${JSON.stringify(found)}\n`);
    } catch (error) {
      this.#logger.warn({ err: error }, "could not save the id of the store");
    }
  }
}
