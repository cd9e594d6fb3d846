import { backupOf, sharedParts } from "@mon/shared-state";
import type { BackupDocument, BackupState } from "@mon/store-node";
import type { Context } from "./context.ts";
import type { Time } from "./time.ts";

/** What backups include in addition to the store. */
export interface Backups {
  /** The documents that are restored together with the samples. */
  readonly documents: readonly BackupDocument[];
  readonly state: BackupState;
  /** Must be called when all parts have loaded their state. Backups wait for it. */
  readonly loaded: () => void;
}

/**
 * Gives backups a document for each collection of the shared state.
 *
 * @param ofServices - returns the documents that services restore themselves: brokers must validate settings, only its owner may
 *   change a host, and acknowledgements depend on the history of their alerts
 */
export function composeBackups(
  { cluster, log, unusedFiles }: Context,
  time: Time,
  ofServices: () => readonly BackupDocument[],
): Backups {
  const loading = Promise.withResolvers<void>();
  const restoredWith = (occasion: "samples" | "state" | "tokens"): BackupDocument[] =>
    sharedParts.flatMap((part) =>
      part.collections
        .filter((collection) => collection.restoredWith === occasion)
        .map((collection) => backupOf(collection, log.open(part), time.correctedClock.now)),
    );
  return {
    documents: [...restoredWith("samples"), ...restoredWith("tokens")],
    state: {
      documents: () =>
        restoredWith("state").map((plain) => ofServices().find(({ name }) => name === plain.name) ?? plain),
      membership: () => cluster?.backup.membership(),
      async prepare(signal, waitMs) {
        await loading.promise;
        const { documents = {}, omissions = [] } = (await cluster?.backup.prepare(signal, waitMs)) ?? {};
        return { documents, omissions: [...omissions, ...unusedFiles.omissions] };
      },
    },
    loaded: loading.resolve,
  };
}
