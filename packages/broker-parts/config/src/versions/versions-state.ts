import { homeOf } from "../broker/homes.ts";
import type { VersionsCommand } from "./command.ts";
import { type ConfigVersion, type Settings, versionLimits } from "./version.ts";

/** The versions of a configuration; immutable. */
export interface VersionsState {
  /** The most recent versions, oldest first. It is never empty. */
  readonly versions: readonly ConfigVersion[];
  /** When the newest is undone unless it is confirmed, in milliseconds since the Unix epoch. */
  readonly confirmByMs?: number | undefined;
  /** Values of keys of the ring that are committed, and that the ring does not have yet. */
  readonly ringChanges: Settings;
}

/** Before the first change: only version 0, which sets nothing. */
export const noVersions: VersionsState = {
  versions: [{ number: 0, id: "", atMs: 0, author: "", comment: "", settings: {}, changes: [] }],
  ringChanges: {},
};

/** The version that brokers should use. */
export function newestOf({ versions }: VersionsState): ConfigVersion {
  return versions.at(-1)!;
}

/** @returns the state after a command, or why the command is refused */
export function nextState(state: VersionsState, command: VersionsCommand): VersionsState | string {
  const newest = newestOf(state);
  const isWaiting = state.confirmByMs !== undefined;
  if (command.type === "commit") {
    const { base, draft, isRollback, confirmByMs } = command;
    if (state.versions.some(({ id }) => id === draft.id)) return state;
    if (base !== newest.number) return `version ${newest.number} came after version ${base}`;
    if (isWaiting && !isRollback) return `version ${newest.number} waits for its confirmation`;
    return withVersion(state, { number: base + 1, ...draft }, confirmByMs);
  }
  if (command.version !== newest.number) return `version ${command.version} is not the newest`;
  if (command.type === "ringChanged") return { ...state, ringChanges: {} };
  if (command.type !== "revert" && !isWaiting) return `version ${newest.number} waits for no confirmation`;
  if (command.type === "confirm") return { ...state, confirmByMs: undefined };
  const previous = state.versions.at(-2);
  // A revert cannot be reverted, because brokers that can apply neither version would alternate forever.
  if (previous === undefined || newest.isRevert) return `version ${newest.number} cannot be undone`;
  const { atMs, author, comment } = command;
  return withVersion(state, {
    number: newest.number + 1,
    id: `${newest.id}-undone`,
    atMs,
    author,
    comment,
    isRevert: true,
    settings: previous.settings,
    changes: newest.changes.map(({ key, before, after }) => ({ key, before: after, after: before })),
  });
}

function withVersion(state: VersionsState, version: ConfigVersion, confirmByMs?: number): VersionsState {
  const ofRing = version.changes.filter(({ key }) => homeOf(key) === "ring");
  return {
    versions: [...state.versions, version].slice(-versionLimits.versions),
    confirmByMs,
    ringChanges: {
      ...state.ringChanges,
      ...Object.fromEntries(ofRing.map(({ key, after }) => [key, after])),
    },
  };
}
