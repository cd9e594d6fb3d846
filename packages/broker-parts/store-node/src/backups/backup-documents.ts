import type { RemovalLog } from "./removal-log.ts";

/** What the caller of a restore has asked for. */
interface RestoreOptions {
  readonly dryRun: boolean;
  readonly withTokens?: boolean;
  /** The caller's name. */
  readonly author?: string;
  /** Reports a consequence of the restore to the caller. */
  readonly warn?: (text: string) => void;
}

/** State that a broker keeps outside its store and includes in the store's backups, such as its boards. */
export interface BackupDocument {
  /** The key in the backup, and the word that users see for the items: `boards`. It never changes. */
  readonly name: string;
  /** Returns the current state, or undefined if there is nothing to save. */
  save(): string | undefined;
  /** Why the last call of {@link save} could not read the state; undefined if it could. */
  readonly problem?: string | undefined;
  /** Adds the saved items that the broker lacks, and returns their number. Called after the whole backup was verified. */
  restore(saved: string, options: RestoreOptions): Promise<number>;
}

/** The state that changes how a broker behaves, such as settings and rules. Only `RestoreState` restores it. */
export interface BackupState {
  /** Called only after the broker was composed. */
  documents(): readonly BackupDocument[];
  /** Describes the broker's cluster; undefined for a standalone broker. */
  membership(): string | undefined;
  /** Waits up to `waitMs` until the state is up to date, and returns what only scheduled backups include. */
  prepare(signal: AbortSignal, waitMs: number): Promise<SavedState>;
}

/** The documents of one backup. */
export interface SavedState {
  readonly documents: Readonly<Record<string, string>> | undefined;
  /** Describes the state that is missing or may be outdated. */
  readonly omissions: readonly string[];
}

/** How long a backup waits for current state, in milliseconds. The caller of a manual one has a timeout of its own. */
const waitMs = { scheduled: 30_000, manual: 3_000 };

/** Returns the documents for a backup. If some may be missing or outdated, the document `omissions` says why. */
export async function saveState(
  documents: readonly BackupDocument[],
  state: BackupState | undefined,
  kind: keyof typeof waitMs,
  signal: AbortSignal,
  removals?: Pick<RemovalLog, "document">,
): Promise<SavedState> {
  const prepared = await state?.prepare(signal, waitMs[kind]);
  const saved = [...documents, ...(state?.documents() ?? [])].map((document) => [
    document.name,
    document.save(),
  ]);
  const omissions = [...(prepared?.omissions ?? []), ...documents.flatMap(({ problem }) => problem ?? [])];
  const entries = [
    ...saved,
    ["membership", state?.membership()],
    ["removals", await removals?.document()],
    ...(kind === "scheduled" ? Object.entries(prepared?.documents ?? {}) : []),
    ["omissions", omissions.join("; ") || undefined],
  ].filter(([, text]) => text !== undefined);
  return { documents: entries.length === 0 ? undefined : Object.fromEntries(entries), omissions };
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
