import { readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import type { LastWrites } from "@mon/redis-store";
import { type Logger, makeDirectory, writeDurably } from "@mon/runtime";
import * as z from "zod";

const noted = z.object({
  location: z.string(),
  storeId: z.string(),
  lastWrites: z.object({ writer: z.string(), marks: z.record(z.string(), z.number()) }).optional(),
});
type Noted = z.infer<typeof noted>;

/** How often it is noted when the store was last written to, in milliseconds. */
const writesIntervalMs = 10_000;

/**
 * Remembers over restarts which store there was at a place elsewhere, and when it was last written to: one that was emptied meanwhile
 * has another name, and one that fell back to an older copy lacks what came last.
 */
export class StoreIdFile {
  readonly #path: string;
  readonly #location: string;
  readonly #logger: Logger;
  #writesNotedAtMs = Number.NEGATIVE_INFINITY;

  /** @param location - where the store is */
  constructor(dataDir: string, location: string, logger: Logger) {
    this.#path = join(resolve(dataDir), "last-store.json");
    this.#location = location;
    this.#logger = logger;
  }

  /** What named the store's content; undefined when it was not known, or was that of another place. */
  get storeId(): string | undefined {
    return this.#noted?.storeId;
  }

  /** When it was last written to; undefined when that is not known. */
  get lastWrites(): LastWrites | undefined {
    return this.#noted?.lastWrites;
  }

  /** Never throws: a broker whose store is elsewhere does without a disk. */
  note(storeId: string): void {
    if (storeId !== this.storeId) this.#write({ location: this.#location, storeId });
  }

  /** As {@link note}, at most every ten seconds. @param isLast - whether the store is being closed */
  noteWrites(lastWrites: LastWrites, isLast: boolean): void {
    const known = this.#noted;
    const nowMs = performance.now();
    if (known === undefined || (!isLast && nowMs - this.#writesNotedAtMs < writesIntervalMs)) return;
    this.#writesNotedAtMs = nowMs;
    this.#write({ ...known, lastWrites: { writer: lastWrites.writer, marks: { ...lastWrites.marks } } });
  }

  get #noted(): Noted | undefined {
    try {
      const found = noted.parse(JSON.parse(readFileSync(this.#path, "utf8")));
      return found.location === this.#location ? found : undefined;
    } catch {
      return undefined;
    }
  }

  #write(found: Noted): void {
    try {
      makeDirectory(dirname(this.#path));
      writeDurably(this.#path, `${JSON.stringify(found)}\n`);
    } catch (error) {
      this.#logger.warn({ err: error }, "could not note which store this is");
    }
  }
}
