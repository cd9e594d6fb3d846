/** What the caller of a restore has asked for. */
interface RestoreOptions {
  readonly dryRun: boolean;
  readonly withTokens?: boolean;
}

/** State that a broker keeps outside its store and includes in the store's backups, such as its boards. */
export interface BackupDocument {
  /** The key in the backup, and the word that users see for the items: `boards`. It never changes. */
  readonly name: string;
  /** Returns the current state, or undefined if there is nothing to save. */
  save(): string | undefined;
  /** Adds the saved items that the broker lacks, and returns their number. Called after the whole backup was verified. */
  restore(saved: string, options: RestoreOptions): Promise<number>;
}

/** Returns the documents for a backup by name, or undefined if there are none. */
export function saveDocuments(documents: readonly BackupDocument[] = []): Record<string, string> | undefined {
  const entries = documents.flatMap((document) => {
    const saved = document.save();
    return saved === undefined ? [] : [[document.name, saved] as const];
  });
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

/** Restores the documents of a backup, and ignores unknown ones. Returns the number of added items by name. */
export async function restoreDocuments(
  documents: readonly BackupDocument[],
  saved: Readonly<Record<string, string>>,
  options: RestoreOptions,
): Promise<Record<string, number>> {
  const added: Record<string, number> = {};
  for (const document of documents) {
    const text = saved[document.name];
    if (text !== undefined) added[document.name] = await document.restore(text, options);
  }
  return added;
}
