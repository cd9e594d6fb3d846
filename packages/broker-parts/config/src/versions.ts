/**
 * Numbered versions of a broker's configuration: which keys they may set, how one follows from another, and a state machine for
 * `@mon/raft` that keeps them.
 *
 * @packageDocumentation
 */
export { homeOf } from "./broker/homes.ts";
export { encodeVersionsCommand, type VersionsCommand } from "./versions/command.ts";
export { differenceOf } from "./versions/difference.ts";
export { assertKey, settingsOfFile, shortestForm, shownValueOf } from "./versions/settings.ts";
export {
  type ConfigVersion,
  fileAuthor,
  type KeyChange,
  type Settings,
  type VersionDraft,
} from "./versions/version.ts";
export { VersionsFsm } from "./versions/versions-fsm.ts";
export { newestOf, nextState, type VersionsState } from "./versions/versions-state.ts";
