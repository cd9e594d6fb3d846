/** Values by key, as text in the form of `--set`. */
export type Settings = Readonly<Record<string, string>>;

/** A key with its value before and after a change; empty for none. */
export interface KeyChange {
  readonly key: string;
  readonly before: string;
  readonly after: string;
}

/** A version that has no number yet. */
export interface VersionDraft {
  /** Unique, so that a proposal can be repeated. */
  readonly id: string;
  /** Milliseconds since the Unix epoch. */
  readonly atMs: number;
  readonly author: string;
  readonly comment: string;
  /** All keys that the version sets. Keys of the ring are not among them. */
  readonly settings: Settings;
  /** How the values in force differ from those of the version before, keys of the ring included. */
  readonly changes: readonly KeyChange[];
}

/** A committed version of the configuration. */
export interface ConfigVersion extends VersionDraft {
  /** Versions are numbered from 1. Version 0 is the state before the first change. */
  readonly number: number;
  /** Set if a broker created this version to roll back the previous one. */
  readonly isRevert?: true;
}

/** The author of a version that records a change of a standalone broker's file, flags or variables. */
export const fileAuthor = "file";

/** Limits of the replicated state. They are not configurable, because members with different limits would diverge. */
export const versionLimits = {
  /** Versions that the history keeps. */
  versions: 100,
  /** The maximum size of a command as JSON. */
  commandBytes: 131_072,
  commentCharacters: 500,
} as const;
