/**
 * Exports for mon's other packages. They are not part of the API, and may change in any minor release.
 *
 * @packageDocumentation
 */

export { assertOptionNames, isAddress } from "./arguments.ts";
export type { ConfChangeStep } from "./conf-change.ts";
export {
  emptyConfState,
  isJoint,
  isMember,
  isVoter,
  membersOf,
  sameConf,
  withAddresses,
} from "./conf-state.ts";
export { type EntryType, type LogIndex, MAX_INDEX, origin } from "./entry.ts";
export { LogImage } from "./memory/log-image.ts";
export { parseResult, stringifyResult, survivesJson } from "./node/json-result.ts";
export { raftNodeDefaults, resolveRaftNodeOptions } from "./node/options.ts";
export { SimProcess, VirtualLoop } from "./testing/virtual-loop.ts";
