import type { Batch } from "./batch.ts";
import type { BatchLog } from "./batch-log.ts";
import type { Loss } from "./damage.ts";
import type { Database } from "./database.ts";
import { numberKey, space } from "./key.ts";
import { jsonPayload } from "./record.ts";

export interface KnownLossesDeps {
  readonly database: Database;
  readonly batches: BatchLog;
  /** Returns the sequence up to which the journal is flushed. */
  readonly flushedSequence: () => number;
  /** Returns the losses that are known, and may have no record yet. */
  readonly unrecorded: () => readonly Loss[];
  /** Runs a task exclusively with all other maintenance tasks. */
  readonly exclusively: <T>(task: () => Promise<T>) => Promise<T>;
}

/** The recorded losses of journal records, of LevelDB batches and of LevelDB tables. */
export class KnownLosses {
  readonly #deps: KnownLossesDeps;
  /** Those of records and batches. The database keeps those of its tables. */
  #losses: readonly Loss[];

  constructor(deps: KnownLossesDeps, losses: readonly Loss[]) {
    this.#deps = deps;
    this.#losses = losses;
  }

  /** The losses that have not ended. */
  get open(): readonly Loss[] {
    const { database, unrecorded } = this.#deps;
    const recorded = this.#losses.filter(({ isEnded }) => !isEnded);
    return [...recorded, ...unrecorded().filter((loss) => !this.has(loss)), ...database.tableLosses.all];
  }

  /** Whether a loss has a record. */
  has({ of, firstSequence }: Loss): boolean {
    return this.#losses.some((other) => other.of === of && other.firstSequence === firstSequence);
  }

  /** Takes over the record of a loss in a shared store, or its removal. */
  follow(firstSequence: number, loss: Loss | undefined): void {
    this.#losses = this.#losses.filter((other) => other.firstSequence !== firstSequence).concat(loss ?? []);
  }

  /** Durably removes one of {@link open}. */
  end(loss: Loss): Promise<void> {
    const { database, batches, exclusively } = this.#deps;
    return exclusively(async () => {
      if (loss.of === "table") return await database.tableLosses.remove(loss);
      const ended = { ...loss, isEnded: true };
      await batches.append((batch) => putLoss(batch, ended));
      const isSame = (other: Loss): boolean =>
        other.of === loss.of && other.firstSequence === loss.firstSequence;
      this.#losses = [...this.#losses.filter((other) => !isSame(other)), ended];
    });
  }

  /** Removes the losses that end before a time. */
  trim(beforeMs: number): Promise<void> {
    const { database, batches, flushedSequence, exclusively } = this.#deps;
    // A record must stay while the next open would still see its gap, or the gap would be reported again.
    const isSeen = ({ of, lastSequence }: Loss): boolean =>
      of === "journal" ? lastSequence > flushedSequence() : lastSequence >= batches.baseline;
    const isPast = (loss: Loss): boolean => loss.endMs < beforeMs && !isSeen(loss);
    return exclusively(async () => {
      await batches.append((batch) => {
        for (const loss of this.#losses) if (isPast(loss)) batch.delete(lossKey(loss));
        this.#losses = this.#losses.filter((loss) => !isPast(loss));
      });
      await database.tableLosses.trim(beforeMs);
    });
  }
}

export function putLoss(batch: Batch, loss: Loss): void {
  batch.put(lossKey(loss), jsonPayload(loss));
}

export function lossKey({ of, firstSequence }: Loss): Uint8Array {
  return numberKey(of === "journal" ? space.journalDamage : space.damage, firstSequence);
}
