import { Code, ConnectError } from "@connectrpc/connect";
import { newestOf, type Settings } from "@mon/config/versions";
import { decodeSettings, settingsCollection } from "@mon/shared-state";
import type { ConfigChanges } from "./config-changes.ts";
import type { VersionLog } from "./version-log.ts";

interface RestoreOptions {
  readonly dryRun: boolean;
  readonly author?: string;
  readonly warn?: (text: string) => void;
}

const graceKey = "store.retentionGraceMs";

/** Saves the settings of `monctl config set` in backups, and restores them. Secrets are never among these settings. */
export class SettingsBackup {
  readonly name = "settings";
  readonly #log: VersionLog;
  readonly #changes: ConfigChanges;
  readonly #isRetentionPending: () => Promise<boolean>;

  /** @param isRetentionPending - returns whether a shorter retention is in its grace period now */
  constructor(log: VersionLog, changes: ConfigChanges, isRetentionPending: () => Promise<boolean>) {
    this.#log = log;
    this.#changes = changes;
    this.#isRetentionPending = isRetentionPending;
  }

  save(): string | undefined {
    return settingsCollection.save(this.#log.state, 0);
  }

  /**
   * Sets the saved keys that were never changed here, as one new version.
   *
   * @returns the number of keys that were set, or would be in a dry run
   * @throws {ConnectError} if a broker cannot use them; nothing has changed then
   */
  async restore(saved: string, { dryRun, author = "backup", warn }: RestoreOptions): Promise<number> {
    const missing = await this.#missing(decodeSettings(saved));
    if (Object.keys(missing).length === 0) return 0;
    const options = { author, comment: "restored from a backup", baseVersion: undefined, confirmWithinMs: 0 };
    const change = (set: Settings, isDryRun: boolean) =>
      this.#changes.change({ set, unset: [] }, { ...options, isDryRun });

    // A shorter retention must wait for the present grace period, so that the restore itself deletes nothing.
    const { [graceKey]: grace, ...others } = missing;
    const { pendingRetentions = [] } = await change(others, true);
    const isShorter = pendingRetentions.length > 0 || (await this.#isRetentionPending());
    for (const { summary, consequence } of pendingRetentions) warn?.(`${summary}: ${consequence}`);
    if (isShorter && grace !== undefined)
      warn?.(`${graceKey}=${grace} is left out, because the retention gets shorter`);

    const { version, rollback } = await change(isShorter ? others : missing, dryRun);
    if (rollback !== undefined) throw new ConnectError(rollback.comment, Code.Aborted);
    return version.changes.length;
  }

  async #missing(saved: Settings): Promise<Settings> {
    await this.#log.catchUp();
    const { state } = this.#log;
    // A version that a broker could not apply, and its automatic rollback, do not count as changes.
    const kept = state.versions.filter((version, i) => !version.isRevert && !state.versions[i + 1]?.isRevert);
    const changed = new Set([
      ...Object.keys(newestOf(state).settings),
      ...kept.flatMap(({ changes }) => changes.map(({ key }) => key)),
    ]);
    return Object.fromEntries(Object.entries(saved).filter(([key]) => !changed.has(key)));
  }
}
