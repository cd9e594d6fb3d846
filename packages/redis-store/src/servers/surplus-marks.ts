import type { KeySpace } from "../keys/key-space.ts";
import type { ServerCommands } from "./server-commands.ts";
import { hasTag, type StoreMarks } from "./store-marks.ts";
import type { WriteMarks } from "./write-marks.ts";

export interface SurplusMarksDeps {
  readonly servers: ServerCommands;
  readonly keys: Pick<KeySpace, "mark" | "written">;
  readonly storeMarks: StoreMarks;
  readonly writeMarks: WriteMarks;
  /** Records the losses that any known mark shows. It rejects if a mark cannot be read. */
  readonly check: () => Promise<void>;
  /** Whether a tag's marks are evidence of a loss that the next process would have to report again. */
  readonly isEvidence: (tag: string) => boolean;
}

/** Deletes the store mark KEYS[2] unless a process still has a field in the write marks KEYS[1]. */
const deleteScript = "if redis.call('EXISTS', KEYS[1]) == 0 then redis.call('UNLINK', KEYS[2]) end";

/**
 * Removes the marks that a reshard leaves behind. Each primary is marked under the tag of its first slot, so all marks under other
 * tags are surplus.
 *
 * A missing mark means a loss to every process that knows it, including one that has stopped and saved it. The fields of a tag's write
 * marks therefore count as references: a process adds its field before it reads the store mark, and removes it after it has forgotten
 * the tag. The last one deletes the store mark. Releases up to 0.4.0 read marks without a reference, so none is deleted while they run.
 */
export class SurplusMarks {
  readonly #deps: SurplusMarksDeps;
  /** The forgotten tags that still have a field of this process. There is at most one for each slot. */
  readonly #forgotten = new Set<string>();
  /** The tags whose store marks are to be deleted, unless other processes still refer to them. */
  readonly #released = new Set<string>();
  #sweeping: Promise<void> | undefined;

  constructor(deps: SurplusMarksDeps) {
    this.#deps = deps;
  }

  /** Takes the next step, unless one is under way. Call it after the known marks have been saved. It never rejects. */
  sweep(): Promise<void> {
    this.#sweeping ??= this.#sweep()
      .catch(() => {
        // The marks stay until a later sweep succeeds. The checks of the marks report unreachable servers.
      })
      .finally(() => {
        this.#sweeping = undefined;
      });
    return this.#sweeping;
  }

  async #sweep(): Promise<void> {
    await this.#release();
    await this.#forget();
    await this.#delete();
  }

  /** Forgets the surplus tags whose marks are intact, once the primaries that hold them have their own marks. */
  async #forget(): Promise<void> {
    const { servers, storeMarks, writeMarks, check, isEvidence } = this.#deps;
    const primaries = servers.primaries();
    const { ids } = storeMarks;
    const successors = new Map<string, string>();
    for (const tag of new Set([...Object.keys(ids), ...writeMarks.tags])) {
      const successor = primaries.find((primary) => hasTag(primary, tag))?.tag;
      if (successor === undefined || successor === tag || isEvidence(tag)) continue;
      if (successor in ids && writeMarks.has(successor)) successors.set(tag, successor);
      // Otherwise nothing might prompt a check, because a primary's first slot can change without a new link.
      else storeMarks.scheduleCheck();
    }
    if (successors.size === 0) return;
    // The successors were marked before this check, so they show every later loss.
    await check();
    for (const [tag, successor] of successors) {
      await writeMarks.moveGaps(tag, successor);
      if (isEvidence(tag) || !(await storeMarks.forget(tag))) continue;
      await writeMarks.forget(tag);
      this.#forgotten.add(tag);
    }
  }

  /** Removes this process's fields from the tags that an earlier sweep has forgotten. The state without them has been saved since. */
  async #release(): Promise<void> {
    await this.#drain(this.#forgotten, async (tag) => {
      await this.#deps.writeMarks.release(tag);
      this.#released.add(tag);
    });
  }

  async #delete(): Promise<void> {
    const { servers, keys, writeMarks } = this.#deps;
    if (this.#released.size === 0 || (await writeMarks.hasProcessesWithoutReferences())) return;
    await this.#drain(this.#released, (tag) =>
      servers.send(tag, [["EVAL", deleteScript, 2, keys.written(tag), keys.mark(tag)]]),
    );
  }

  /** Empties a set of tags, except those for which the work fails. It skips tags that are in use again. */
  async #drain(tags: Set<string>, work: (tag: string) => Promise<unknown>): Promise<void> {
    if (tags.size === 0) return;
    const { servers, storeMarks, writeMarks } = this.#deps;
    const current = servers.primaries().map(({ tag }) => tag);
    const used = new Set([...current, ...Object.keys(storeMarks.ids), ...writeMarks.tags]);
    await Promise.allSettled(
      [...tags].map(async (tag) => {
        if (!used.has(tag)) await work(tag);
        tags.delete(tag);
      }),
    );
  }
}
