import type { Settings, VersionsState } from "@mon/config/versions";
import { configPart, type LocalLog } from "@mon/shared-state";

interface Saved {
  /** All versions on a standalone broker, and only the current one on a cluster member. */
  readonly state: VersionsState;
  /** On a standalone broker, the values that its own sources had for the cluster's keys when the newest version was created. */
  readonly own?: Settings | undefined;
}

/** The content of `config.json` in the data directory. */
export interface SavedVersions {
  readonly saved: Saved;
  /** @throws when the file cannot be written; then nothing has changed */
  save(saved: Saved): void;
}

/** @throws {Error} with a `path` when the file cannot be read */
export function savedVersions(log: LocalLog): SavedVersions {
  const part = log.open(configPart);
  return {
    get saved() {
      const { own, ...state } = part.state;
      return { state, own };
    },
    save: ({ state, own }) => part.replace({ ...state, own }),
  };
}
