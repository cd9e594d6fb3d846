import type { Loss } from "../database/damage.ts";
import type { KnownLosses } from "../database/known-losses.ts";
import { putLoss } from "../database/known-losses.ts";
import type { Generation } from "../head/generation.ts";
import { type HostWriterDeps, writeHosts } from "../hosts/host-writer.ts";
import type { Merger } from "../merge/merger.ts";
import type { Resumption } from "../retirement/resumption.ts";
import type { Retirer } from "../retirement/retirer.ts";
import { journalKey, putReplaced } from "./shared-records.ts";

export interface SharedFlushDeps extends HostWriterDeps {
  readonly merger: Merger;
  readonly losses: KnownLosses;
  readonly resumption: Pick<Resumption, "check">;
  readonly retirer: Pick<Retirer, "retire">;
  readonly now: () => number;
  /** Runs a task under the lock, and exclusively with all other maintenance tasks. */
  readonly exclusively: <T>(task: () => Promise<T>) => Promise<T>;
}

/** A journal that takes no more records. */
export interface EndedJournal {
  readonly name: string;
  readonly generation: Generation | undefined;
  readonly loss?: Loss | undefined;
  /** Whether no other process has flushed it. */
  isListed(): boolean;
  /** Removes it from the head. */
  drop(): void;
}

/** Flushes a journal of a shared store. The segments are written without the lock, and dropped if another process was faster. */
export async function flushShared(deps: SharedFlushDeps, journal: EndedJournal): Promise<void> {
  const { merger, losses, resumption, retirer, batches, now, exclusively } = deps;
  const { name, loss } = journal;
  const generation = journal.generation?.count ? journal.generation : undefined;
  if (!journal.isListed()) return;
  const unpin = generation?.pin();
  const infos = generation === undefined ? [] : await merger.build(generation).finally(unpin);
  try {
    await exclusively(async () => {
      if (!journal.isListed()) return;
      if (generation !== undefined) {
        await resumption.check(generation.hosts.keys());
        await merger.addFlushed(generation, infos);
        await retirer.retire(generation.hosts.keys(), generation);
        await writeHosts(deps, generation.hosts.keys());
      }
      const isNew = loss !== undefined && !losses.has(loss);
      await batches.append((batch) => {
        if (isNew) putLoss(batch, loss);
        batch.delete(journalKey(name));
        putReplaced(batch, {
          sinceMs: now(),
          journal: { name, lastSequence: generation?.lastSequence ?? 0 },
          segments: [],
          outputs: infos.map((info) => info.name),
        });
      });
      if (isNew) losses.follow(loss.firstSequence, loss);
      journal.drop();
    });
  } finally {
    await merger.removeUnlisted(infos);
  }
}
